#include "firmware/controllers/migration/decisions.h"
#include "tests/unit/firmware/controllers/cluster.h"

namespace tripod::controllers {
namespace {

/// "Running=False(MigrationCompleted) Succeeded=True(...)"
std::string conditions_of(const json::Value& object) {
  std::string text;
  const json::Array* all = json::get_array(object, "status", "conditions");
  for (const json::Value& each : all ? *all : json::Array()) {
    text += std::format("{}{}={}({})", text.empty() ? "" : " ", json::get_string(each, "type"),
                        json::get_string(each, "status"), json::get_string(each, "reason"));
  }
  return text;
}

json::Value migration_of(std::string_view name, std::string_view group, std::string_view resource) {
  return ClusterTest::parse(std::format(
      R"({{"metadata":{{"name":"{}"}},"spec":{{"resource":{{"group":"{}","resource":"{}"}}}}}})",
      name, group, resource));
}

/// Decisions about a custom kind, each applied at once.
struct MigrationDecisions : testing::Test {
  /// A line for each write.
  std::string apply(Decision decision) {
    std::string transcript;
    for (Write& write : decision.writes) {
      const bool of_definition = write.resource == custom_definitions;
      json::Value& object = (of_definition ? definition : migration) = std::move(write.body);
      transcript += std::format("{}: {}", write.resource.kind, conditions_of(object));
      if (of_definition)
        transcript += " " + json::serialize(*json::find(object, "status", "storedVersions"));
      transcript += "\n";
    }
    return transcript;
  }
  std::string begin() { return apply(begin_migration(migration, &definition, {})); }
  std::string end(std::string_view failure = {}) {
    return apply(end_migration(migration, &definition, failure, {}));
  }
  std::string stored_versions() const {
    return json::serialize(*json::find(definition, "status", "storedVersions"));
  }

  json::Value migration = migration_of("m", "example.com", "widgets");
  json::Value definition = ClusterTest::parse(R"({
    "metadata":{"name":"widgets.example.com","generation":2},
    "spec":{"versions":[{"name":"v1"},{"name":"v2","storage":true}]},
    "status":{"storedVersions":["v1","v2"]}})");
};

TEST_F(MigrationDecisions, success_leaves_only_the_storage_version) {
  EXPECT_EQ(begin(),
            R"(CustomResourceDefinition: StorageMigrating=True(MigrationRunning) ["v1","v2"]
StorageVersionMigration: Running=True(MigrationRunning)
)");
  EXPECT_EQ(end(), R"(CustomResourceDefinition: StorageMigrating=False(MigrationSucceeded) ["v2"]
StorageVersionMigration: Running=False(MigrationCompleted) Succeeded=True(StorageVersionMigrationSucceeded)
)");
}

TEST_F(MigrationDecisions, failure_keeps_the_stored_versions) {
  begin();
  EXPECT_EQ(end("refused"),
            R"(CustomResourceDefinition: StorageMigrating=False(MigrationFailed) ["v1","v2"]
StorageVersionMigration: Running=False(MigrationCompleted) Failed=True(StorageVersionMigrationFailed)
)");
}

TEST_F(MigrationDecisions, a_definition_that_changed_meanwhile_keeps_its_stored_versions) {
  begin();
  json::set(definition, {"metadata", "generation"}, 3);
  const json::Value running = migration;
  end();
  EXPECT_EQ(stored_versions(), R"(["v1","v2"])");
  // Also when the board died between the two writes, and another one ends the migration again.
  migration = running;
  end();
  EXPECT_EQ(stored_versions(), R"(["v1","v2"])");
}

TEST_F(MigrationDecisions, a_migration_that_was_deleted_halfway_releases_the_definition) {
  begin();
  EXPECT_EQ(apply(release_definition(&definition, {})),
            R"(CustomResourceDefinition: StorageMigrating=False(MigrationFailed) ["v1","v2"]
)");
  EXPECT_EQ(apply(release_definition(&definition, {})), "");
}

/// The controller, with pages of two objects.
struct MigratorTest : ClusterTest {
  MigratorTest() {
    api.page_sizes["configmaps"] = 2;
    for (std::string_view name : {"a", "b", "c", "d", "e"}) {
      api.put("configmaps",
              parse(std::format(R"({{"metadata":{{"name":"{}","namespace":"default"}}}})", name)));
    }
    api.put("storageversionmigrations", migration_of("m", "", "configmaps"));
    api.intercept = [this](const http::RequestHead& head) {
      if (head.path.ends_with("/configmaps") && head.query.contains("limit=100") &&
          head.query.contains("continue") && std::exchange(token_expires, false))
        return 410;
      if (head.method != "PATCH" || !head.path.contains("/configmaps/")) return 0;
      patched += head.path.back();
      return on_patch ? on_patch(head.path.back()) : 0;
    };
  }
  const json::Value& migration(std::string_view name = "m") {
    return *api.find("storageversionmigrations", name);
  }
  bool reaches(std::string_view condition, std::string_view name = "m") {
    return loop.run_until(
        [&] { return kube::condition_status(migration(name), condition) == "True"; }, 120s);
  }
  /// As the API server does it with an object in an old form.
  void rewrite(char name) {
    api.modify("configmaps", std::format("default/{}", name),
               [](json::Value& object) { json::set(object, {"data", "form"}, "new"); });
  }

  std::string patched;                     // a letter for each request
  std::function<int(char name)> on_patch;  // a status code, or 0
  bool token_expires = false;
};

TEST_F(MigratorTest, patches_every_object_page_by_page_and_then_rests) {
  start();
  ASSERT_TRUE(reaches("Succeeded"));
  EXPECT_NE(json::get_string(migration(), "status", "resourceVersion"), "");
  loop.run_for(10min);
  EXPECT_EQ(patched, "abcde");
}

TEST_F(MigratorTest, leaves_out_what_others_have_written_or_deleted) {
  on_patch = [this](char name) {
    if (name != 'a') return 0;
    rewrite('a');  // a conflict
    api.remove("configmaps", "default/b");
    rewrite('d');  // before its page is listed
    return 0;
  };
  start();
  ASSERT_TRUE(reaches("Succeeded"));
  EXPECT_EQ(patched, "abce");
}

TEST_F(MigratorTest, retries_after_server_errors_and_expired_tokens) {
  std::vector<int> errors{500, 503, -1};
  on_patch = [&](char name) {
    if (name != 'c' || errors.empty()) return 0;
    token_expires = errors.size() == 1;
    const int code = errors.back();
    errors.pop_back();
    return code;
  };
  start();
  ASSERT_TRUE(reaches("Succeeded"));
  EXPECT_FALSE(token_expires);
  EXPECT_EQ(patched, "abccccde");
}

TEST_F(MigratorTest, fails_with_the_name_of_an_object_that_is_refused) {
  on_patch = [](char name) { return name == 'c' ? 403 : 0; };
  start();
  ASSERT_TRUE(reaches("Failed"));
  EXPECT_EQ(json::get_string(*kube::condition(migration(), "Failed"), "message"),
            "cannot rewrite default/c: refused by the test");
  loop.run_for(1min);
  EXPECT_EQ(patched, "abc");
}

TEST_F(MigratorTest, another_board_goes_on_where_the_first_one_stopped) {
  on_patch = [this](char name) {
    if (name == 'd' && boards.size() == 1) return 503;
    rewrite(name);
    return 0;
  };
  start("a");
  ASSERT_TRUE(loop.run_until([&] { return patched.contains('d'); }, 60s));
  boards[0]->scope.cancel();
  loop.run_for(5s);
  patched.clear();
  start("b");
  ASSERT_TRUE(reaches("Succeeded"));
  EXPECT_EQ(patched, "de");
}

TEST_F(MigratorTest, migrations_of_one_resource_run_one_after_the_other) {
  api.put("storageversionmigrations", migration_of("next", "", "configmaps"));
  on_patch = [this](char) {
    EXPECT_NE(kube::condition_status(migration("m"), "Running"),
              kube::condition_status(migration("next"), "Running"));
    return 0;
  };
  start();
  ASSERT_TRUE(reaches("Succeeded", "next"));
  EXPECT_EQ(patched, "abcdeabcde");
}

TEST_F(MigratorTest, stops_when_the_migration_is_deleted) {
  on_patch = [this](char name) {
    if (name == 'a') api.remove("storageversionmigrations", "m");
    return 0;
  };
  start();
  loop.run_for(1min);
  EXPECT_EQ(patched, "ab");
}

TEST_F(MigratorTest, fails_for_an_unknown_resource_but_waits_for_a_group_that_does_not_answer) {
  api.put("storageversionmigrations", migration_of("unknown", "example.com", "widgets"));
  api.put("storageversionmigrations", migration_of("silent", "apps", "deployments"));
  api.intercept = [](const http::RequestHead& head) {
    return head.path == "/apis/apps/v1" ? 503 : 0;
  };
  start();
  loop.run_for(50s);
  EXPECT_EQ(conditions_of(migration("unknown")), "") << "its definition may still come";
  ASSERT_TRUE(reaches("Failed", "unknown"));
  loop.run_for(1min);
  EXPECT_EQ(conditions_of(migration("silent")), "Running=True(MigrationRunning)");
  api.intercept = {};
  EXPECT_TRUE(reaches("Succeeded", "silent"));
}

}  // namespace
}  // namespace tripod::controllers
