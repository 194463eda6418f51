#include "firmware/kube/client/config/kubeconfig.h"

#include <format>
#include <optional>
#include <tuple>
#include <vector>

#include "platform/base/encoding/base64.h"
#include "platform/base/text.h"
#include "platform/os/text_file.h"
#include "platform/yaml/yaml.h"

namespace tripod::kube {
namespace {

constexpr std::size_t pem_bytes_max = 256 * 1024;

struct File {
  std::string path;
  json::Value root;
};

/// A context, a cluster or a user, and the file that defines it.
struct Definition {
  const File* file = nullptr;
  json::Value fields;

  std::string text(std::string_view key) const {
    return std::string(json::get_string(fields, key));
  }

  std::string path(std::string_view key) const {
    const std::string named = text(key);
    if (named.empty() || named.starts_with('/')) return named;
    return file->path.substr(0, file->path.rfind('/') + 1) + named;
  }

  Result<std::string> data(std::string_view key) const {
    auto decoded = from_base64(text(key));
    if (!decoded) return fail(ErrorCode::invalid, std::format("{}: not base64", key));
    return decode_by_byte_order_mark(*decoded);
  }
};

Result<json::Value> parse_document(std::string_view text) {
  // YAML has no escaped surrogate pairs, which JSON writers use.
  if (auto document = json::parse(text); document && document->is_object()) return document;
  // Names and tokens may look like numbers or booleans.
  json::Value root =
      TRY(yaml::parse(text, {.bytes_max = kubeconfig_bytes_max}, yaml::Scalars::text)).value;
  if (!root.is_object() && !root.is_null()) {
    return fail(ErrorCode::invalid, "expected a kubeconfig, with clusters, users and contexts");
  }
  return root;
}

/// `kind` is "context", "cluster" or "user".
Result<Definition> find_definition(std::span<const File> files, std::string_view kind,
                                   std::string_view name) {
  std::vector<std::string_view> names;
  for (const File& file : files) {
    const json::Array* items = json::get_array(file.root, std::format("{}s", kind));
    if (items == nullptr) continue;
    for (const json::Value& item : *items) {
      names.push_back(json::get_string(item, "name"));
      if (names.back() != name) continue;
      const json::Value* fields = json::find(item, kind);
      return Definition{&file, fields != nullptr ? *fields : json::Value()};
    }
  }
  const std::string problem = kind == "context" && name.empty()
                                  ? "current-context is not set"
                                  : std::format("{} \"{}\" does not exist", kind, name);
  return fail(ErrorCode::invalid,
              names.empty() ? std::format("{}; there are no {}s", problem, kind)
                            : std::format("{}; the {}s are {}", problem, kind, join(names, ", ")));
}

Result<> read_server(Kubeconfig& config) {
  constexpr std::string_view scheme = "https://";
  if (!config.server.empty() && !config.server.contains("://")) config.server.insert(0, scheme);
  std::string_view rest = config.server;
  if (!rest.starts_with(scheme)) {
    return fail(ErrorCode::invalid,
                std::format("server {}: expected https://host:port", config.server));
  }
  rest.remove_prefix(scheme.size());
  rest = rest.substr(0, rest.find('/'));
  std::size_t colon = rest.rfind(':');
  if (colon != std::string_view::npos && rest.find(']', colon) == std::string_view::npos) {
    config.port = to_number<std::uint16_t>(rest.substr(colon + 1)).value_or(0);
    if (config.port == 0) {
      return fail(ErrorCode::invalid, std::format("server {}: bad port", config.server));
    }
    rest = rest.substr(0, colon);
  }
  if (rest.starts_with('[') && rest.ends_with(']')) rest = rest.substr(1, rest.size() - 2);
  if (rest.empty())
    return fail(ErrorCode::invalid, std::format("server {}: no host", config.server));
  config.host = rest;
  return {};
}

Result<> read_cluster(const Definition& cluster, Kubeconfig& config) {
  config.server = cluster.text("server");
  config.server_file = cluster.file->path;
  config.tls_server_name = cluster.text("tls-server-name");
  const auto insecure = yaml::parse(cluster.text("insecure-skip-tls-verify"));
  config.insecure_skip_tls_verify = json::get_bool(cluster.fields, "insecure-skip-tls-verify") ||
                                    (insecure && insecure->value == json::Value(true));
  config.certificate_authority = cluster.path("certificate-authority");
  config.certificate_authority_data = TRY(cluster.data("certificate-authority-data"));
  return read_server(config);
}

Result<> read_user(const Definition& user, Kubeconfig& config) {
  config.client_certificate = user.path("client-certificate");
  config.client_certificate_data = TRY(user.data("client-certificate-data"));
  config.client_key = user.path("client-key");
  config.client_key_data = TRY(user.data("client-key-data"));
  config.token = trim(user.text("token"));
  config.token_file = user.path("tokenFile");
  // To ignore it would act with more rights than the file asks for.
  if (!user.text("as").empty()) {
    return fail(ErrorCode::unsupported, "impersonation (as) is not supported");
  }
  if (!config.client_certificate.empty() || !config.client_certificate_data.empty() ||
      !config.token.empty() || !config.token_file.empty()) {
    return {};
  }
  for (const std::string_view method : {"exec", "auth-provider", "username"}) {
    const json::Value* given = json::find(user.fields, method);
    if (given == nullptr || given->is_null()) continue;
    return fail(
        ErrorCode::unsupported,
        std::format("{} is not supported; expected a client certificate or a token", method));
  }
  return {};
}

Result<Kubeconfig> select_context(std::span<const File> files, std::string_view name) {
  for (const File& file : files) {
    if (name.empty()) name = json::get_string(file.root, "current-context");
  }
  const Definition context = TRY(find_definition(files, "context", name));
  Kubeconfig config;
  const std::string cluster_name = context.text("cluster");
  const Definition cluster = TRY(find_definition(files, "cluster", cluster_name));
  if (auto read = read_cluster(cluster, config); !read) {
    return wrap(std::format("cluster \"{}\"", cluster_name), read.error());
  }
  const std::string user_name = context.text("user");
  const auto user = find_definition(files, "user", user_name);
  if (!user && user_name.empty()) return config;  // anonymous
  if (!user) return std::unexpected(user.error());
  if (auto read = read_user(*user, config); !read) {
    return wrap(std::format("user \"{}\"", user_name), read.error());
  }
  return config;
}

Result<Kubeconfig> read_named_files(os::Storage& storage, Kubeconfig config) {
  const std::tuple<std::string_view, const std::string&, std::string&> pairs[] = {
      {"certificate-authority", config.certificate_authority, config.certificate_authority_data},
      {"client-certificate", config.client_certificate, config.client_certificate_data},
      {"client-key", config.client_key, config.client_key_data}};
  for (const auto& [name, path, data] : pairs) {
    if (!data.empty() || path.empty()) continue;
    auto read = os::read_text_file(storage, path, pem_bytes_max);
    if (!read) return wrap(name, read.error());
    data = std::move(*read);
  }
  if (!config.token_file.empty()) {
    const auto read = os::read_text_file(storage, config.token_file, pem_bytes_max);
    if (read) config.token = trim(*read);
    if (!read && config.token.empty()) return wrap("tokenFile", read.error());
  }
  return config;
}

}  // namespace

Result<Kubeconfig> Kubeconfig::parse(std::string_view text) {
  const File files[] = {{.path = {}, .root = TRY(parse_document(text))}};
  return select_context(files, {});
}

Result<Kubeconfig> Kubeconfig::load(os::Storage& storage, std::span<const std::string> files,
                                    std::string_view context) {
  std::vector<File> found;
  std::vector<std::string_view> paths;
  std::optional<Error> first_missing;
  for (const std::string& path : files) {
    const auto text = storage.read_file(path, kubeconfig_bytes_max);
    if (!text && text.error() != ErrorCode::not_found) return std::unexpected(text.error());
    if (!text) {
      if (!first_missing) first_missing = text.error();
      continue;
    }
    auto root = parse_document(*text);
    if (!root) return wrap(path, root.error());
    found.push_back({path, std::move(*root)});
    paths.push_back(path);
  }
  if (found.empty()) {
    return std::unexpected(first_missing.value_or(Error{ErrorCode::not_found, "no file is named"}));
  }
  auto config = select_context(found, context).and_then([&](Kubeconfig selected) {
    return read_named_files(storage, std::move(selected));
  });
  if (config) return config;
  // Never `not_found`: that says that there is no kubeconfig.
  return fail(
      config.error() == ErrorCode::unsupported ? ErrorCode::unsupported : ErrorCode::invalid,
      std::format("{}: {}", join(paths, ":"), config.error().message));
}

}  // namespace tripod::kube
