#include "platform/boards/replication/jobs.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "platform/base/text.h"
#include "platform/boards/containers/volume_processes.h"
#include "platform/boards/replication/copy_file.h"
#include "platform/boards/replication/drbd.h"
#include "platform/boards/replication/file_system.h"
#include "platform/boards/replication/mapper.h"
#include "platform/boards/replication/notes.h"
#include "platform/boards/system/files.h"

namespace tripod::boards::replication {
namespace {

using Job = os::ReplicaJob;
using Verb = Job::Verb;

// The arguments: the server's pid, the two roots, the verb, and these.
constexpr std::size_t leading_arguments = 4;
constexpr std::int64_t Job::* number_fields[] = {&Job::copy,
                                                 &Job::minor,
                                                 &Job::session,
                                                 &Job::bytes,
                                                 &Job::generation,
                                                 &Job::port,
                                                 &Job::resync_mib_per_second};
constexpr std::string Job::* text_fields[] = {&Job::volume, &Job::own_ip, &Job::peer_ip,
                                              &Job::secret, &Job::source};

Result<std::string> perform(const Layout& layout, const Job& job) {
  const auto silently = [](Result<> outcome) {
    return std::move(outcome).transform([] { return std::string(); });
  };
  switch (job.verb) {
    case Verb::probe: return silently(probe(layout));
    case Verb::create_zeroed:
    case Verb::create_blank: return silently(create_copy(layout, job));
    case Verb::commit: return silently(commit_staged(layout, job.copy));
    case Verb::reserve: return silently(reserve(layout, layout.file(job.copy), job.bytes));
    case Verb::prune: return silently(prune(layout, job.copy));
    case Verb::remove_kept: return silently(remove_kept_copies(layout));
    case Verb::set_aside: return silently(set_aside(layout));
    case Verb::attach: return silently(attach(layout, job));
    case Verb::promote: return silently(promote(layout, job));
    case Verb::connect: return silently(connect(layout, job));
    case Verb::extend:
      TRY(reserve(layout, layout.file(job.copy), job.bytes));
      return silently(extend_mapping(layout, job.bytes));
    case Verb::resize: return silently(resize(layout));
    case Verb::stop: return silently(stop(layout));
    case Verb::take_snapshot: return silently(take_snapshot(layout));
    case Verb::end_transfer: remove_staged(layout); return silently(drop_snapshot(layout));
    case Verb::inspect: return inspect(layout, job.copy);
    case Verb::keep: return silently(keep_copy(layout, job.copy, job.source));
    case Verb::mark_dropped: return silently(mark_dropped(layout, job.source));
    case Verb::verify: return silently(verify(layout));
    case Verb::format: return silently(format_file_system(layout, job.source));
    case Verb::mount: return silently(mount_file_system(layout));
    case Verb::unmount: return silently(unmount_file_system(layout));
    case Verb::grow_file_system: return silently(grow_file_system(layout));
    case Verb::repair: return repair_file_system(layout);
  }
  return fail(ErrorCode::invalid, "unknown job");
}

Result<std::string> parse_and_perform(std::span<const std::string> arguments) {
  if (arguments.size() != leading_arguments + std::size(number_fields) + std::size(text_fields) ||
      arguments[0] != std::to_string(::getppid()))
    return fail(ErrorCode::invalid, "this command is only for tripod's own use\n");
  Job job{.verb = static_cast<Verb>(to_number<std::uint8_t>(arguments[3]).value_or(0))};
  std::size_t next = leading_arguments;
  for (const auto member : number_fields)
    job.*member = to_number<std::int64_t>(arguments[next++]).value_or(0);
  for (const auto member : text_fields) job.*member = arguments[next++];
  const Layout layout{arguments[1], arguments[2], job.volume};
  if (job.verb == Verb::probe || job.verb == Verb::mark_dropped) return perform(layout, job);
  if (job.verb == Verb::stop) TRY(release_failed_disk(layout));
  // Tools inherit the lock. So one that has outlived its job and server ends before the next job.
  TRY(make_folders(layout.run_path(""), 0700));
  const auto lock = TRY(open_file(
      layout.run_path(job.verb >= Verb::format ? "file-system-lock" : "lock"), O_RDONLY | O_CREAT));
  if (::flock(lock.get(), LOCK_EX) != 0 || ::fcntl(lock.get(), F_SETFD, 0) != 0)
    return os_failure("locking " + job.volume);
  return perform(layout, job);
}

}  // namespace

std::vector<std::string> to_arguments(const Layout& layout, const Job& job) {
  std::vector<std::string> arguments{std::to_string(::getpid()), layout.disk_root, layout.run_root,
                                     std::to_string(std::to_underlying(job.verb))};
  for (const auto member : number_fields) arguments.push_back(std::to_string(job.*member));
  for (const auto member : text_fields) arguments.push_back(job.*member);
  return arguments;
}

int run_job(std::span<const std::string> arguments) {
  ::prctl(PR_SET_PDEATHSIG, SIGKILL);  // the next server decides anew
  return report_job(parse_and_perform(arguments));
}

Result<> stop_all(const std::string& run_folder) {
  const std::string root = run_folder + "/replicated";
  Result<> outcome;
  for (const std::string& volume : TRY(os::empty_if_missing(names_in(root))))
    if (Result<> stopped = stop({"", root, volume}); !stopped) outcome = std::move(stopped);
  return outcome;
}

}  // namespace tripod::boards::replication
