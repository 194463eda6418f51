// What single kinds do of their own, and how their Tables look.

#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* jobs = "/apis/batch/v1/namespaces/default/jobs";
// PEM in base64, with an empty request inside.
constexpr const char* pem =
    "LS0tLS1CRUdJTiBDRVJUSUZJQ0FURSBSRVFVRVNULS0tLS0KTUFBPQotLS0tLUVORCBDRVJUSUZJQ0FURSBSRVFVRVNULS"
    "0tLS0K";
constexpr const char* requests = "/apis/certificates.k8s.io/v1/certificatesigningrequests";

std::string job(std::string_view name, std::string_view spec = {}) {
  return std::format(
      R"({{"metadata":{{"name":"{}"}},"spec":{{{}"template":{{"metadata":{{"labels":{{"a":"b"}}}},"spec":{{"restartPolicy":"Never",)"
      R"("containers":[{{"name":"a","image":"b"}}]}}}}}}}})",
      name, spec);
}

TEST_F(ApiServerTest, a_job_selects_its_pods_by_its_uid) {
  const Answer made = post(jobs, job("j"));
  ASSERT_EQ(made.code, 201) << made.text;
  const std::string_view uid = json::get_string(made.body, "metadata", "uid");
  constexpr std::string_view key = "batch.kubernetes.io/controller-uid";
  EXPECT_EQ(json::get_string(made.body, "spec", "selector", "matchLabels", key), uid);
  EXPECT_EQ(json::get_string(made.body, "spec", "template", "metadata", "labels", key), uid);
  EXPECT_EQ(json::get_string(made.body, "spec", "template", "metadata", "labels", "job-name"), "j");

  const Answer by_hand =
      post(jobs, job("own", R"("manualSelector":true,"selector":{"matchLabels":{"a":"b"}},)"));
  ASSERT_EQ(by_hand.code, 201) << by_hand.text;
  EXPECT_EQ(json::get_object(by_hand.body, "spec", "selector", "matchLabels")->size(), 1U);
}

TEST_F(ApiServerTest, a_job_has_the_labels_of_its_pods_only_if_it_has_none_of_its_own) {
  const Answer plain = post(jobs, job("plain"));
  EXPECT_EQ(json::get_string(plain.body, "metadata", "labels", "a"), "b");
  EXPECT_EQ(json::get_string(plain.body, "metadata", "labels", "job-name"), "plain");
  for (const std::string_view value : {"b", "c"}) {
    json::Value labelled = *json::parse(job(value));
    const json::Value own = json::Object{{"a", value}};
    json::set(labelled, {"metadata", "labels"}, own);
    const Answer made = post(jobs, json::serialize(labelled));
    ASSERT_EQ(made.code, 201) << made.text;
    EXPECT_EQ(json::serialize(*json::find(made.body, "metadata", "labels")), json::serialize(own));
  }
}

TEST_F(ApiServerTest, a_jobs_pods_stay_unless_the_deletion_says_otherwise) {
  ASSERT_EQ(post(jobs, job("j")).code, 201);
  const Answer gone = remove(std::format("{}/j", jobs));
  EXPECT_EQ(gone.code, 200);
  const Answer left = get(std::format("{}/j", jobs));
  ASSERT_EQ(left.code, 200) << "it waits until its pods were let go";
  EXPECT_EQ(json::as_string(json::get_array(left.body, "metadata", "finalizers")->at(0)), "orphan");
  ASSERT_EQ(post(jobs, job("k")).code, 201);
  EXPECT_EQ(remove(std::format("{}/k?propagationPolicy=Background", jobs)).code, 200);
  EXPECT_EQ(get(std::format("{}/k", jobs)).code, 404);
}

TEST_F(ApiServerTest, approval_and_status_of_a_certificate_request_change_their_own_conditions) {
  const std::string body = std::format(
      R"({{"metadata":{{"name":"r"}},"spec":{{"request":"{}","signerName":"example.com/x",)"
      R"("usages":["client auth"],"username":"somebody"}}}})",
      pem);
  const Answer made = post(requests, body);
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_EQ(json::get_string(made.body, "spec", "username"), "admin");

  json::Value wanted = made.body;
  json::set(wanted, {"status", "conditions"},
            json::Array{json::Value{{"type", "Approved"}, {"status", "True"}, {"reason", "me"}}});
  json::set(wanted, {"status", "certificate"}, "eA==");
  EXPECT_EQ(put(std::format("{}/r/status", requests), json::serialize(wanted)).code, 422)
      << "a signer does not approve";
  const Answer approved = put(std::format("{}/r/approval", requests), json::serialize(wanted));
  ASSERT_EQ(approved.code, 200) << approved.text;
  EXPECT_EQ(json::get_array(approved.body, "status", "conditions")->size(), 1U);
  EXPECT_EQ(json::find(approved.body, "status", "certificate"), nullptr);
  const Answer noted = patch(
      std::format("{}/r/approval", requests), "merge-patch",
      R"({"status":{"conditions":[{"type":"Approved","status":"True"},{"type":"Noted","status":"True"}]}})");
  EXPECT_EQ(json::get_array(noted.body, "status", "conditions")->size(), 2U) << noted.text;

  const auto change = [&](std::string_view subresource, std::string_view status) {
    return patch(std::format("{}/r/{}", requests, subresource), "merge-patch",
                 std::format(R"({{"status":{}}})", status));
  };
  for (const char* subresource : {"status", "approval"}) {
    EXPECT_EQ(change(subresource, R"({"conditions":null})").code, 422) << subresource;
    EXPECT_EQ(change(subresource, R"({"conditions":[{"type":"Approved","status":"True"},
                                                   {"type":"Denied","status":"True"}]})")
                  .code,
              422)
        << subresource;
  }
  EXPECT_EQ(change("approval", R"({"conditions":[{"type":"Approved","status":"False"}]})").code,
            422);
  const Answer issued = change("status", R"({"certificate":"eA==",
      "conditions":[{"type":"Approved","status":"True","reason":"other"}]})");
  ASSERT_EQ(issued.code, 200) << issued.text;
  EXPECT_EQ(json::find_pointer(issued.body, "/status/conditions/0/reason"), nullptr);
  EXPECT_EQ(json::get_string(issued.body, "status", "certificate"), "eA==");
  EXPECT_EQ(change("status", R"({"certificate":"eQ=="})").code, 422);
}

TEST_F(ApiServerTest, generation_counts_changes_of_what_the_row_names) {
  const char* slices = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices";
  Answer slice = post(slices, R"({"metadata":{"name":"s"},"addressType":"IPv4","endpoints":[]})");
  ASSERT_EQ(slice.code, 201) << slice.text;
  const std::string path = std::format("{}/s", slices);
  slice = patch(path, "merge-patch", R"({"metadata":{"annotations":{"a":"b"}}})");
  EXPECT_EQ(json::get_int(slice.body, "metadata", "generation"), 1);
  slice = patch(path, "merge-patch", R"({"metadata":{"labels":{"a":"b"}}})");
  EXPECT_EQ(json::get_int(slice.body, "metadata", "generation"), 2);
  slice = patch(path, "merge-patch", R"({"endpoints":[{"addresses":["10.0.0.1"]}]})");
  EXPECT_EQ(json::get_int(slice.body, "metadata", "generation"), 3);
}

TEST_F(ApiServerTest, where_a_volume_comes_from_stands_in_two_places) {
  const std::string claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  const auto claim = [](std::string_view name, std::string_view source) {
    return std::format(
        R"({{"metadata":{{"name":"{}"}},"spec":{{"accessModes":["ReadWriteOnce"],{},)"
        R"("resources":{{"requests":{{"storage":"1Gi"}}}}}}}})",
        name, source);
  };
  const auto in = [](const Answer& made, std::string_view place) {
    return json::get_string(made.body, "spec", place, "name");
  };
  constexpr std::string_view old = R"("dataSource":{"kind":"PersistentVolumeClaim","name":"x"})";
  const Answer by_old = post(claims, claim("a", old));
  ASSERT_EQ(by_old.code, 201) << by_old.text;
  EXPECT_EQ(in(by_old, "dataSourceRef"), "x");
  json::Value again = by_old.body;
  json::erase(again, {"spec", "dataSourceRef"});
  EXPECT_EQ(put(claims + "/a", json::serialize(again)).code, 200) << "an old client";
  const Answer by_new = post(
      claims, claim("b", R"("dataSourceRef":{"apiGroup":"example.com","kind":"Any","name":"y"})"));
  ASSERT_EQ(by_new.code, 201) << by_new.text;
  EXPECT_EQ(in(by_new, "dataSource"), "y");
  const Answer unknown = post(
      claims, claim("c", R"("dataSource":{"apiGroup":"example.com","kind":"Any","name":"y"})"));
  ASSERT_EQ(unknown.code, 201) << unknown.text;
  EXPECT_EQ(json::find(unknown.body, "spec", "dataSource"), nullptr);
}

TEST_F(ApiServerTest, an_account_names_its_secrets_and_says_no_more_of_them) {
  const Answer made = post("/api/v1/namespaces/default/serviceaccounts",
                           R"({"metadata":{"name":"a"},"secrets":[{"name":"s","kind":"Secret"}]})");
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_EQ(json::serialize(*json::find(made.body, "secrets")), R"([{"name":"s"}])");
}

TEST_F(ApiServerTest, components_work_while_somebody_leads) {
  const std::string lease = std::format(
      R"({{"metadata":{{"name":"kube-scheduler"}},"spec":{{"holderIdentity":"a","renewTime":"{}"}}}})",
      to_rfc3339_micro(world_.world.clock.wall_now()));
  const std::string leases = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
  ASSERT_EQ(post(leases, lease).code, 201);
  const std::string components = "/api/v1/componentstatuses";
  const Answer table =
      send({.path = components, .accept = "application/json;as=Table;v=v1;g=meta.k8s.io"});
  ASSERT_EQ(table.code, 200) << table.text;
  std::string shown;
  for (const json::Value& row : *json::get_array(table.body, "rows"))
    shown += json::serialize(*json::find(row, "cells"));
  EXPECT_EQ(
      shown,
      R"(["controller-manager","Unknown","","leases.coordination.k8s.io \"kube-controller-manager\" not found"])"
      R"(["etcd-0","Healthy","ok",""]["scheduler","Healthy","ok",""])");

  const Answer scheduler = get(components + "/scheduler");
  EXPECT_EQ(json::serialize(*json::find(scheduler.body, "conditions")),
            R"([{"type":"Healthy","status":"True","message":"ok"}])");
  EXPECT_EQ(json::get_array(get(components + "?fieldSelector=metadata.name%3Detcd-0").body, "items")
                ->size(),
            1U);
  loop_.run_for(std::chrono::seconds(31));
  EXPECT_TRUE(get(components + "/scheduler").text.contains("its lease is not renewed"));
  EXPECT_EQ(get(components + "/nobody").code, 404);
  EXPECT_EQ(get(components + "?watch=1").code, 405);
  EXPECT_EQ(remove(components + "/scheduler").code, 405);
}

TEST_F(ApiServerTest, a_group_lists_all_its_versions) {
  const Answer group = get("/apis/autoscaling");
  ASSERT_EQ(group.code, 200);
  EXPECT_EQ(json::get_array(group.body, "versions")->size(), 2U);
  EXPECT_EQ(json::get_string(group.body, "preferredVersion", "version"), "v2");
}

TEST_F(ApiServerTest, columns_say_where_their_cells_come_from) {
  const std::string claim =
      R"({"metadata":{"name":"c"},"spec":{"accessModes":["ReadWriteOnce","ReadWriteMany"],)"
      R"("storageClassName":"fast","resources":{"requests":{"storage":"1Gi"}}}})";
  const char* claims = "/api/v1/namespaces/default/persistentvolumeclaims";
  ASSERT_EQ(post(claims, claim).code, 201);
  const Answer table =
      send({.path = claims, .accept = "application/json;as=Table;v=v1;g=meta.k8s.io"});
  ASSERT_EQ(table.code, 200) << table.text;
  const json::Array* rows = json::get_array(table.body, "rows");
  ASSERT_EQ(rows->size(), 1U);
  const json::Array& cells = *json::get_array((*rows)[0], "cells");
  ASSERT_EQ(cells.size(), json::get_array(table.body, "columnDefinitions")->size());
  EXPECT_EQ(json::as_string(cells[0]), "c");
  EXPECT_EQ(json::as_string(cells[1]), "Pending");
  EXPECT_EQ(json::as_string(cells[5]), "fast");
  EXPECT_EQ(json::as_string(cells[6]), "<unset>");
}

}  // namespace
}  // namespace tripod::test
