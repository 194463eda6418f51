#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>

#include <filesystem>

#include "firmware/claims/objects/plan.h"
#include "firmware/migration/folder/export_folder.h"
#include "firmware/migration/folder/object_files.h"
#include "platform/base/hash/sha256.h"
#include "platform/base/text.h"
#include "platform/linux/files/file_storage.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

using testing::HasSubstr;

constexpr std::string_view saved_cluster = R"(
- {apiVersion: v1, kind: Node, metadata: {name: pi, uid: n}}
- {apiVersion: v1, kind: Namespace, metadata: {name: shop, uid: s}}
- apiVersion: v1
  kind: Service
  metadata: {name: web, namespace: shop, uid: w, labels: {a: b, c: d}, resourceVersion: "7",
             ownerReferences: [{kind: Shop, name: main, uid: m}]}
  spec: {clusterIP: 10.43.0.7, clusterIPs: [10.43.0.7], type: LoadBalancer, ports: [{port: 80}],
         loadBalancerIP: 192.168.1.200}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: shop, uid: d},
   spec: {volumeName: pvc-d}, status: {phase: Bound}}
- apiVersion: v1
  kind: PersistentVolume
  metadata: {name: pvc-d, annotations: {pv.kubernetes.io/provisioned-by: rancher.io/local-path}}
  spec: {local: {path: /d}, claimRef: {namespace: shop, name: data, uid: d}}
- {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: nas, namespace: shop, uid: e},
   spec: {volumeName: nas}, status: {phase: Bound}}
- {apiVersion: v1, kind: PersistentVolume, metadata: {name: nas},
   spec: {nfs: {server: 192.168.1.5, path: /}, claimRef: {namespace: shop, name: nas, uid: e}}}
- {apiVersion: v1, kind: Pod, metadata: {name: web-1, namespace: shop,
   ownerReferences: [{kind: ReplicaSet, name: web, uid: r, controller: true}]}}
- {apiVersion: apiextensions.k8s.io/v1, kind: CustomResourceDefinition,
   metadata: {name: shops.example.com}, spec: {group: example.com, names: {kind: Shop}}}
- {apiVersion: example.com/v1, kind: Shop, metadata: {name: main, uid: m}}
)";
constexpr const char* service_file = "objects/5-services/shop/Service/web.yaml";

class ExportFolderTest : public testing::Test {
 protected:
  void SetUp() override {
    ASSERT_NE(mkdtemp(root.data()), nullptr);
    const json::Value list = yaml::parse(saved_cluster).value().value;
    saved.assign(list.get_array().begin(), list.get_array().end());
    ExportFolder folder = ExportFolder::open_for_export(storage, root).value();
    ASSERT_TRUE(folder.save_index({.claims = {{"shop/data", "d", std::string(64, '0')}}}));
    ASSERT_TRUE(folder.save_objects(saved));
    ASSERT_TRUE(storage.replace_file(folder.prepare_archive("shop/data").value(), "", 0600));
    ASSERT_TRUE(folder.finish());
  }
  void TearDown() override { std::filesystem::remove_all(root); }

  std::string text_of(const std::string& file) {
    return storage.read_file(root + "/" + file, 1 << 20).value();
  }
  void put(const std::string& file, std::string_view text) {
    ASSERT_TRUE(storage.create_file(root + "/" + file, 0600).value()->append(text));
  }
  Result<ExportContents> contents(ExportEdits edits = ExportEdits::refused) {
    return TRY(ExportFolder::open_for_import(storage, root)).read_contents(edits);
  }
  std::string refusal(ExportEdits edits = ExportEdits::refused) {
    return contents(edits).error_or(Error{.message = "accepted"}).message;
  }

  std::string root = testing::TempDir() + "export-XXXXXX";
  linux_os::FileStorage storage;
  std::vector<json::Value> saved;
};

TEST_F(ExportFolderTest, GivesBackWhatTheApiGave) {
  put("objects/.DS_Store", "x");
  put("objects/._web.yaml", "x");
  put(std::string(service_file) + "~", "x");
  EXPECT_TRUE(contents().value().objects == saved);
}

TEST_F(ExportFolderTest, PlainFilesFitAnotherCluster) {
  std::vector<std::string> paths;
  for (const auto& [identity, file] : plan_object_files(saved)) paths.push_back(file.path);
  EXPECT_THAT(
      paths,
      testing::UnorderedElementsAre(
          "objects/1-cluster/Namespace/shop.yaml", "objects/1-cluster/PersistentVolume/nas.yaml",
          "objects/1-cluster/CustomResourceDefinition.apiextensions.k8s.io/shops.example.com.yaml",
          "objects/4-claims/shop/PersistentVolumeClaim/data.yaml",
          "objects/4-claims/shop/PersistentVolumeClaim/nas.yaml",
          "objects/5-services/shop/Service/web.yaml",
          "objects/7-extensions/Shop.example.com/main.yaml", "old-cluster/Node/pi.yaml",
          "old-cluster/PersistentVolume/pvc-d.yaml"));
  for (const std::string& path : paths) {
    EXPECT_THAT(text_of(path),
                testing::Not(testing::ContainsRegex("uid|resourceVersion|clusterIP|volumeName")));
  }
  EXPECT_THAT(text_of(service_file), HasSubstr("loadBalancerIP: 192.168.1.200"));
}

TEST(ObjectFiles, CsiDriversFitAnOlderCluster) {
  constexpr std::string_view drivers = R"(
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: replicated.tripod.dev},
   spec: {attachRequired: false, preventPodSchedulingIfMissing: false}}
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: plain.example.com},
   spec: {attachRequired: false, preventPodSchedulingIfMissing: false}}
- {apiVersion: storage.k8s.io/v1, kind: CSIDriver, metadata: {name: strict.example.com},
   spec: {preventPodSchedulingIfMissing: true}}
)";
  const json::Value list = yaml::parse(drivers).value().value;
  const std::vector<json::Value> saved(list.get_array().begin(), list.get_array().end());
  std::map<std::string, json::Value> specs;
  for (const auto& [identity, file] : plan_object_files(saved))
    specs[file.path] = *json::find(file.object, "spec");

  const std::string applied = "objects/1-cluster/CSIDriver.storage.k8s.io/";
  EXPECT_TRUE(specs.contains("old-cluster/CSIDriver.storage.k8s.io/replicated.tripod.dev.yaml"));
  EXPECT_TRUE(json::equal(specs[applied + "plain.example.com.yaml"],
                          json::Object{{"attachRequired", false}}));
  EXPECT_TRUE(json::equal(specs[applied + "strict.example.com.yaml"],
                          json::Object{{"preventPodSchedulingIfMissing", true}}));
}

TEST_F(ExportFolderTest, EveryFlippedByteAndEveryCutIsNoticed) {
  for (const std::string file : {"export.json", "source.jsonl", service_file}) {
    const std::string whole = text_of(file);
    for (std::size_t at = 0; at < whole.size(); at += 1 + whole.size() / 300) {
      std::string flipped = whole;
      flipped[at] ^= 1;
      for (const std::string& damaged : {flipped, whole.substr(0, at)}) {
        if (damaged + "\n" == whole) continue;  // as some editors save it
        put(file, damaged);
        ASSERT_FALSE(contents()) << file << " at " << at;
      }
    }
    put(file, whole);
  }
  EXPECT_TRUE(contents());
}

TEST_F(ExportFolderTest, SavingItAgainIsNoEdit) {
  const auto with_returns = [](const std::string& text) { return join(split(text, '\n'), "\r\n"); };
  const auto as_utf16 = [](const std::string& text) {
    std::string wide = "\xff\xfe";
    for (const char c : text) wide += {c, '\0'};
    return wide;
  };
  for (const std::string file : {"export.json", "source.jsonl", "SHA256SUMS", service_file}) {
    const std::string whole = text_of(file);
    for (const std::string& again : {"\xef\xbb\xbf" + whole, with_returns(whole), whole + "\n\n",
                                     std::string(trim(whole)), as_utf16(with_returns(whole))}) {
      put(file, again);
      EXPECT_EQ(refusal(), "accepted") << file;
    }
  }
}

TEST_F(ExportFolderTest, AnAcceptedEditKeepsWhatTheFileDoesNotShow) {
  json::Value plain = yaml::parse(text_of(service_file)).value().value;
  for (json::Value* service : {&plain, &saved[2]}) {
    json::erase(*service, {"metadata", "labels", "a"});
    json::set(*service, {"spec", "ports"}, json::Array{json::Object{{"port", 81}}});
  }
  put(service_file, yaml::serialize(plain));
  EXPECT_THAT(refusal(), HasSubstr("Service/web.yaml was changed"));
  EXPECT_TRUE(contents(ExportEdits::accepted).value().objects == saved);
}

TEST_F(ExportFolderTest, FilesMayBeAddedAndRemovedButNotRepeated) {
  put("objects/copy.yaml", text_of(service_file));
  EXPECT_THAT(refusal(ExportEdits::accepted), HasSubstr("which the export has already"));
  put("objects/copy.yaml", "kind: [");
  EXPECT_THAT(refusal(ExportEdits::accepted), HasSubstr("copy.yaml"));
  put("objects/copy.yaml", "{apiVersion: v1, kind: Namespace, metadata: {name: more}}");
  std::filesystem::remove(root + "/" + service_file);
  const ExportContents edited = contents(ExportEdits::accepted).value();
  EXPECT_EQ(edited.objects.size(), saved.size());
  EXPECT_EQ(objects::label_of(edited.objects.back()), "Namespace/more");
  EXPECT_EQ(edited.edits.size(), 2U);
}

TEST_F(ExportFolderTest, NoArchiveIsPassedOver) {
  std::filesystem::remove(root + "/objects/4-claims/shop/PersistentVolumeClaim/data.yaml");
  EXPECT_THAT(refusal(ExportEdits::accepted), HasSubstr("but no longer the claim"));
  put("volumes/shop/nas.tar", "");
  EXPECT_THAT(refusal(ExportEdits::accepted), HasSubstr("nas.tar is not an archive of this"));
}

TEST_F(ExportFolderTest, ALaterRunKeepsTheArchiveOfAClaimThatIsGone) {
  {
    ExportFolder folder = ExportFolder::open_for_export(storage, root).value();
    EXPECT_THAT(refusal(), HasSubstr("another command is using"));
    ASSERT_TRUE(folder.save_index({}));
  }
  EXPECT_THAT(refusal(), HasSubstr("is not complete"));
  EXPECT_TRUE(ExportFolder::open_for_import(storage, root, IncompleteExport::accepted)
                  .value()
                  .read_contents(ExportEdits::refused)
                  .value()
                  .objects == saved);
  const std::string first_source = text_of("source.jsonl");
  {
    ExportFolder folder = ExportFolder::open_for_export(storage, root).value();
    ASSERT_TRUE(folder.save_objects(std::span(saved).first(2)) && folder.finish());
  }
  EXPECT_EQ(contents().value().objects.size(), 2U);
  EXPECT_TRUE(storage.exists(root + "/volumes/shop/data.tar.unused"));
  EXPECT_THAT(text_of("export.json"), HasSubstr("data.tar.unused"));
  EXPECT_EQ(text_of(std::format("source-{:.12}.jsonl.unused", to_hex(sha256(first_source)))),
            first_source);
}

TEST_F(ExportFolderTest, TheOldClustersFilesTakeNoEditsAndMayBeDeleted) {
  put("old-cluster/Node/pi.yaml", text_of("old-cluster/Node/pi.yaml") + "spec: {}");
  EXPECT_THAT(refusal(ExportEdits::accepted), HasSubstr("takes no edits"));
  std::filesystem::remove_all(root + "/old-cluster");
  EXPECT_TRUE(contents(ExportEdits::accepted).value().objects == saved);
}

TEST_F(ExportFolderTest, OnlyAnEmptyFolderIsTakenAndMadePrivate) {
  for (const std::string name : {"empty", "objects"}) {
    const std::string path = root + "/" + name;
    std::filesystem::create_directory(path);
    ASSERT_EQ(chmod(path.c_str(), 0755), 0);
    EXPECT_EQ(ExportFolder::open_for_export(storage, path).has_value(), name == "empty");
    EXPECT_EQ(linux_os::LockedFolder::open(path)->is_private(), name == "empty");
  }
}

TEST_F(ExportFolderTest, APipeDoesNotBlockTheReader) {
  ASSERT_EQ(mkfifo((root + "/objects/pipe.yaml").c_str(), 0600), 0);
  EXPECT_THAT(refusal(), HasSubstr("not a regular file"));
}

TEST(ExportIndex, RefusesPathsAsClaimsAndLaterFormats) {
  for (const char* claim : {"../x", "a/..", "a/b/c", "/a", "a"}) {
    EXPECT_FALSE(parse_export_index(serialize_export_index({.format = 1, .claims = {{claim}}})));
  }
  EXPECT_EQ(parse_export_index(R"({"format": 2})").error(), ErrorCode::unsupported);
}

TEST(ExportIndex, FileNamesAreShortVisibleAndDistinct) {
  EXPECT_EQ(export_file_name("system:view"), "system%3Aview");
  EXPECT_EQ(export_file_name(".."), "%2E.");
  EXPECT_NE(lower(export_file_name("Admin")), export_file_name("admin"));
  const std::string longest(253, 'a');
  EXPECT_LT(export_file_name(longest).size(), 230U);
  EXPECT_NE(export_file_name(longest), export_file_name(longest.substr(1)));
}

}  // namespace
}  // namespace tripod::operations
