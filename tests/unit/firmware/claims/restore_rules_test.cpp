// The pure rules of backups and restores: which claims are saved together, what a copy may start,
// how much may be written, and which files outside claims count.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>

#include "firmware/backup/restic/claim_groups.h"
#include "firmware/claims/objects/shared_data.h"
#include "firmware/claims/volumes/pod_files.h"
#include "firmware/claims/volumes/room.h"
#include "firmware/kube/volumes/disk_room.h"
#include "platform/yaml/yaml.h"

namespace tripod::operations {
namespace {

using objects::Action;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::SizeIs;

constexpr std::int64_t gigabyte = 1'000'000'000;

json::Value parsed(std::string_view text) {
  return yaml::parse(text).value().value;
}

/// Its volumes are named a and b, and are mounted at /a and /b.
std::string pod_spec_with(std::string_view a, std::string_view b = "configMap: {}",
                          std::string_view mount_of_b = "") {
  return std::format(
      "{{nodeName: one, volumes: [{{name: a, {}}}, {{name: b, {}}}], containers: [{{volumeMounts: "
      "[{{name: a, mountPath: /a}}, {{name: b, mountPath: /b, {}}}]}}]}}",
      a, b, mount_of_b);
}

json::Value pod_with(std::string_view spec) {
  return parsed(std::format("{{metadata: {{namespace: shop, name: pod}}, spec: {}}}", spec));
}

json::Value pod_of_claims(char first, char second, std::string_view mount = "") {
  return pod_with(pod_spec_with(std::format("persistentVolumeClaim: {{claimName: {}}}", first),
                                std::format("persistentVolumeClaim: {{claimName: {}}}", second),
                                mount));
}

std::vector<std::string> groups_for(const json::Array& pods) {
  std::vector<Claim> claims;
  for (const std::string name : {"a", "b", "c", "d"}) claims.push_back({"shop/" + name, name});
  std::vector<std::string> names;
  for (const ClaimGroup& group : group_by_pods(claims, pods)) {
    names.emplace_back();
    for (const Claim& claim : group) names.back() += claim.volume;
  }
  return names;
}

TEST(ClaimGroups, join_what_pods_write_together_also_through_a_third_claim) {
  EXPECT_THAT(groups_for({}), ElementsAre("a", "b", "c", "d"));
  EXPECT_THAT(groups_for(json::Array(1, pod_of_claims('d', 'b'))), ElementsAre("a", "bd", "c"));
  EXPECT_THAT(
      groups_for({pod_of_claims('a', 'b'), pod_of_claims('c', 'd'), pod_of_claims('d', 'b')}),
      ElementsAre("abcd"));
  EXPECT_THAT(groups_for(json::Array(1, pod_of_claims('a', 'b', "readOnly: true"))), SizeIs(4));
}

class CopyOfNamespace : public testing::Test {
 protected:
  /// Its uid is its kind.
  void add(std::string_view api_version, std::string_view kind, std::string_view fields) {
    json::Value object = parsed(std::format(
        "{{apiVersion: {0}, kind: {1}, metadata: {{namespace: shop, name: db, uid: {1}}}}}",
        api_version, kind));
    json::merge_over(object, parsed(fields));
    plan.objects.push_back({object, object});
  }

  /// Returns why a Deployment with such pods is created stopped.
  std::vector<std::string> notes_on(std::string_view spec) {
    add("apps/v1", "Deployment", std::format("spec: {{template: {{spec: {}}}}}", spec));
    objects::stop_writers_of_shared_data(plan, "shop");
    const objects::PlannedObject workload = plan.objects.back();
    plan.objects.pop_back();
    EXPECT_EQ(json::get_int(workload.object, "spec", "replicas") == 0, !workload.notes.empty());
    return workload.notes;
  }

  objects::ObjectPlan plan;
};

TEST_F(CopyOfNamespace, stops_what_writes_to_a_host_path_or_a_share) {
  EXPECT_THAT(notes_on(pod_spec_with("hostPath: {path: /srv/db}")),
              ElementsAre(HasSubstr("/srv/db")));
  EXPECT_THAT(notes_on(pod_spec_with("hostPath: {path: /dev/sdb1}")), SizeIs(1));
  EXPECT_THAT(notes_on(pod_spec_with("hostPath: {path: /etc/localtime}")), IsEmpty());
  EXPECT_THAT(notes_on(pod_spec_with("nfs: {server: nas, path: /}")), SizeIs(1));
  EXPECT_THAT(notes_on(pod_spec_with("emptyDir: {}", "hostPath: {path: /srv}", "readOnly: true")),
              IsEmpty());
  EXPECT_THAT(notes_on(pod_spec_with("persistentVolumeClaim: {claimName: a}")), IsEmpty());
}

TEST_F(CopyOfNamespace, stops_what_is_configured_with_a_service_of_the_original) {
  add("v1", "Service", "{}");
  add("v1", "Secret", "data: {HOST: ZGIuc2hvcA==}");  // db.shop
  const auto with_address = [&](std::string_view address) {
    return notes_on(std::format("{{containers: [{{env: [{{name: A, value: '{}'}}]}}]}}", address));
  };
  for (const char* address : {"db.shop", "pg://db.shop:5432/a", "db-0.db.shop.svc.cluster.local"})
    EXPECT_THAT(with_address(address), SizeIs(1)) << address;
  for (const char* address : {"db", "db.shopping", "my-db.shop", "db.shop.example.com"})
    EXPECT_THAT(with_address(address), IsEmpty()) << address;
  EXPECT_THAT(notes_on("{containers: [{envFrom: [{secretRef: {name: db}}]}]}"), SizeIs(1));
}

TEST_F(CopyOfNamespace, refuses_an_operators_object_that_would_start_a_writer) {
  add("lab.test/v1", "Database", "{}");
  add("v1", "Pod",
      "{metadata: {ownerReferences: [{uid: Database, controller: true}]}, spec: " +
          pod_spec_with("hostPath: {path: /srv/db}") + "}");
  objects::stop_writers_of_shared_data(plan, "shop");
  EXPECT_EQ(plan.objects.front().action, Action::refuse);
}

TEST_F(CopyOfNamespace, no_operator_and_no_alias_leads_to_a_service_of_the_original) {
  add("lab.test/v1", "Login", "spec: {database: {host: db.shop.svc}}");
  add("v1", "Service", "spec: {externalName: db.shop.svc.cluster.local}");
  add("v1", "Pod", "{metadata: {ownerReferences: [{uid: Login, controller: true}]}, spec: {}}");
  objects::stop_writers_of_shared_data(plan, "shop");
  EXPECT_EQ(plan.objects[0].action, Action::refuse);
  EXPECT_EQ(plan.objects[1].action, Action::omit);
}

TEST(Room, stays_a_margin_above_the_threshold_of_eviction) {
  Board board;
  board.status.disk.total_bytes = 10 * gigabyte;
  board.status.disk.free_bytes = 2 * gigabyte;
  EXPECT_EQ(room_for_files(board), gigabyte * 8 / 10);
  board.status.disk.eviction_bytes = 3 * gigabyte;
  EXPECT_EQ(room_for_files(board), -gigabyte * 12 / 10);
  EXPECT_LE(room_for_copies(board), room_for_files(board));
}

TEST(Room, replaced_data_give_way_oldest_first_and_only_if_that_helps) {
  Board board;
  board.status.disk.total_bytes = 10 * gigabyte;
  board.status.disk.free_bytes = gigabyte * 12 / 10;
  const auto add = [&](const char* claim, const char* time, std::uint64_t disk_bytes) {
    board.status.disk.replaced.push_back(
        {.claim = claim, .bytes = gigabyte, .disk_bytes = disk_bytes, .time = time});
  };
  add("newer", "2027-01-03", 10 * gigabyte);
  add("older", "2027-01-02", 10 * gigabyte);
  add("elsewhere", "2027-01-01", 20 * gigabyte);
  const auto losers = [&](std::int64_t bytes) {
    std::vector<std::string> claims;
    for (const Loss& loss : plan_giving_way(board, bytes).losses) claims.push_back(loss.subject);
    return claims;
  };
  EXPECT_EQ(room_for_files(board), 2 * gigabyte);
  EXPECT_THAT(losers(gigabyte), ElementsAre("older"));
  EXPECT_THAT(losers(2 * gigabyte), ElementsAre("older", "newer"));
  EXPECT_THAT(losers(2 * gigabyte + 1), IsEmpty());
}

TEST(PodFiles, caches_and_sockets_do_not_count) {
  for (const char* path : {"/tmp", "/var/cache/nginx", "/run/mysqld", "/dev/shm", "/app/.cache",
                           "/data/app.sock", "/var/log"})
    EXPECT_TRUE(kube::is_scratch_path(path)) << path;
  for (const char* path : {"/config", "/etc/pihole", "/var/lib/mysql", "/blog", "/data/catalog"})
    EXPECT_FALSE(kube::is_scratch_path(path)) << path;
}

TEST(PodFiles, an_empty_dir_goes_with_its_pod_and_a_volume_of_the_image_with_its_container) {
  const json::Value pod = pod_with(pod_spec_with("emptyDir: {}", "emptyDir: {medium: Memory}"));
  const kube::PodFilesReport report{
      {{"shop/pod", "one", "/a", false, 30}, {"shop/pod", "one", "/library", true, 5}}, {"one"}};
  EXPECT_THAT(plan_pod_file_losses(report, {{&pod, true}}).losses, SizeIs(2));
  const Plan restart = plan_pod_file_losses(report, {{&pod, false}});
  ASSERT_THAT(restart.losses, SizeIs(1));
  EXPECT_EQ(restart.losses[0].bytes, 5U);
  EXPECT_THAT(plan_pod_file_losses({}, {{&pod, true}}).notes, ElementsAre(HasSubstr("in /a,")));
}

}  // namespace
}  // namespace tripod::operations
