// The files that people write: tripod.ini, the files that it names, kubeconfigs.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "firmware/kube/client/config/kubeconfig.h"
#include "firmware/node/check_files.h"
#include "firmware/node/config/board_settings.h"
#include "firmware/node/config/stored_data.h"
#include "firmware/node/settings.h"
#include "firmware/operations/provisioning/init.h"
#include "platform/linux/machine.h"

namespace tripod::operations {
namespace {

using testing::HasSubstr;

std::string utf16(std::string_view ascii) {
  std::string out = "\xFF\xFE";
  for (const char c : ascii) out += {c, '\0'};
  return out;
}

template <typename T>
std::string error_of(const Result<T>& result) {
  return result ? "" : result.error().message;
}

class Files : public testing::Test {
 protected:
  void SetUp() override { ASSERT_NE(mkdtemp(directory_.data()), nullptr); }
  void TearDown() override {
    std::error_code ignored;
    std::filesystem::remove_all(directory_, ignored);
  }

  os::World world() { return machine_->world(); }
  std::string path(std::string_view name) const { return std::format("{}/{}", directory_, name); }
  std::string read(std::string_view name) {
    return world().storage.read_file(path(name), 1 << 20).value_or("");
  }
  std::string write(std::string_view name, std::string_view text) {
    const std::string file = path(name);
    EXPECT_TRUE(world().storage.make_directories(file.substr(0, file.rfind('/')), 0700));
    EXPECT_TRUE(world().storage.replace_file(file, text, 0600));
    return file;
  }

  /// A board that is an etcd member, with more lines.
  Result<node::ConfigFile> member_with(std::string_view lines) {
    const std::string text =
        "[etcd]\nname = a\nadvertise-client-urls = http://127.0.0.1:2379\n"
        "initial-advertise-peer-urls = http://127.0.0.1:2380\n"
        "initial-cluster = a=http://127.0.0.1:2380\n[node]\nname = a\nroles = etcd\n";
    return node::read_config_file(world().storage, write("t.ini", text + std::string(lines)), {});
  }

  /// The board that `tripod init` makes, with its data directory in board-1/.
  void make_board() {
    const protocol::InitCluster request{
        .dir = directory_, .addresses = {"192.168.1.11/24"}, .encrypt_secrets = true, .pods = true};
    ASSERT_EQ(error_of(init_cluster(world(), request)), "");
    std::string text = read("board-1/tripod.ini");
    constexpr std::string_view data = "/var/lib/tripod";
    for (std::size_t at = 0; (at = text.find(data, at)) != std::string::npos; at += data.size()) {
      text.replace(at, data.size(), path("board-1"));
    }
    write("board-1/tripod.ini", text);
  }
  Result<node::Config> board(std::vector<std::string> arguments) {
    arguments.insert(arguments.begin(), "--network.cni-conf-dir=" + path("no-cni"));
    return TRY(node::read_config_file(world().storage, path("board-1/tripod.ini"), arguments))
        .config;
  }

  Result<kube::Kubeconfig> kubeconfig(const std::vector<std::string>& files,
                                      std::string_view context = {}) {
    return kube::Kubeconfig::load(world().storage, files, context);
  }

 private:
  std::string directory_ = "/tmp/tripod-files-XXXXXX";
  std::unique_ptr<linux_os::Machine> machine_ = linux_os::Machine::create(LogLevel::error);
};

// --- tripod.ini ---

TEST_F(Files, a_comment_or_quotes_do_not_move_the_data_directory) {
  write("data/etcd/raft.db", "x");
  const std::string data = path("data");
  for (const std::string& written : {data + " # SSD", data + " ; SSD", '"' + data + '"'}) {
    const auto file = member_with("data-dir = " + written);
    ASSERT_EQ(error_of(file), "");
    EXPECT_EQ(file->config.etcd.options.data_dir, data + "/etcd") << written;
    EXPECT_TRUE(file->warnings.empty());
  }
}

TEST_F(Files, data_that_an_earlier_release_stored_under_the_comment_stays_in_use) {
  write("data # SSD/etcd/raft.db", "x");
  write("data/pki/ca.crt", "x");
  const std::string line = "data-dir = " + path("data # SSD");
  const auto file = member_with(line);
  ASSERT_EQ(error_of(file), "");
  EXPECT_EQ(file->config.etcd.options.data_dir, path("data # SSD/etcd"));
  EXPECT_THAT(file->warnings, testing::ElementsAre(HasSubstr("t.ini:9: [node] data-dir")));

  write("data/etcd/raft.db", "x");
  EXPECT_THAT(error_of(member_with(line)), HasSubstr("data is stored there, and also under"));
  const auto decided = member_with("data-dir = \"" + path("data # SSD") + '"');
  ASSERT_EQ(error_of(decided), "");
  EXPECT_EQ(decided->config.data_dir, path("data # SSD"));
}

TEST_F(Files, what_may_be_a_comment_in_a_data_directory_is_refused) {
  write("data/etcd/raft.db", "x");
  for (const char* rest : {"#SSD", "; SSD", "\"", " // SSD", ","}) {
    EXPECT_THAT(error_of(member_with("data-dir = " + path("data") + rest)),
                HasSubstr("but there is data under"))
        << rest;
  }
  EXPECT_THAT(error_of(member_with("data-dir = " + path("new# SSD"))), HasSubstr("cannot tell"));
  EXPECT_EQ(error_of(member_with("data-dir = " + path("disk#1"))), "");
  write("data#2/etcd/raft.db", "x");
  EXPECT_EQ(error_of(member_with("data-dir = " + path("data#2"))), "");
}

TEST_F(Files, dhcp_is_read_in_any_case) {
  const auto file = member_with("[board]\naddress = DHCP # for now\n");
  ASSERT_EQ(error_of(file), "");
  EXPECT_TRUE(node::read_board_settings(file->config)->network.has_dhcp());
}

// --- the files that it names ---

TEST_F(Files, certificates_keys_and_tokens_may_have_a_byte_order_mark) {
  make_board();
  const std::string authority = read("pki/ca.crt");
  for (const char* name :
       {"ca.crt", "ca.key", "board-1/apiserver.key", "board-1/board.crt", "encryption.yaml"}) {
    const std::string file = std::format("board-1/pki/{}", name);
    write(file, utf16(read(file)));
  }
  const auto config = board(
      {"--apiserver.token-auth-file=" + write("tokens.csv", "\xEF\xBB\xBFsecret,ann,1\r\n,,\r\n"),
       "--apiserver.oidc-ca-file=" + path("board-1/pki/ca.crt")});
  ASSERT_EQ(error_of(config), "");
  EXPECT_EQ(error_of(node::check_files(*config, world())), "");
  const auto options = node::apiserver_options(*config, world(), {});
  ASSERT_EQ(error_of(options), "");
  EXPECT_EQ(options->token_auth_csv, "secret,ann,1\r\n,,\r\n");
  EXPECT_EQ(options->oidc.authority_pem, authority);
}

/// Goes by the table of settings, so a new path fails here until it is checked or listed.
TEST_F(Files, check_config_reads_every_file_that_a_setting_names) {
  constexpr std::string_view written_or_optional[] = {"data-dir", "snapshot-dir", "audit-log-path",
                                                      "pod-logs-dir", "resolv-conf"};
  // Every path is wrong at once, on a board with all roles and on three that use other boards.
  std::string problems;
  for (const std::string_view roles :
       {"etcd, apiserver, scheduler, balancer, kubelet", "apiserver", "kubelet", "etcd"}) {
    const bool member = roles.contains("etcd");
    std::string text = std::format("[node]\nname = a\nroles = {}\n", roles);
    if (member) {
      text +=
          "[etcd]\nname = a\nlisten-client-urls = https://127.0.0.1:1\n"
          "advertise-client-urls = https://127.0.0.1:1\nlisten-peer-urls = https://127.0.0.1:2\n"
          "initial-advertise-peer-urls = https://127.0.0.1:2\n"
          "initial-cluster = a=https://127.0.0.1:2\n[alerts]\nwebhook = https://127.0.0.1:3/\n";
    }
    if (roles.contains("apiserver")) {
      text += "[apiserver]\nauthorization-mode = Webhook\netcd-servers = https://127.0.0.1:1\n";
    } else if (roles == "kubelet") {
      text += "[kubelet]\nnode-ip = 127.0.0.1\n";
    }
    for (const ini::Setting& setting : node::config_keys()) {
      const bool has_section =
          roles.contains(setting.section) ||
          std::string_view("node scheduler network alerts registries backup outgoing update")
              .contains(setting.section);
      if (setting.kind != ini::Kind::path || !has_section ||
          std::ranges::contains(written_or_optional, setting.key) ||
          (setting.section == "node" && roles != "etcd" &&
           (setting.key.starts_with("tls-") || setting.key == "ca-file")) ||
          (setting.key == "etcd-ca-file" && roles != "apiserver") ||
          (setting.key == "kubeconfig" && member) || setting.key.starts_with("worker-")) {
        continue;
      }
      const bool directory = setting.key == "pod-manifest-path" || setting.key == "cni-conf-dir";
      text += std::format("[{}]\n{} = {}\n", setting.section, setting.key,
                          path(directory ? "garbage" : "missing"));
    }
    write("garbage/garbage.conf", "garbage\n");
    const auto config = node::load_config(text, "t.ini", {});
    ASSERT_EQ(error_of(config), "");
    problems += error_of(node::check_files(*config, world())) + "\n";
  }
  const auto worker = node::load_config(
      std::format("[node]\nname = a\nroles = kubelet\n[kubelet]\nnode-ip = 127.0.0.1\n"
                  "api-server = https://127.0.0.1:1\nworker-ca-file = {0}\n"
                  "worker-cert-file = {0}\nworker-key-file = {0}\n",
                  path("missing")),
      "t.ini", {});
  ASSERT_EQ(error_of(worker), "");
  problems += error_of(node::check_files(*worker, world()));
  for (const ini::Setting& setting : node::config_keys()) {
    if (setting.kind != ini::Kind::path) continue;
    EXPECT_EQ(problems.contains(std::format("[{}] {} = ", setting.section, setting.key)),
              !std::ranges::contains(written_or_optional, setting.key))
        << setting.key;
  }
}

TEST_F(Files, check_config_reads_what_is_in_the_files_of_the_api_server) {
  make_board();
  const std::string garbage = write("garbage", "garbage\n");
  for (const auto& keys :
       {std::vector{"encryption-provider-config", "audit-policy-file",
                    "admission-control-config-file", "authentication-token-webhook-config-file"},
        std::vector{"token-auth-file", "service-account-signing-key-file",
                    "service-account-key-file", "oidc-ca-file"}}) {
    std::vector<std::string> arguments;
    arguments.reserve(keys.size());
    for (const char* key : keys)
      arguments.push_back(std::format("--apiserver.{}={}", key, garbage));
    const auto config = board(arguments);
    ASSERT_EQ(error_of(config), "");
    const std::string problems = error_of(node::check_files(*config, world()));
    for (const char* key : keys) EXPECT_THAT(problems, HasSubstr(std::format("] {} = ", key)));
  }
}

// --- kubeconfigs ---

constexpr std::string_view home_kubeconfig = R"(current-context: "home"  # the one
clusters:
- name: home
  cluster: {server: "https://127.0.0.11:6443", certificate-authority: pki/ca.crt}
contexts:
- {name: home, context: {cluster: home, user: admin}}
users:
- name: admin
  user:
    client-certificate-data: >-
      Q0VSVA==
    client-key-data: S0VZ
)";

constexpr std::string_view work_kubeconfig = R"({
	"current-context": "",
	"clusters": [{"name": "home", "cluster": {"server": "https://other", "tls-server-name": "x",
		"insecure-skip-tls-verify": true}}],
	"contexts": [{"name": "cloud", "context": {"cluster": "home", "user": "cloud"}},
		{"name": "robot", "context": {"cluster": "home", "user": "robot"}},
		{"name": "guest", "context": {"cluster": "home", "user": "guest"}}],
	"users": [{"name": "cloud", "user": {"exec": {"command": "\ud83d\udd11"}}},
		{"name": "robot", "user": {"tokenFile": "token"}},
		{"name": "guest", "user": {"token": "t", "as": "guest"}}]})";

TEST_F(Files, a_kubeconfig_is_any_yaml_in_utf8_or_utf16) {
  write("pki/ca.crt", "CA");
  for (const std::string& text : {std::string(home_kubeconfig), utf16(home_kubeconfig),
                                  "\xEF\xBB\xBF" + std::string(home_kubeconfig)}) {
    const auto config = kubeconfig({write("config", text)});
    ASSERT_EQ(error_of(config), "");
    EXPECT_EQ(config->host, "127.0.0.11");
    EXPECT_EQ(config->port, 6443);
    EXPECT_EQ(config->certificate_authority_data, "CA");
    EXPECT_EQ(config->client_certificate_data, "CERT");
    EXPECT_EQ(config->client_key_data, "KEY");
  }
}

TEST_F(Files, the_first_kubeconfig_that_defines_a_name_wins) {
  write("home/pki/ca.crt", "CA");
  write("work/token", "secret\n");
  const std::string home = write("home/config", home_kubeconfig);
  const std::string work = write("work/config", work_kubeconfig);

  const auto robot = kubeconfig({path("missing"), write("empty", ""), home, work}, "robot");
  ASSERT_EQ(error_of(robot), "");
  EXPECT_EQ(robot->server_file, home);
  EXPECT_EQ(robot->tls_server_name, "");
  EXPECT_EQ(robot->certificate_authority_data, "CA");
  EXPECT_EQ(robot->token, "secret");

  const auto current = kubeconfig({work, home});
  ASSERT_EQ(error_of(current), "");
  EXPECT_EQ(current->server, "https://other");
  EXPECT_TRUE(current->insecure_skip_tls_verify);
  EXPECT_EQ(current->client_key_data, "KEY");
}

TEST_F(Files, a_kubeconfig_that_cannot_be_used_says_why) {
  const std::string work = write("work", work_kubeconfig);
  EXPECT_THAT(error_of(kubeconfig({work}, "cloud")),
              HasSubstr("user \"cloud\": exec is not supported"));
  EXPECT_THAT(error_of(kubeconfig({work}, "guest")), HasSubstr("impersonation"));
  EXPECT_THAT(error_of(kubeconfig({work}, "robot")), HasSubstr("tokenFile"));
  EXPECT_THAT(error_of(kubeconfig({work})), HasSubstr("current-context is not set"));
  EXPECT_THAT(error_of(kubeconfig({work}, "x")), HasSubstr("contexts are cloud, robot, guest"));
  EXPECT_THAT(error_of(kubeconfig({work, write("bad", "a: 1\n   b: 2\n")})),
              HasSubstr("bad: yaml: line 2"));
  EXPECT_THAT(error_of(kubeconfig({write("words", "just words\n")})),
              HasSubstr("expected a kubeconfig"));
}

TEST(Kubeconfig, names_and_tokens_that_look_like_numbers_stay_as_written) {
  const auto config = kube::Kubeconfig::parse(
      "current-context: no\ncontexts: [{name: no, context: {cluster: 1.10, user: 7}}]\n"
      "clusters: [{name: 1.1}, {name: 1.10, cluster: {server: 'a:1'}}]\n"
      "users: [{name: 7, user: {token: 0123}}]\n");
  ASSERT_EQ(error_of(config), "");
  EXPECT_EQ(config->server, "https://a:1");
  EXPECT_EQ(config->token, "0123");
}

}  // namespace
}  // namespace tripod::operations
