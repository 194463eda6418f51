// `tripod update`: finds the boards and the files for them; firmware/update rolls them out.

#include <algorithm>
#include <list>

#include "firmware/node/config/update_channel.h"
#include "firmware/operations/apps/apps.h"
#include "firmware/operations/operations.h"
#include "firmware/operations/updates/notes/preflight.h"
#include "firmware/operations/updates/signed_release.h"
#include "firmware/operations/updates/update_file.h"
#include "firmware/operations/updates/update_plan.h"
#include "firmware/update/rollout.h"
#include "platform/async/sync.h"
#include "platform/base/text.h"

namespace tripod::operations {
namespace {

constexpr std::uint16_t default_api_port = 6444;

/// "192.168.1.11", "192.168.1.11:6444", "[fd00::1]:6444".
Result<os::Address> parse_board(const std::string& text) {
  for (const std::string& form : {text, std::format("{}:{}", text, default_api_port),
                                  std::format("[{}]:{}", text, default_api_port)}) {
    if (auto address = os::parse_address(form)) return *address;
  }
  return refuse({.field = "boards"},
                "\"{}\": expected an IP address, for example 192.168.1.11 or 192.168.1.11:6444",
                text);
}

/// The cluster publishes only the boards that serve the API.
void add_unpublished(const Context& context, const Cluster& cluster,
                     std::vector<os::Address>& servers) {
  for (const Board& board : cluster.boards) {
    if (protocol::serves_api(board.role) || board.is_removed ||
        std::ranges::contains(servers, board.address, &os::Address::ip))
      continue;
    if (board.is_card()) {
      servers.push_back({board.address, board.status.api_port});
    } else if (board.answers()) {
      context.warn(board.name + " is no card, and is left out; its own system updates it");
    } else {
      context.warn(std::format("{} does not answer, and is left out", board.name));
    }
  }
}

/// Members are not found by the management API, which the boards of the first releases lack.
Task<Result<std::vector<os::Address>>> choose_servers(Context* context, const Cluster* cluster) {
  std::vector<os::Address> servers;
  // A board that has just restarted may not be published yet.
  const std::string resumed = text_at(context->checkpoint.recall("servers"));
  for (const std::string& text : context->options.boards.value_or(ini::split_list(resumed)))
    servers.push_back(CO_TRY(parse_board(text)));
  if (!servers.empty()) co_return servers;
  const Session session = CO_TRY(context->server());
  auto published = co_await published_servers(session);
  if (published && !published->empty()) {
    add_unpublished(*context, *cluster, *published);
    co_return published;
  }
  co_return refuse({.field = "boards", .remedies = {remedy::show_status()}},
                   "asking {} which boards there are: {}; name them", context->admin.server,
                   published ? "it names none" : published.error().message);
}

/// The connections of a rollout. close() must be awaited before it dies.
class Targets {
 public:
  Result<> open(const Context& context, const std::vector<os::Address>& servers) {
    // Sessions differ only in their address, so no connection is open after a failure.
    for (const os::Address& server : servers) {
      Session session = TRY(context.session(server.ip, server.port));
      // Updates need a certificate in any case, and a worker must not learn a token.
      if (!context.admin.client_certificate_data.empty()) session.caller.token.clear();
      connections_.emplace_back(session, slow_connect_timeout);
      boards_.push_back({server.to_string(), &connections_.back()});
    }
    return {};
  }
  const std::vector<update::RolloutBoard>& boards() const { return boards_; }
  Task<void> close() {
    for (Connection& connection : connections_) co_await connection.close();
  }

 private:
  std::list<Connection> connections_;
  std::vector<update::RolloutBoard> boards_;
};

Task<std::vector<Result<update::BoardStatus>>> statuses_of(Context* context,
                                                           const Targets* targets) {
  update::Rollout rollout({.boards = targets->boards()}, context->world.clock);
  co_return co_await rollout.statuses();
}

/// It has either an update file, or images.
struct UpdateSource {
  Bytes file;
  std::vector<ReleaseImage> images;
  std::optional<SignedRelease> remote;  // where the images are downloaded from
};

Result<UpdateSource> read_local_source(os::Storage& storage, const std::string& path) {
  if (is_release(storage, path))
    return UpdateSource{.images = TRY(find_release_images(storage, path))};
  if (path.ends_with(".img") || path.ends_with(".manifest") || path.ends_with(".bmap"))
    return refuse("{}: expected the release's packed image, which ends in .img.xz", path);
  if (!storage.exists(path))
    return refuse("{}: no such file or directory; a URL begins with https:// or http://", path);
  Bytes file = TRY(storage.read_file(path, update_file_bytes_max));
  if (const auto whole = update::check_update_file(file); !whole) return wrap(path, whole.error());
  return UpdateSource{.file = std::move(file)};
}

Task<Result<Bytes>> boot_slot_of(Context* context, const UpdateSource* source,
                                 const ReleaseImage* image) {
  if (source->remote) co_return co_await source->remote->download_boot_slot(context, image);
  context->begin_step("Checking the image for " + image->manifest.board);
  // That takes a while, in which the boards' pings have to be answered.
  auto slot = co_await async::run_on(
      context->world.storage_lane, [&] { return read_boot_slot(context->world.storage, *image); });
  co_return explain({.field = update_source_field}, std::move(slot));
}

/// A signed file for each kind of board. None if all run the remote release already.
Task<Result<std::map<std::string, Bytes>>> sign_release(Context* context, const Targets* targets,
                                                        const UpdateSource* source,
                                                        std::string path) {
  const std::vector<ReleaseImage>& images = source->images;
  const std::string key_file = context->home() + "/pki/update.key";
  if (!context->world.storage.exists(key_file) && context->checkpoint.is_on_board())
    co_return refuse(
        {.remedies = {remedy::advice("update from the computer that has set up this cluster, or "
                                     "enable the console from there again")}},
        "the console has no key for updates");
  if (!context->world.storage.exists(key_file))
    co_return refuse({.field = "dir"}, "{} is missing; name the folder with the cluster's keys",
                     key_file);
  const auto statuses = co_await statuses_of(context, targets);
  std::map<std::string, ReleaseImage> needed;
  std::vector<update::BoardStatus> cards;
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    const Result<update::BoardStatus>& status = statuses[i];
    if (!status) co_return wrap(targets->boards()[i].address, status.error());
    if (!status->updatable)
      co_return refuse({.field = "boards"}, "{}; name only the cards", describe(*status));
    const auto image = std::ranges::find(
        images, status->board, [](const ReleaseImage& each) { return each.manifest.board; });
    if (image == images.end()) {
      co_return refuse(
          {.field = update_source_field},
          "{} is a {}, and {} has no image for that; a release's folder serves mixed boards",
          status->name, status->board, path);
    }
    needed[status->board] = *image;
    cards.push_back(*status);
  }
  std::map<std::string, Bytes> files;
  if (source->remote && !CO_TRY(source->remote->is_needed_by(cards))) co_return files;
  for (const auto& [kind, image] : needed) {
    if (!source->remote) context->progress("checking and signing " + image.path);
    Bytes slot = CO_TRY(co_await boot_slot_of(context, source, &image));
    files[kind] = CO_TRY(sign_update(context->world, image.manifest, std::move(slot), key_file));
  }
  co_return files;
}

void show_rollout(Console& console, const update::RolloutProgress& now, std::size_t boards) {
  using enum update::RolloutStage;
  const std::string board = std::format("{} ({} of {})", now.board, now.boards_done + 1, boards);
  if (now.stage == resyncing) console.begin_step("Waiting for the copies of volumes");
  if (now.stage == restarting) console.begin_step("Restarting " + board);
  if (now.stage != sending) return;
  if (now.bytes_sent == 0) {
    console.expect_steps(2 * (boards - now.boards_done));
    console.begin_step("Sending the update to " + board);
  }
  console.advance_step(now.bytes_sent, now.bytes_total, ProgressUnit::bytes);
}

ErrorDetails explain_rollout(const update::RolloutProgress& last, const Error& error) {
  using enum update::RolloutStage;
  if (last.stage == resyncing)
    return {.override_flag = "force",
            .remedies = {remedy::show_status().after("before you run it again")}};
  if (error != ErrorCode::denied || (last.stage != checking && last.stage != offering)) return {};
  return {.field = update_source_field};
}

/// `file` has passed update::check_update_file().
boards::UpdateHead head_of_file(BytesView file) {
  auto head = boards::decode_update_head(file).value_or(std::nullopt);
  CHECK(head.has_value());
  return std::move(*head);
}

TargetRelease release_in_file(BytesView file) {
  const boards::UpdateHead head = head_of_file(file);
  return TargetRelease::from_slot(head.manifest.version, file.substr(head.bytes));
}

/// Findings are doubtful input: the command goes on, because it has to work in scripts.
Task<Result<>> announce_notes(Context* context, const Cluster* cluster,
                              std::vector<UpgradeNote> notes, json::Value* result) {
  context->begin_step("Checking the upgrade notes");
  const auto findings = co_await check_upgrade_notes(context, cluster, std::move(notes));
  *result = findings_as_json(findings);
  const std::string text = describe_findings(findings);
  if (!findings.empty() && context->refuses_doubtful_input)
    co_return co_await context->confirm(
        {.action = text + "\n\nNo board has been changed yet. Update now?"});
  context->progress(text);
  if (findings.empty()) context->begin_step("No upgrade note concerns this cluster");
  co_return Result<>{};
}

/// False if all boards ran that release before. `notes` gets what the upgrade notes have found.
Task<Result<bool>> roll_out_update(Context* context, const Cluster* cluster, const Targets* targets,
                                   UpdateSource source, const protocol::Update* request,
                                   json::Value* notes) {
  update::RolloutOptions options{
      .boards = targets->boards(),
      .file = std::move(source.file),
      .say = [context](std::string_view line) { context->console.write(printable(line) + "\n"); },
      .waits_for_resyncs = !request->overrides.may_stop_sole_copy(),
      .before_each_board = [context] { return renew_lock(context); }};
  options.resumed_board = text_at(context->checkpoint.recall("update"));
  bool has_sent = !options.resumed_board.empty();
  update::RolloutProgress last;
  options.on_progress = [&](const update::RolloutProgress& now) {
    last = now;
    has_sent |= now.stage == update::RolloutStage::sending;
    if (now.stage == update::RolloutStage::settling) context->end_work("update");
    show_rollout(context->console, now, targets->boards().size());
  };
  options.warn = [context](std::string_view text) { context->warn(text); };
  options.before_sending = [context, cluster](const std::string& name) -> Result<> {
    context->begin_work(
        "update",
        {.description = std::format("if {} has got the whole update, it goes on with it, and goes "
                                    "back by itself if that fails",
                                    name),
         .remedies = {remedy::ready_to_run(protocol::ShowUpdateStatus{}, "show how far it is")}});
    TRY(context->checkpoint.save("update", json::Value(name)));
    return context->checkpoint.note_restart_of(cluster->find(name).value_or(Board()).status.run);
  };
  if (options.file.empty()) {
    options.files_by_kind = CO_TRY(co_await sign_release(context, targets, &source, request->path));
    if (options.files_by_kind.empty()) {
      options.say(options.resumed_board.empty()
                      ? "nothing was sent: all cards run that release already"
                      : "all cards run that release");
      co_return has_sent;
    }
  }
  const TargetRelease release =
      release_in_file(options.file.empty() ? options.files_by_kind.begin()->second : options.file);
  if (options.resumed_board.empty()) {
    options.before_any_change = [&](const std::vector<std::string>& running) {
      return announce_notes(context, cluster, notes_between(running, release), notes);
    };
  }
  update::Rollout rollout(std::move(options), context->world.clock);
  const Result<> done = co_await rollout.run();
  if (!(co_await async::current_scope()).cancelled()) context->end_work("update");
  if (!done) co_return explain(explain_rollout(last, done.error()), done.error());
  co_return has_sent;
}

/// An update does not drain.
Task<PauseNotice> foresee_update(Context* context, const Cluster* cluster,
                                 std::vector<os::Address> servers) {
  std::vector<std::string> names;
  for (const Board& board : cluster->boards) {
    if (std::ranges::contains(servers, board.address, &os::Address::ip) ||
        std::ranges::contains(servers, board.host, &os::Address::ip))
      names.push_back(board.name);
  }
  // Behind forwarded ports, it is not known which boards are meant.
  if (names.size() < servers.size()) {
    names.clear();
    std::ranges::transform(cluster->boards, std::back_inserter(names), &Board::name);
  }
  PauseNotice notice = co_await foresee_pauses(context, cluster, names, Drain::skip);
  Plan plan = plan_update(*cluster, names);
  plan.add(notice.plan);
  notice.plan = std::move(plan);
  co_return notice;
}

/// A dry run does not fail for an image that it cannot read. It adds the reason to `obstacles`.
Task<TargetRelease> release_for_dry_run(Context* context, const UpdateSource* source,
                                        std::vector<std::string>* obstacles) {
  if (!source->file.empty()) co_return release_in_file(source->file);
  if (source->images.empty()) {
    CHECK(source->remote.has_value());
    co_return TargetRelease{source->remote->version(), refuse("it has no image")};
  }
  const ReleaseImage& image = source->images.front();  // all have the same notes
  const Result<Bytes> slot = co_await boot_slot_of(context, source, &image);
  if (slot) co_return TargetRelease::from_slot(image.manifest.version, *slot);
  obstacles->push_back(slot.error().message);
  co_return TargetRelease{image.manifest.version, std::unexpected(slot.error())};
}

/// What the board itself would check. A machine that is no card takes any kind of image here,
/// because its owner asks only for the notes.
Result<> check_source_fits(const UpdateSource& source, const update::BoardStatus& status) {
  std::vector<boards::UpdateManifest> offered;
  if (!source.file.empty()) offered.push_back(head_of_file(source.file).manifest);
  std::ranges::transform(source.images, std::back_inserter(offered), &ReleaseImage::manifest);
  const auto chosen = status.updatable
                          ? std::ranges::find(offered, status.board, &boards::UpdateManifest::board)
                          : offered.begin();
  if (chosen == offered.end()) return refuse("the update has no image for a {}", status.board);
  return boards::check_update_fits(*chosen, chosen->board, status.version);
}

Command dry_run_update(Context* context, const Cluster* cluster, const UpdateSource* source,
                       std::vector<os::Address> servers) {
  Targets targets;
  CO_TRY(targets.open(*context, servers));
  const auto statuses = co_await statuses_of(context, &targets);
  co_await targets.close();
  std::vector<std::string> obstacles;
  const TargetRelease release = co_await release_for_dry_run(context, source, &obstacles);
  std::vector<std::string> running;
  const auto add_unknown = [&](const std::string& board) {
    running.emplace_back();
    obstacles.push_back(board + " does not answer, so its release and its notes are not known");
  };
  for (std::size_t i = 0; i < servers.size(); ++i) {
    if (!statuses[i]) {
      add_unknown(servers[i].to_string());
      continue;
    }
    update::BoardStatus status = *statuses[i];
    // A machine that is no card tells its version only by the management API.
    if (!status.updatable)
      status.version = cluster->find(status.name).value_or(Board()).status.version;
    running.push_back(status.version);
    if (const auto fits = check_source_fits(*source, status); !fits)
      obstacles.push_back(std::format("{}: {}", status.name, fits.error().message));
  }
  for (const Board& board : cluster->boards) {
    const bool is_asked = std::ranges::contains(servers, board.address, &os::Address::ip);
    if (!context->options.boards && !is_asked && !board.answers() && !board.is_removed)
      add_unknown(board.label());
  }
  const auto findings =
      co_await check_upgrade_notes(context, cluster, notes_between(running, release));
  std::string text;
  if (!obstacles.empty())
    text = printable("Mend this before you update:\n  " + join(obstacles, "\n  ")) + "\n\n";
  if (obstacles.empty() || !findings.empty())
    text += describe_findings(findings) + (findings.empty() ? "\n" : "\n\n");
  Output output = (co_await foresee_update(context, cluster, servers)).as_dry_run();
  output.text.insert(0, text);
  output.json.get_object()["upgradeNotes"] = findings_as_json(findings);
  co_return output;
}

std::string describe_outcome(bool has_sent, const std::string& later_version) {
  const std::string outcome =
      has_sent ? "The update is installed." : "The boards run this release already.";
  if (later_version.empty()) return outcome + "\n";
  return std::format("{} Update from the same channel again to go on towards {}.\n", outcome,
                     later_version);
}

/// No board answers in it without the management API.
Task<Result<Cluster>> cluster_to_update(Context* context, bool dry_run) {
  if (!dry_run) co_return co_await lock_if_managed(context);
  if (context->admin.client_certificate_data.empty()) co_return Cluster();
  auto cluster = co_await survey_without_doubt(context, Browse::never);
  context->confirmed_id.clear();
  co_return cluster;
}

}  // namespace

Command update_status(Context* context, protocol::ShowUpdateStatus request) {
  if (request.overrides.force)
    co_return refuse({.field = "force"}, "only for an update with a FILE");
  CO_TRY(context->log_in_to_api());
  Cluster cluster;
  if (!context->options.boards && !context->admin.client_certificate_data.empty())
    cluster = co_await survey(context, Browse::never);
  const auto servers = CO_TRY(co_await choose_servers(context, &cluster));
  Targets targets;
  CO_TRY(targets.open(*context, servers));
  const auto statuses = co_await statuses_of(context, &targets);
  co_await targets.close();
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    const std::string line =
        statuses[i] ? describe(*statuses[i])
                    : std::format("{}: {}", servers[i].to_string(), statuses[i].error().message);
    context->console.write(printable(line) + "\n");
  }
  const auto unknown = std::ranges::count_if(statuses, [](const auto& each) { return !each; });
  if (unknown == 0) co_return Output{};
  co_return refuse("{} of {} boards did not say how they are", unknown, statuses.size());
}

Command update_boards(Context* context, protocol::Update request) {
  const std::string& path = request.path;
  if (path == "status" && !request.key && !request.dry_run)  // behind a flag
    co_return co_await update_status(context, {.overrides = request.overrides});
  context->begin_step("Checking the update");
  const bool is_url = path.contains("://");
  UpdateSource source;
  std::string later_version;
  if (is_url) {
    CO_TRY(node::parse_channel_url(path));
  } else {
    if (request.key) co_return refuse({.field = "key"}, "only for an update from a URL");
    source = CO_TRY(
        explain({.field = update_source_field}, read_local_source(context->world.storage, path)));
  }
  if (context->options.boards) {
    CO_TRY(context->log_in_to_api());
  } else {
    CO_TRY(co_await open_server(context));
  }
  const Cluster cluster = CO_TRY(co_await cluster_to_update(context, request.dry_run));
  const auto servers = CO_TRY(co_await choose_servers(context, &cluster));
  if (is_url) {
    source.remote = CO_TRY(co_await SignedRelease::open(context, &cluster, &request, servers));
    source.images = source.remote->images();
    later_version = source.remote->later_version();
  }
  std::vector<std::string> chosen;
  std::ranges::transform(servers, std::back_inserter(chosen), &os::Address::to_string);
  CO_TRY(context->checkpoint.save("servers", json::Value(join(chosen, ","))));
  for (const Board& copy : cluster.copies) {
    if (std::ranges::contains(servers, copy.host, &os::Address::ip))
      co_return refuse("{} has the same CAs, but belongs to another cluster", copy.host);
  }
  CO_TRY(check_spare_votes(request.overrides, cluster, servers));
  if (request.dry_run) co_return co_await dry_run_update(context, &cluster, &source, servers);
  if (context->checkpoint.recall("update").is_null())
    CO_TRY(co_await announce_pauses(context, co_await foresee_update(context, &cluster, servers)));
  Targets targets;
  CO_TRY(targets.open(*context, servers));
  json::Value notes;
  const Result<bool> done =
      co_await roll_out_update(context, &cluster, &targets, std::move(source), &request, &notes);
  co_await targets.close();
  const std::string message = describe_outcome(CO_TRY(done), later_version);
  if (notes.is_null()) co_return Output{message};
  co_return Output{message, json::Object{{"message", trim(message)}, {"upgradeNotes", notes}}};
}

}  // namespace tripod::operations
