// Where volumes from the API are stored, how they are updated, and their limits.

#include "tests/unit/firmware/kubelet/kubelet_fixture.h"

namespace tripod::kubelet {
namespace {

/// Pods with volumes of the ConfigMap and the Secret "o", whose key "k" has about 300 kB.
struct FileVolumesTest : SilentServer {
  void SetUp() override {
    SilentServer::SetUp();
    for (const char* type : {"configmaps", "secrets"}) put(type, std::string(400'000, 'A'));
  }
  void put(std::string_view type, const std::string& value) {
    api.put(type, json::Object{{"metadata", json::Object{{"name", "o"}, {"namespace", "default"}}},
                               {"data", json::Object{{"k", value}}}});
  }
  /// Its one container mounts the first of the volumes, each of which has the key `files` times.
  void with_files(std::string_view name, std::string_view kind, int volumes, int files,
                  std::string_view limits = "") {
    json::Value spec = json::parse(std::format(R"({{"containers":[{{"name":"c","image":"web",
        "volumeMounts":[{{"name":"v0","mountPath":"/v"}}],"resources":{{"limits":{{{}}}}}}}]}})",
                                               limits))
                           .value();
    json::Array items;
    for (int i = 0; i < files; ++i)
      items.push_back(json::Object{{"key", "k"}, {"path", std::format("f{}", i)}});
    for (int i = 0; i < volumes; ++i) {
      json::ensure_array(spec, {"volumes"})
          .push_back(json::Object{{"name", std::format("v{}", i)},
                                  {kind, json::Object{{"name", "o"}, {"items", items}}}});
    }
    pod(name, json::serialize(spec));
  }
  /// Of the volumes' files below a folder.
  std::vector<std::string> files_below(std::string_view folder) const {
    std::vector<std::string> paths;
    for (const auto& [path, content] : machine.files)
      if (path.starts_with(folder) && path.contains("/volumes/") && path.contains("/..") &&
          path.ends_with("/f0"))
        paths.push_back(path);
    return paths;
  }
  bool gets_event(std::string_view text) {
    return loop.run_until([&] { return has_event(text); }, 70s);
  }
};

TEST_F(FileVolumesTest, config_maps_are_on_the_disk_read_only_and_count_as_ephemeral_storage) {
  with_files("web", "configMap", 1, 1);
  ASSERT_TRUE(becomes("web", "Running"));
  const std::vector<std::string> written = files_below("/data/");
  EXPECT_EQ(written.size(), 1U);
  EXPECT_TRUE(files_below("/run/").empty());
  EXPECT_TRUE(machine.files[machine.containers.begin()->first + "/config.json"].contains(
      R"(/volumes/v0","options":["rbind","rprivate","ro"])"));
  kill_and_begin();
  loop.run_for(5s);
  EXPECT_EQ(files_below("/data/"), written) << "subPath mounts would lose their files";
  cut_power([&] { machine.files[written.front()].clear(); });
  loop.run_for(5s);
  EXPECT_EQ(machine.files[files_below("/data/").at(0)].size(), 400'000U);
  with_files("limited", "configMap", 1, 3, R"("ephemeral-storage":"1Mi")");
  EXPECT_TRUE(becomes("limited", "Failed"));
}

TEST_F(FileVolumesTest, an_update_removes_old_keys_but_no_mount_point) {
  with_volume("web", R"("configMap":{"name":"o"})");
  ASSERT_TRUE(becomes("web", "Running"));
  const std::string folder = std::format("/data/kubelet/pods/{}/volumes/v/",
                                         kube::uid_of(*api.find("pods", "default/web")));
  machine.files[folder + "inner/"];
  ASSERT_TRUE(machine.files.contains(folder + "k"));
  api.modify("configmaps", "default/o",
             [](json::Value& object) { json::set(object, {"data"}, json::Object{{"f0", "new"}}); });
  loop.run_for(70s);
  EXPECT_EQ(files_below(folder).size(), 1U);
  EXPECT_FALSE(machine.files.contains(folder + "k"));
  EXPECT_TRUE(machine.files.contains(folder + "inner/"));
}

TEST_F(FileVolumesTest, secrets_stay_in_memory_within_the_pods_limit) {
  with_files("large", "secret", 4, 1, R"("memory":"1Mi")");
  EXPECT_TRUE(gets_event("of the pod would exceed 1024 KiB"));
  EXPECT_EQ(phase("large"), "Pending");
  const std::string uid(kube::uid_of(*api.find("pods", "default/large")));
  EXPECT_GT(life->kubelet.commons().memory_budget.used_by(uid), 900'000U);
  for (const char* name : {"a", "b", "c"}) with_files(name, "secret", 1, 1);
  for (const char* name : {"a", "b", "c"}) EXPECT_TRUE(becomes(name, "Running"));
  EXPECT_TRUE(files_below("/data/").empty());
  remove("default/large");
  ASSERT_TRUE(becomes("large", "gone"));
  EXPECT_EQ(life->kubelet.commons().memory_budget.used_by(uid), 0U);
}

TEST_F(FileVolumesTest, a_volume_that_outgrows_its_limit_keeps_its_files_and_its_pod) {
  with_files("web", "secret", 1, 3, R"("memory":"1Mi")");
  ASSERT_TRUE(becomes("web", "Running"));
  const std::vector<std::string> written = files_below("/run/");
  put("secrets", std::string(600'000, 'B'));
  EXPECT_TRUE(gets_event("the pod keeps the files that it has"));
  kill_and_begin();
  machine.end(machine.containers.begin()->first, 1);
  EXPECT_TRUE(loop.run_until([&] { return machine.started == 2; }, 60s));
  EXPECT_EQ(files_below("/run/"), written);
}

TEST_F(FileVolumesTest, a_config_map_that_an_earlier_release_put_in_memory_is_updated_there) {
  with_files("web", "configMap", 1, 1, R"("memory":"100Ki")");  // less than the volume has
  ASSERT_TRUE(becomes("web", "Running"));
  end();
  std::erase_if(machine.files, [](const auto& file) { return file.first.contains("/volumes/"); });
  const std::string folder =
      std::format("/run/x/pods/{}/volumes/v0/", kube::uid_of(*api.find("pods", "default/web")));
  for (const char* name : {"..0123456789abcdef/f0", "..data", "f0"})
    machine.files[folder + name] = "old";
  machine.files[folder + "..0123456789abcdef/f0"] = std::string(200'000, 'o');
  put("configmaps", std::string(200'000, 'n'));
  begin();
  loop.run_for(5s);
  ASSERT_EQ(files_below("/").size(), 1U);
  EXPECT_EQ(machine.files[files_below(folder).at(0)].front(), 'n');
  EXPECT_EQ(machine.started, 1);
  remove("default/web");
  ASSERT_TRUE(becomes("web", "gone"));
  loop.run_for(1s);
  EXPECT_EQ(traces(), std::vector<std::string>());
}

TEST_F(FileVolumesTest, variables_count_for_all_containers_together) {
  json::Array containers;
  for (int i = 0; i < 4; ++i) {
    containers.push_back(json::parse(std::format(R"({{"name":"c{}","image":"web",
        "resources":{{"limits":{{"memory":"256Ki"}}}},"envFrom":[{{"configMapRef":{{"name":"o"}}}}]}})",
                                                 i))
                             .value());
  }
  pod("web", json::serialize(json::Object{{"containers", containers}}));
  EXPECT_TRUE(gets_event("of the pod would exceed 1024 KiB"));
  EXPECT_EQ(machine.started, 2);
}

TEST_F(FileVolumesTest, a_pod_with_too_many_volumes_waits_and_says_why) {
  with_files("web", "configMap", 513, 0);
  EXPECT_TRUE(gets_event("the pod has 513 volumes; this node runs pods with at most 512"));
  EXPECT_EQ(machine.started, 0);
}

TEST_F(FileVolumesTest, ephemeral_containers_beyond_the_limit_are_not_started) {
  pod("web");
  ASSERT_TRUE(becomes("web", "Running"));
  const auto add_ephemeral = [&](int count) {
    api.modify("pods", "default/web", [&](json::Value& object) {
      json::Array& all = json::ensure_array(object, {"spec", "ephemeralContainers"});
      for (int i = 0; i < count; ++i)
        all.push_back(json::Object{{"name", std::format("e{}", all.size())}, {"image", "web"}});
    });
  };
  add_ephemeral(1);
  ASSERT_TRUE(loop.run_until([&] { return machine.started == 2; }, 10s));
  add_ephemeral(255);
  EXPECT_TRUE(gets_event("Ephemeral containers are not started: the pod has 257 containers"));
  loop.run_for(1s);
  EXPECT_EQ(machine.started, 2);
  EXPECT_EQ(phase("web"), "Running");
}

}  // namespace
}  // namespace tripod::kubelet
