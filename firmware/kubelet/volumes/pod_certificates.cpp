#include "firmware/kubelet/volumes/pod_certificates.h"

#include <format>

#include "platform/base/encoding/base64.h"
#include "platform/json/items.h"
#include "platform/pki/key_request.h"
#include "platform/pki/pem.h"

namespace tripod::kubelet {
namespace {

constexpr kube::Resource certificate_requests{"certificates.k8s.io", "v1", "podcertificaterequests",
                                              "PodCertificateRequest"};
/// A signer usually answers at once. If not, the next update of the volumes polls again.
constexpr int first_polls = 4;
constexpr Duration first_poll_interval = std::chrono::milliseconds(250);
constexpr std::chrono::minutes refusal_backoff{5};
constexpr Duration overdue_after = std::chrono::minutes(10);

std::string record_folder(const Commons& commons, const json::Value& pod) {
  return commons.run_folder(kube::uid_of(pod)) + "/volumes";
}
constexpr const char* record_name = "/certificates.json";  // no volume can have this name

/// The sources `podCertificate` of the mounted volumes, by their ids. They borrow from the pod.
std::map<std::string, const json::Value*> certificate_sources(const json::Value& pod) {
  std::map<std::string, const json::Value*> found;
  const std::set<std::string_view> used = used_volumes(pod);
  for (const json::Value& volume : json::items_of(pod, "spec", "volumes")) {
    if (!used.contains(json::get_string(volume, "name"))) continue;
    const auto sources = json::items_of(volume, "projected", "sources");
    for (std::size_t index = 0; index < sources.size(); ++index) {
      if (const json::Value* source = json::find(sources[index], "podCertificate"))
        found.emplace(certificate_id(volume, index), source);
    }
  }
  return found;
}

json::Value make_certificate_request(const json::Value& pod, const json::Value& source,
                                     const json::Value& account, const json::Value& node,
                                     BytesView key_request) {
  json::Object spec{{"signerName", json::get_string(source, "signerName")},
                    {"podName", kube::name_of(pod)},
                    {"podUID", kube::uid_of(pod)},
                    {"serviceAccountName", kube::name_of(account)},
                    {"serviceAccountUID", kube::uid_of(account)},
                    {"nodeName", kube::name_of(node)},
                    {"nodeUID", kube::uid_of(node)},
                    {"stubPKCS10Request", to_base64(key_request)}};
  if (const json::Value* seconds = json::find(source, "maxExpirationSeconds"))
    spec["maxExpirationSeconds"] = *seconds;
  if (const json::Value* annotations = json::find(source, "userAnnotations"))
    spec["unverifiedUserAnnotations"] = *annotations;
  json::Value request = json::Object{{"spec", std::move(spec)}};
  json::set(request, {"metadata", "generateName"}, "req-");
  json::ensure_array(request, {"metadata", "ownerReferences"})
      .push_back(json::Object{{"apiVersion", "v1"},
                              {"kind", "Pod"},
                              {"name", kube::name_of(pod)},
                              {"uid", kube::uid_of(pod)}});
  return request;
}

std::unexpected<Error> request_failure(const kube::ApiError& error) {
  return fail(ErrorCode::unavailable, "cannot request the pod's certificate: " + error.message);
}

}  // namespace

Task<Result<Certificates>> PodCertificates::update(kube::ObjectPtr pod) {
  const auto sources = certificate_sources(*pod);
  if (sources.empty()) co_return Certificates();
  if (sources.size() > count_max) {
    co_return fail(ErrorCode::too_large,
                   std::format("the pod's volumes ask for more than {} certificates", count_max));
  }
  if (saved_.is_null()) co_await load(pod);
  Result<Certificates> outcome;
  for (const auto& [id, source] : sources) {
    State& state = states_[id];
    const Result<> advanced = co_await advance(pod, source, &state);
    CO_TRY(co_await save(pod));
    if (!advanced && advanced.error() == ErrorCode::cancelled)
      co_return std::unexpected(advanced.error());
    if (!advanced && !state.issued.chain.empty())
      warn_of_failed_renewal(*pod, id, state, advanced.error());
    if (outcome && state.issued.chain.empty()) outcome = std::unexpected(advanced.error());
    if (outcome) outcome->emplace(id, state.issued);
  }
  co_return outcome;
}

/// Fails unless the state has a certificate that is not due.
Task<Result<>> PodCertificates::advance(kube::ObjectPtr pod, const json::Value* source,
                                        State* state) {
  os::Clock& clock = commons_.world.clock;
  if (!state->request.empty()) CO_TRY(co_await take_answer(pod, state));
  const auto is_current = [&] {
    return !state->issued.chain.empty() && clock.wall_now() < state->refresh_at;
  };
  if (!is_current() && state->request.empty() && clock.wall_now() >= state->retry_at) {
    CO_TRY(co_await ask(pod, source, state));
    for (int poll = 0; poll < first_polls && !state->request.empty(); ++poll) {
      CO_TRY(co_await async::sleep_for(clock, first_poll_interval));
      CO_TRY(co_await take_answer(pod, state));
    }
  }
  if (is_current()) co_return Result<>{};
  if (state->request.empty() && !state->refusal.empty())
    co_return fail(ErrorCode::denied, state->refusal);
  co_return fail(ErrorCode::unavailable,
                 std::format("the signer {} has not answered the PodCertificateRequest {}",
                             json::get_string(*source, "signerName"), state->request));
}

Task<Result<>> PodCertificates::ask(kube::ObjectPtr pod, const json::Value* source, State* state) {
  const std::string name_space(kube::namespace_of(*pod));
  const auto account =
      co_await commons_.api.get(kube::resources::service_accounts, name_space,
                                std::string(json::get_string(*pod, "spec", "serviceAccountName")));
  if (!account) co_return request_failure(account.error());
  const auto node =
      co_await commons_.api.get(kube::resources::nodes, {}, commons_.options.node_name);
  if (!node) co_return request_failure(node.error());
  if (state->next_key.empty()) {
    // An RSA key takes seconds, and the other lanes must answer sooner.
    pki::KeyRequest made = CO_TRY(co_await async::run_on(commons_.images.lane(), [&] {
      return pki::make_key_request(json::get_string(*source, "keyType"), commons_.world.entropy);
    }));
    state->next_key = std::move(made.key_pem);
    state->key_request = std::move(made.request);
  }
  const auto created = co_await commons_.api.create(
      certificate_requests, name_space,
      make_certificate_request(*pod, *source, *account, *node, state->key_request));
  if (!created) co_return request_failure(created.error());
  state->request = kube::name_of(*created);
  state->refusal.clear();
  co_return Result<>{};
}

/// Closes the open request if it was answered or deleted.
Task<Result<>> PodCertificates::take_answer(kube::ObjectPtr pod, State* state) {
  const auto request = co_await commons_.api.get(
      certificate_requests, std::string(kube::namespace_of(*pod)), state->request);
  // The node authorizer refuses to read an object that no longer names this node.
  if (!request && !request.error().is_not_found() && request.error().code != 403)
    co_return request_failure(request.error());
  const auto conditions =
      request ? json::items_of(*request, "status", "conditions") : std::span<const json::Value>();
  if (request && conditions.empty()) co_return Result<>{};
  const std::string name = std::exchange(state->request, {});
  if (!request) co_return Result<>{};
  if (const std::string_view type = json::get_string(conditions[0], "type"); type != "Issued") {
    state->refusal = std::format("PodCertificateRequest {} has the condition {}: {}: {:.1024}",
                                 name, type, json::get_string(conditions[0], "reason"),
                                 json::get_string(conditions[0], "message"));
    state->retry_at = commons_.world.clock.wall_now() + refusal_backoff;
    commons_.note(*pod, kube::EventType::warning, type, state->refusal);
    co_return Result<>{};
  }
  State renewed{
      .issued = {.key = std::move(state->next_key)},
      .refresh_at = kube::time_at(*request, {"status", "beginRefreshAt"}).value_or(WallTime()),
      .not_after = kube::time_at(*request, {"status", "notAfter"}).value_or(WallTime())};
  for (const pki::PemBlock& block :
       pki::read_pem(json::get_string(*request, "status", "certificateChain")))
    renewed.issued.chain += pki::write_pem(block.label, block.der);
  *state = std::move(renewed);
  co_return Result<>{};
}

void PodCertificates::warn_of_failed_renewal(const json::Value& pod, const std::string& id,
                                             const State& state, const Error& why) {
  const WallTime now = commons_.world.clock.wall_now();
  const bool has_expired = now >= state.not_after;
  if (!has_expired && now < state.refresh_at + overdue_after) return;
  commons_.note(pod, kube::EventType::warning,
                has_expired ? "CertificateExpired" : "CertificateOverdueForRefresh",
                std::format("The certificate in volume \"{}\" {} at {}, and is not renewed: {}",
                            id.substr(0, id.find('/')), has_expired ? "expired" : "expires",
                            to_rfc3339(state.not_after), why.message));
}

Task<void> PodCertificates::load(kube::ObjectPtr pod) {
  const std::string file = record_folder(commons_, *pod) + record_name;
  saved_ = co_await commons_.on_lane([&] { return commons_.read_record(file); });
  if (!saved_.is_object()) saved_ = json::Object();
  for (const auto& [id, entry] : saved_.get_object()) {
    const auto text = [&entry](std::string_view key) {
      return std::string(json::get_string(entry, key));
    };
    const auto time = [&entry](std::string_view key) {
      return kube::time_at(entry, {key}).value_or(WallTime());
    };
    states_[std::string(id)] = {.issued = {text("key"), text("chain")},
                                .refresh_at = time("beginRefreshAt"),
                                .not_after = time("notAfter"),
                                .next_key = text("nextKey"),
                                .key_request = from_base64(text("keyRequest")).value_or(Bytes()),
                                .request = text("request")};
  }
}

Task<Result<>> PodCertificates::save(kube::ObjectPtr pod) {
  json::Object record;
  for (const auto& [id, state] : states_) {
    record[id] = json::Object{{"key", state.issued.key},
                              {"chain", state.issued.chain},
                              {"beginRefreshAt", to_rfc3339(state.refresh_at)},
                              {"notAfter", to_rfc3339(state.not_after)},
                              {"nextKey", state.next_key},
                              {"keyRequest", to_base64(state.key_request)},
                              {"request", state.request}};
  }
  if (saved_ == record) co_return Result<>{};
  const std::string folder = record_folder(commons_, *pod);
  CO_TRY(co_await commons_.on_lane([&] { return commons_.ground.make_folder(folder, 0755, {}); }));
  CO_TRY(co_await commons_.write_record(folder + record_name, record));
  saved_ = std::move(record);
  co_return Result<>{};
}

}  // namespace tripod::kubelet
