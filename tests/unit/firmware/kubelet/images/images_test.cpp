#include "firmware/kubelet/images/images.h"

#include <gtest/gtest.h>

#include "firmware/kubelet/images/manifest.h"
#include "firmware/kubelet/images/scrub/checksum.h"
#include "firmware/kubelet/images/scrub/layer_check.h"
#include "firmware/kubelet/images/scrub/scrubber.h"
#include "platform/http/gzip.h"
#include "platform/sim/board.h"
#include "platform/sim/file_trees.h"
#include "tests/unit/firmware/support/test_world.h"
#include "tests/unit/platform/support/tar_archive.h"

namespace tripod::kubelet {
namespace {

using namespace std::chrono_literals;
using test::TarArchive;

class MemoryFile final : public os::FileReader {
 public:
  explicit MemoryFile(Bytes content) : content_(std::move(content)) {}
  std::uint64_t size_bytes() const override { return content_.size(); }
  Result<Bytes> read(std::size_t bytes_max) override {
    const Bytes piece = content_.substr(at_, std::min<std::size_t>(bytes_max, 1000));
    at_ += piece.size();
    return piece;
  }

 private:
  Bytes content_;
  std::size_t at_ = 0;
};

struct Packed {
  std::string name;
  std::vector<Bytes> layers;  // tar archives
};

Bytes configuration(const Packed& image, std::string_view architecture = "") {
  json::Array digests;
  for (const Bytes& layer : image.layers) digests.emplace_back(digest_of(layer));
  const std::string_view own = own_platforms().front().architecture;
  return json::serialize(
      json::Object{{"architecture", architecture.empty() ? own : architecture},
                   {"os", "linux"},
                   {"config", json::Object{{"Env", json::Array{"A=" + image.name}},
                                           {"Entrypoint", json::Array{"/bin/server"}},
                                           {"Cmd", json::Array{"-v"}},
                                           {"User", "7:8"},
                                           {"WorkingDir", "/srv"},
                                           {"StopSignal", "SIGQUIT"},
                                           {"Volumes", json::Object{{"/data", json::Object()}}}}},
                   {"rootfs", json::Object{{"diff_ids", digests}}}});
}

/// As `docker save` does.
Bytes docker_archive(const std::vector<Packed>& images, std::string_view architecture = "") {
  TarArchive archive;
  json::Array manifest;
  for (const Packed& image : images) {
    json::Array paths;
    for (const Bytes& layer : image.layers) {
      const std::string path = digest_of(layer).substr(7, 20) + "/layer.tar";
      archive.file(path, layer);
      paths.emplace_back(path);
    }
    const Bytes config = configuration(image, architecture);
    const std::string path = digest_of(config).substr(7) + ".json";
    archive.file(path, config);
    manifest.emplace_back(
        json::Object{{"Config", path}, {"RepoTags", json::Array{image.name}}, {"Layers", paths}});
  }
  return archive.file("manifest.json", json::serialize(manifest)).bytes();
}

Bytes gzip(BytesView text) {
  Bytes out;
  http::GzipWriter writer;
  writer.write(text, out);
  writer.finish(out);
  return out;
}

/// As `skopeo copy ... oci-archive:` does: packed layers, an index, manifests first.
Bytes oci_archive(const Packed& image) {
  TarArchive archive;
  const auto put = [&](const Bytes& content) {
    archive.file("blobs/sha256/" + digest_of(content).substr(7), content);
    return json::Object{{"digest", digest_of(content)}, {"size", content.size()}};
  };
  json::Array layers;
  for (const Bytes& layer : image.layers) layers.emplace_back(put(gzip(layer)));
  const Bytes manifest = json::serialize(json::Object{
      {"schemaVersion", 2}, {"config", put(configuration(image))}, {"layers", layers}});
  json::Object entry = put(manifest);
  entry["annotations"] = json::Object{{"org.opencontainers.image.ref.name", image.name}};
  archive.file("index.json", json::serialize(json::Object{{"manifests", json::Array{entry}}}));
  return archive.bytes();
}

class ImagesTest : public testing::Test {
 protected:
  ImagesTest() { restart(); }

  void restart() {
    images_ = std::make_unique<Images>(world_, trees_, lane_, ImageOptions{.folder = "/images"});
    ASSERT_TRUE(run(images_->start()));
  }
  template <typename T>
  T run(Task<T> task) {
    std::optional<T> out;
    Scope scope(loop_);
    scope.spawn(store(std::move(task), &out));
    EXPECT_TRUE(loop_.run_until([&] { return scope.idle(); }, 1h));
    return std::move(*out);
  }
  template <typename T>
  static Task<void> store(Task<T> task, std::optional<T>* out) {
    out->emplace(co_await std::move(task));
  }

  /// Names, or what was wrong.
  std::string import(const Bytes& archive) {
    auto names = run(images_->import(
        "a.tar", [&](const std::string&) -> Result<std::unique_ptr<os::FileReader>> {
          return std::make_unique<MemoryFile>(archive);
        }));
    if (!names) return "error: " + names.error().message;
    std::string out;
    for (const std::string& name : *names) out += name + " ";
    return out;
  }
  std::optional<Image> ensure(std::string name, PullPolicy policy = PullPolicy::never) {
    auto ensured =
        run(images_->ensure({.image = std::move(name), .policy = policy, .pod_uid = "u"}));
    if (ensured) return ensured->image;
    problem_ = ensured.error();
    return std::nullopt;
  }
  std::string list() {
    std::string out;
    for (const Image& image : *run(images_->list())) {
      for (const std::string& tag : image.tags) out += tag + " ";
      out += std::format("{}, ", image.size_bytes);
    }
    return out;
  }

  test::VirtualLoop loop_;
  test::TestWorld plain_{loop_, "board"};
  sim::Random random_{1};
  sim::Disk disk_{"images_test", random_};
  sim::SimStorage storage_{disk_};
  sim::SimFileTrees trees_;
  test::InlineLane lane_{loop_};
  os::World world_{loop_,       loop_,       plain_.network, storage_,     plain_.lane,
                   plain_.lane, plain_.lane, plain_.entropy, plain_.board, plain_.log};
  std::unique_ptr<Images> images_;
  ImageProblem problem_;
};

const Bytes base = TarArchive().folder("etc/").file("etc/os", "base").file("etc/old", "1").bytes();
const Bytes top = TarArchive()
                      .file("etc/.wh.old", "")
                      .file("app", "web")
                      .add('3', "dev/null")
                      .pax("SCHILY.xattr.trusted.overlay.redirect", "/etc")
                      .pax("SCHILY.xattr.user.note", "a")
                      .file("noted", "")
                      .bytes();

TEST_F(ImagesTest, a_private_image_is_for_pods_with_its_secret_and_those_that_had_it) {
  import(docker_archive({{"r.test/app:1", {TarArchive().folder("etc/").bytes()}}}));
  NameRecord record{.name = "r.test/app:1",
                    .id = ensure("r.test/app:1")->id,
                    .access = {.credentials = {hash_credentials({"me", "word"}, "r.test/app")}}};
  const std::string digest = "r.test/app@" + digest_of("manifest");
  const auto is_given = [&](const std::string& name, std::string_view password, std::string last) {
    ImageRequest request{.image = name, .policy = PullPolicy::never, .last_used = std::move(last)};
    EXPECT_TRUE(request.secrets.add(
        std::format(R"({{"r.test":{{"username":"me","password":"{}"}}}})", password)));
    return run(images_->ensure(std::move(request))).has_value();
  };
  record.name = "r.test/app:preloaded";
  ASSERT_TRUE(images_->store().put_names({record}));
  EXPECT_TRUE(is_given(record.name, "wrong", ""));
  record.name = digest;
  record.needs_secret = true;
  ASSERT_TRUE(images_->store().put_names({record}));
  EXPECT_FALSE(is_given(digest, "wrong", ""));
  EXPECT_FALSE(is_given(digest, "wrong", "r.test/app@" + digest_of("another")));
  EXPECT_TRUE(is_given(digest, "word", ""));
  EXPECT_TRUE(is_given(digest, "wrong", digest));
}

TEST_F(ImagesTest, images_of_docker_archives_are_there_at_once) {
  EXPECT_EQ(import(docker_archive({{"web", {base, top}}, {"team/db:3", {base}}})),
            "docker.io/library/web:latest docker.io/team/db:3 ");
  EXPECT_EQ(list(), "docker.io/library/web:latest 8, docker.io/team/db:3 5, ");
  const auto web = ensure("web");
  ASSERT_TRUE(web);
  EXPECT_EQ(web->reference(), web->id);
  EXPECT_EQ(web->config.environment, std::vector<std::string>{"A=web"});
  EXPECT_EQ(web->config.entrypoint, std::vector<std::string>{"/bin/server"});
  EXPECT_EQ(web->config.arguments, std::vector<std::string>{"-v"});
  EXPECT_EQ(web->config.volumes, std::vector<std::string>{"/data"});
  EXPECT_EQ(web->config.user + web->config.working_directory + web->config.stop_signal,
            "7:8/srvSIGQUIT");
  ASSERT_TRUE(run(images_->make_root(web->id, "/pod")));
  const std::map<std::string, Bytes> wanted = {
      {"etc", ""}, {"etc/os", "base"}, {"app", "web"}, {"noted", ""}};
  EXPECT_EQ(trees_.seen("/pod/rootfs"), wanted);
  for (const std::string& name : *trees_.list("/images/layers")) {
    for (const auto& [path, node] : trees_.find("/images/layers/" + name)->nodes) {
      for (const auto& [key, value] : node.entry.attributes) EXPECT_EQ(key, "user.note");
    }
  }
}

TEST_F(ImagesTest, images_of_oci_archives_have_digests) {
  EXPECT_EQ(import(oci_archive({"quay.io/a/b:1", {base, top, base}})), "quay.io/a/b:1 ");
  const auto image = ensure("quay.io/a/b:1");
  ASSERT_TRUE(image);
  EXPECT_TRUE(image->reference().starts_with("quay.io/a/b@sha256:"));
  EXPECT_TRUE(ensure(image->reference()));
  ASSERT_TRUE(run(images_->make_root(image->id, "/pod")));
  EXPECT_TRUE(trees_.seen("/pod/rootfs").contains("etc/old"));  // the last layer has it again
  // The same layers from another archive are not written again.
  EXPECT_EQ(import(gzip(docker_archive({{"c", {base}}}))), "docker.io/library/c:latest ");
  EXPECT_EQ(trees_.list("/images/layers")->size(), 3U);  // with the empty one
}

TEST_F(ImagesTest, layers_are_exported_byte_for_byte) {
  TarArchive many;
  for (std::size_t size = 0; size < 3000; size += 16)
    many.file(std::format("./f{}", size), Bytes(size, 'x'));
  many.pax("GNU.sparse.size", "70000")
      .pax("GNU.sparse.numblocks", "2")
      .pax("GNU.sparse.map", "5,2,69000,1")
      .file("sparse", "abc")
      .file("after", "1");
  const std::vector<Bytes> layers{base, top,
                                  many.file(".wh.a", "content").bytes() + Bytes(40'000, 't')};
  import(docker_archive({{"a", layers}}));
  for (const Bytes& layer : layers) {
    const auto tar = images_->store().export_layer(digest_of(layer));
    ASSERT_TRUE(tar);
    Bytes exported;
    for (auto piece = (*tar)->read(777); piece && !piece->empty(); piece = (*tar)->read(777))
      exported += *piece;
    EXPECT_EQ(digest_of(exported), digest_of(layer));
  }
}

TEST_F(ImagesTest, layers_of_an_older_release_run_and_are_shared_after_another_import) {
  const Bytes archive = docker_archive({{"a", {base}}});
  import(archive);
  ASSERT_TRUE(trees_.discard("/images/tar-split/" + trees_.list("/images/tar-split")->front()));
  EXPECT_TRUE(ensure("a"));
  EXPECT_FALSE(images_->store().inventory()->front().can_export);
  import(archive);
  EXPECT_TRUE(images_->store().inventory()->front().can_export);
}

TEST_F(ImagesTest, images_of_an_older_release_get_the_keys_that_it_left_out) {
  const Bytes config = R"({"config":{"user":"1000","Labels":{"refused in a new image":1}}})";
  const std::string id = digest_of(config);
  ImageStore& store = images_->store();
  ASSERT_TRUE(store.put(
      {.id = id, .container = json::Object(), .documents = {{id, config}}, .has_all_keys = false},
      {}));
  EXPECT_EQ(store.find(id)->config.user, "1000");
  EXPECT_TRUE(store.check({StoreItem::Kind::image, id}));
  const std::string bare = digest_of("an image without documents");
  ASSERT_TRUE(
      store.put({.id = bare, .container = json::Object{{"USER", "7"}}, .has_all_keys = false}, {}));
  EXPECT_EQ(store.find(bare)->config.user, "7");
}

TEST_F(ImagesTest, the_holes_of_a_layer_are_bounded) {
  const Bytes layer = TarArchive()
                          .pax("GNU.sparse.size", "5000000000")
                          .pax("GNU.sparse.numblocks", "0")
                          .file("a", "")
                          .bytes();
  EXPECT_EQ(import(docker_archive({{"a", {layer}}})),
            "error: the sparse files of a layer have more than 4 GiB of holes");
}

TEST_F(ImagesTest, broken_archives_leave_nothing) {
  const Bytes good = docker_archive({{"a", {base}}});
  EXPECT_EQ(import("no archive, but long enough for one" + Bytes(600, 'x')),
            "error: broken tar archive: a header has a wrong checksum");
  EXPECT_EQ(
      import(TarArchive().file("x", "{}").bytes()),
      "error: no archive of images: expected manifest.json (of `docker save`) or index.json (OCI)");
  EXPECT_EQ(import(good.substr(0, 1500)), "error: the archive ends too early");
  EXPECT_EQ(import(docker_archive({{"a", {base}}}, "s390x")),
            std::format("error: the image is for linux/s390x, this machine is linux/{}",
                        own_platforms().front().architecture));
  Bytes changed = good;
  changed[changed.find("base")] = 'B';
  EXPECT_TRUE(import(changed).starts_with("error: an unpacked layer has the digest sha256:"));
  EXPECT_TRUE(import(docker_archive({{"a", {TarArchive().file("../b", "x").bytes()}}}))
                  .contains("leads out"));
  EXPECT_EQ(list(), "");
  EXPECT_EQ(trees_.litter(), 0U);
  EXPECT_EQ(trees_.list("/images/layers")->size(), 1U);
}

TEST_F(ImagesTest, problems_have_the_reasons_of_kubelets) {
  EXPECT_FALSE(ensure("UPPER"));
  EXPECT_EQ(problem_.reason, "InvalidImageName");
  EXPECT_EQ(
      problem_.message,
      "Failed to apply default image tag \"UPPER\": couldn't parse image name \"UPPER\": invalid "
      "reference format: repository name (library/UPPER) must be lowercase");
  EXPECT_FALSE(ensure("web"));
  EXPECT_EQ(problem_.reason, "ErrImageNeverPull");
  EXPECT_EQ(problem_.message, "Container image \"web\" is not present with pull policy of Never");
  EXPECT_FALSE(ensure("localhost:1/web", PullPolicy::always));
  EXPECT_EQ(problem_.reason, "ErrImagePull");
  const std::string why = problem_.message;
  EXPECT_TRUE(why.starts_with("failed to pull image \"localhost:1/web:latest\": ")) << why;
  EXPECT_FALSE(ensure("localhost:1/web", PullPolicy::always));
  EXPECT_EQ(problem_.reason, "ImagePullBackOff");
  EXPECT_EQ(problem_.message, "Back-off pulling image \"localhost:1/web\": ErrImagePull: " + why);
}

TEST_F(ImagesTest, a_power_cut_leaves_whole_images) {
  const Bytes archive = docker_archive({{"a", {base, top}}});
  // Before every change that an import makes, in turn; and of the records, which come last.
  for (const bool of_trees : {true, false}) {
    std::uint64_t changes = 0;
    for (bool cut = true; cut; ++changes) {
      ASSERT_LT(changes, 100U);
      of_trees ? trees_.trip_after(changes) : disk_.trip_after(changes);
      const bool done = !import(archive).starts_with("error");
      cut = disk_.tripped() || trees_.tripped();
      EXPECT_EQ(done, !cut);
      disk_.trip_never();
      disk_.crash();
      trees_.cut_power();
      restart();
      EXPECT_EQ(trees_.litter(), 0U);
      const auto image = ensure("a");
      EXPECT_TRUE(image || !done);
      if (!image) continue;
      EXPECT_TRUE(run(images_->make_root(image->id, "/pod")));
      EXPECT_EQ(trees_.seen("/pod/rootfs").size(), 4U);
      EXPECT_TRUE(run(images_->remove_root("/pod")));
      EXPECT_TRUE(run(images_->remove(image->id)));
    }
    EXPECT_GT(changes, of_trees ? 7U : 2U);
  }
}

TEST_F(ImagesTest, names_go_before_images_and_containers_keep_theirs) {
  import(docker_archive({{"a:1", {base, top}}, {"b", {base}}}));
  const std::string id = ensure("a:1")->id;
  Packed again{"a:1", {base, top}};
  EXPECT_EQ(run(images_->remove("a:2")).error(), ErrorCode::not_found);
  ASSERT_TRUE(run(images_->make_root(id, "/pod")));
  EXPECT_EQ(run(images_->remove("a:1")).error(), ErrorCode::conflict);
  EXPECT_TRUE(ensure("a:1"));
  ASSERT_TRUE(run(images_->remove_root("/pod")));
  ASSERT_TRUE(run(images_->remove("a:1")));
  EXPECT_EQ(list(), "docker.io/library/b:latest 5, ");
  EXPECT_EQ(trees_.list("/images/layers")->size(), 2U);
  EXPECT_TRUE(ensure("b"));
  EXPECT_EQ(run(images_->make_root(id, "/pod")).error(), ErrorCode::not_found);
}

TEST_F(ImagesTest, the_longest_unused_images_go_when_the_disk_is_full) {
  const auto large = [](char name) {
    return Packed{std::string(1, name), {TarArchive().file("f", Bytes(1000, name)).bytes()}};
  };
  import(docker_archive({large('a'), large('b'), large('c'), large('d')}));
  const auto used = [&] { return *trees_.used_bytes("/images"); };
  std::uint64_t before = used();
  trees_.set_capacity(before * 9 / 8);
  for (const char name : {'a', 'b', 'c', 'd'}) {
    ASSERT_TRUE(ensure(std::string(1, name)));
    loop_.run_for(1min);
  }
  ASSERT_TRUE(run(images_->make_root(ensure("b")->id, "/pod")));
  ASSERT_TRUE(ensure("a"));
  loop_.run_for(90s);
  // 88 % are used; a was asked for just now, b has a container, d is too young.
  std::uint64_t freed = run(images_->collect({})).value_or(0);
  EXPECT_EQ(freed, before - used());
  EXPECT_EQ(list(),
            "docker.io/library/a:latest 1000, docker.io/library/b:latest 1000, "
            "docker.io/library/d:latest 1000, ");
  loop_.run_for(10min);
  EXPECT_EQ(run(images_->collect({})).value_or(9), 0U);
  before = used();
  freed = run(images_->collect({.high_percent = 0, .low_percent = 0, .age_min = 0s})).value_or(0);
  EXPECT_EQ(freed, before - used());
  EXPECT_EQ(trees_.list("/images/tar-split")->size(), 1U);
  EXPECT_EQ(storage_.list("/images/documents")->size(), 1U);
  EXPECT_EQ(list(), "docker.io/library/b:latest 1000, ");
}

TEST_F(ImagesTest, the_oldest_images_give_way_unless_they_are_needed_or_would_not_be_enough) {
  for (const char name : {'a', 'b', 'c'}) {
    import(docker_archive(
        {{std::string(1, name), {TarArchive().file("f", Bytes(25'000, name)).bytes()}}}));
    loop_.run_for(10min);
  }
  trees_.set_capacity(100'000);
  EXPECT_FALSE(run(images_->make_room({.bytes = 20'000}))) << "the pods are not known yet";
  images_->set_needed_names([] { return std::set<std::string>{"docker.io/library/a:latest"}; });
  EXPECT_FALSE(run(images_->make_room({.bytes = 20'000, .removes_up_to = ImagePriority::unused})));
  EXPECT_FALSE(run(images_->make_room({.bytes = 80'000})));
  EXPECT_TRUE(run(images_->make_room({.bytes = 20'000})));
  EXPECT_EQ(list(), "docker.io/library/a:latest 25000, docker.io/library/c:latest 25000, ");
}

TEST_F(ImagesTest, a_file_whose_owner_is_minus_one_is_refused) {
  const Bytes layer = TarArchive().pax("uid", "4294967295").add('0', "su", "x", {}, 04755).bytes();
  const std::string outcome = import(docker_archive({{"web", {layer}}}));
  EXPECT_TRUE(outcome.contains("su has an invalid owner")) << outcome;
}

TEST_F(ImagesTest, an_archive_lists_a_bounded_number_of_images) {
  const json::Array entries(513, json::Object{{"Config", "c"}});
  const std::string outcome =
      import(TarArchive().file("manifest.json", json::serialize(entries)).bytes());
  EXPECT_TRUE(outcome.contains("more than 512 images")) << outcome;
}

class ScrubTest : public ImagesTest {
 protected:
  using Nodes = std::map<std::string, sim::SimFileTrees::Node>;

  void SetUp() override { import(archive_); }
  void TearDown() override { stop(); }
  void start(ScrubOptions options = {.interval = 1min}) {
    options.on_damage = [this](const ImageDamage& damage) {
      reports_ += damage.state == ImageDamage::State::found ? "found " : "healed ";
    };
    scrubber_.emplace(world_, *images_, std::move(options));
    scope_.emplace(loop_).spawn(scrubber_->run());
  }
  void stop() {
    scope_->cancel();
    EXPECT_TRUE(loop_.run_until([&] { return scope_->idle(); }, 1min));
  }
  std::string reports_within(Duration time = 65s) {
    loop_.run_for(time);
    return std::exchange(reports_, "");
  }
  std::string tree(const std::string& folder = "layers") {
    return std::format("/images/{}/{}", folder, trees_.list("/images/tar-split")->front());
  }
  std::string file_in(const std::string& folder) {
    return std::format("/images/{}/{}", folder, storage_.list("/images/" + folder)->front());
  }
  void edit(const std::string& file, const std::function<void(Bytes&)>& change) {
    Bytes text = *storage_.read_file(file, 1 << 20);
    change(text);
    ASSERT_TRUE(storage_.replace_file(file, text, 0600));
  }
  static void drop_checksum(Bytes& text) {
    text.replace(text.size() - checksum_member_bytes, Bytes::npos, "}");
  }

  const Bytes layer_ =
      TarArchive().file("app", "program").add('2', "link", "", "app").file(".wh.old", "").bytes();
  const Bytes archive_ = docker_archive({{"a", {layer_}}});
  std::optional<Scrubber> scrubber_;
  std::optional<Scope> scope_;
  std::string reports_;
};

TEST_F(ScrubTest, a_whole_store_is_neither_reported_nor_written) {
  for (const char* folder : {"names", "images", "documents"}) edit(file_in(folder), drop_checksum);
  import(oci_archive(
      {"quay.io/b:1", {base, top, TarArchive().file("f", "first").file("./f", "2").bytes()}}));
  disk_.trip_after(0);
  trees_.trip_after(0);
  start();
  EXPECT_EQ(reports_within(3min), "");
  EXPECT_FALSE(disk_.tripped() || trees_.tripped());
}

TEST_F(ScrubTest, a_damaged_layer_is_found_withheld_and_replaced) {
  const std::vector<std::function<void(Nodes&)>> damages{
      [](Nodes& nodes) { nodes["app"].content[0] ^= 1; },
      [](Nodes& nodes) { nodes["app"].content.pop_back(); },
      [](Nodes& nodes) { nodes["app"].content += "x"; },
      [](Nodes& nodes) { nodes["app"].entry.mode ^= 0100; },
      [](Nodes& nodes) { nodes["link"].entry.target = "apq"; },
      [](Nodes& nodes) { nodes.erase("app"); },
      [](Nodes& nodes) { nodes.erase("old"); },
      [&](Nodes&) { trees_.nodes(tree("tar-split"))["records.gz"].content[30] ^= 1; },
      [&](Nodes&) { EXPECT_TRUE(trees_.discard(tree("tar-split"))); },
      [&](Nodes&) { EXPECT_TRUE(trees_.discard(tree())); }};
  start();
  for (const auto& damage : damages) {
    SCOPED_TRACE(&damage - damages.data());
    damage(trees_.nodes(tree()));
    EXPECT_EQ(reports_within(), "found ");
    EXPECT_FALSE(images_->store().export_layer(digest_of(layer_)));
    import(archive_);
    EXPECT_EQ(reports_within(), "healed ");
    EXPECT_EQ(trees_.nodes(tree())["app"].content, "program");
    EXPECT_TRUE(images_->store().inventory()->front().can_export);
    EXPECT_TRUE(trees_.list("/images/replaced")->empty());
  }
}

TEST_F(ScrubTest, a_replaced_layer_stays_while_a_container_has_it) {
  trees_.nodes(tree())["app"].content = "Program";
  start();
  EXPECT_EQ(reports_within(), "found ");
  ASSERT_TRUE(run(images_->make_root(ensure("a")->id, "/pod"))) << "it runs without a source";
  stop();
  restart();
  start({.interval = 0s});
  EXPECT_EQ(reports_within(), "found ");
  import(archive_);
  EXPECT_EQ(reports_within(2h), "healed ");
  EXPECT_NE(trees_.find(tree("replaced") + ".0"), nullptr);
  ASSERT_TRUE(run(images_->remove_root("/pod")));
  loop_.run_for(2h);
  EXPECT_TRUE(trees_.list("/images/replaced")->empty());
}

TEST_F(ScrubTest, names_and_records_heal_from_what_is_stored) {
  const auto flip = [](Bytes& text) { text[text.find("/srv") + 1] ^= 1; };
  const ImageConfig config = ensure("a")->config;
  edit(file_in("images"), drop_checksum);
  edit(file_in("images"), flip);
  start({.heal = false, .interval = 1min});
  EXPECT_EQ(reports_within(1h), "found ");
  stop();
  start();
  EXPECT_EQ(reports_within(), "found healed ");
  edit(file_in("images"), flip);
  EXPECT_FALSE(ensure("a"));
  EXPECT_EQ(reports_within(1s), "found healed ");
  ASSERT_TRUE(storage_.remove_file(file_in("images")));
  EXPECT_EQ(reports_within(), "found healed ");
  edit(file_in("names"), [](Bytes& text) { text[20] ^= 4; });
  EXPECT_EQ(reports_within(), "found healed ");
  edit(file_in("documents"), flip);
  EXPECT_EQ(reports_within(), "found ");
  import(archive_);
  EXPECT_EQ(reports_within(), "healed ");
  EXPECT_EQ(ensure("a")->config, config);
}

TEST_F(ScrubTest, early_checks_are_rate_limited) {
  start({.interval = 0s});
  images_->suspect("a");
  EXPECT_EQ(reports_within(1s), "");
  trees_.nodes(tree()).erase("app");
  images_->suspect("a");
  EXPECT_EQ(reports_within(), "");
  images_->suspect("a");
  EXPECT_EQ(reports_within(1s), "found ");
  ASSERT_TRUE(run(images_->remove("a")));
  EXPECT_EQ(reports_within(), "healed ");
}

TEST(ImageConfiguration, keeps_only_what_containers_need_and_only_so_much) {
  json::Value document = json::parse(configuration({"web", {}})).value();
  json::set(document, {"config", "Labels", "a"}, json::Value(std::string(600'000, 'x')));
  const auto read = [&] {
    return read_configuration(json::serialize(document), DocumentAge::incoming);
  };
  EXPECT_LT(json::serialize(read().value().container).size(), 1000U);
  json::set(document, {"config", "Env"}, json::Array(10'000, json::Value("")));
  const auto refused = read();
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error(), ErrorCode::too_large);
}

/// A file in the place of a folder makes its listing fail.
TEST_F(ImagesTest, no_layer_is_collected_while_the_records_cannot_be_listed) {
  import(docker_archive({{"web", {base, top}}}));
  const std::vector<std::string> layers = trees_.list("/images/layers").value();
  for (const char* folder : {"/images/images", "/images/names"})
    ASSERT_TRUE(storage_.replace_file(folder, "", 0600));
  EXPECT_FALSE(images_->store().remove_unused_layers());
  EXPECT_FALSE(images_->store().remove("docker.io/library/web:latest"));
  EXPECT_FALSE(images_->store().list());
  EXPECT_EQ(trees_.list("/images/layers").value(), layers);
}

}  // namespace
}  // namespace tripod::kubelet
