#include "firmware/apiserver/audit/witness.h"

#include <algorithm>
#include <format>

#include "firmware/apiserver/answer/encoding.h"
#include "firmware/apiserver/registry/lifecycle.h"
#include "firmware/kube/object.h"
#include "platform/base/text.h"

namespace tripod::apiserver::audit {

namespace {

constexpr std::size_t object_bytes_max = 50 * 1024;  // of each; longer ones are left out
constexpr std::size_t user_agent_bytes_max = 1024;
constexpr std::size_t annotations_bytes_max = 16 * 1024;

void append_text(std::string& out, std::string_view name, std::string_view value) {
  out += std::format("\"{}\":", name);
  json::serialize_string_to(out, value);
  out += ',';
}

void append_json(std::string& out, std::string_view name, std::string_view value) {
  if (!value.empty()) out += std::format("\"{}\":{},", name, value);
}

void end_object(std::string& out) {
  if (out.back() == ',') out.pop_back();
  out += '}';
}

/// Where it came from, as far as proxies tell.
std::string sources_of(const http::Exchange& exchange) {
  const http::Headers& headers = exchange.request().headers;
  std::vector<std::string_view> sources;
  for (const std::string_view each : split(headers.get("x-forwarded-for"), ',')) {
    if (!trim(each).empty()) sources.push_back(trim(each));
  }
  for (const std::string_view each :
       {headers.get("x-real-ip"), std::string_view(exchange.peer().address.ip)}) {
    if (!each.empty() && !std::ranges::contains(sources, each)) sources.push_back(each);
  }
  if (sources.empty()) return {};
  std::string out;
  for (const std::string_view each : sources) {
    out += out.empty() ? '[' : ',';
    json::serialize_string_to(out, each);
  }
  return out + ']';
}

std::string bare_status(int code) {
  return std::format(R"({{"metadata":{{}},"code":{}}})", code);
}

/// All of it as JSON, unless it is too long.
std::optional<Bytes> text_of(const Reply& reply) {
  std::size_t bytes = reply.body.size();
  for (const ObjectRef& item : reply.items) {
    bytes += item->json.size();
    if (bytes > object_bytes_max) return std::nullopt;
  }
  if (bytes > object_bytes_max) return std::nullopt;
  Bytes text = reply.body;
  for (const ObjectRef& item : reply.items) {
    if (&item != &reply.items.front()) text += ',';
    text += reply.item_form ? json::serialize(reply.item_form(*item)) : Bytes(*item->json.read());
  }
  return text + reply.tail;
}

void forget_managed_fields(json::Value& object) {
  json::erase(object, {"metadata", "managedFields"});
  for (const std::string_view list : {"items", "rows"}) {
    json::Value* items = json::find(object, list);
    if (items == nullptr || !items->is_array()) continue;
    for (json::Value& item : items->get_array()) {
      json::erase(item, {"metadata", "managedFields"});
      json::erase(item, {"object", "metadata", "managedFields"});
    }
  }
}

}  // namespace

Witness::Witness(std::unique_ptr<http::Exchange> exchange, const RequestInfo& info,
                 const Caller& caller, bool lasting, Ruling ruling, Log& log, os::Clock& clock)
    : exchange_(std::move(exchange)),
      info_(info),
      lasting_(lasting),
      ruling_(ruling),
      log_(log),
      clock_(clock),
      received_at_(clock.wall_now()),
      audit_id_(caller.audit_id),
      user_(json::serialize(caller.to_json())),
      target_{.name_space = info.name_space, .name = info.name, .uid = {}} {
  tell(Stage::request_received);
}

Witness::~Witness() {
  if (response_status_.empty()) {
    response_status_ =
        R"({"metadata":{},"status":"Success","message":"Connection closed early","code":200})";
  }
  tell(Stage::response_complete);
}

void Witness::acts_as(const Caller& caller, std::string_view constraint) {
  impersonated_ = json::serialize(caller.to_json());
  if (constraint.empty()) return;
  authentication_metadata_ = json::serialize(json::Object{{"impersonationConstraint", constraint}});
}

void Witness::judged(bool allowed, std::string_view reason) {
  annotations_ =
      std::format(R"({{"authorization.k8s.io/decision":"{}",)", allowed ? "allow" : "forbid");
  append_text(annotations_, "authorization.k8s.io/reason", reason);
  end_object(annotations_);
}

void Witness::note(const std::map<std::string, std::string>& annotations) {
  if (annotations.empty() || annotations_.empty()) return;
  annotations_.back() = ',';
  for (const auto& [key, value] : annotations) {
    if (annotations_.size() + key.size() + value.size() <= annotations_bytes_max)
      append_text(annotations_, key, value);
  }
  end_object(annotations_);
}

Task<Result<std::optional<Bytes>>> Witness::read() {
  auto piece = co_await exchange_->read();
  if (piece && *piece && wants_objects() && !lasting_ && !truncated_) {
    request_object_ += **piece;
    truncated_ = request_object_.size() > object_bytes_max;
    if (truncated_) request_object_ = Bytes();
  }
  co_return piece;
}

void Witness::respond(http::ResponseHead head) {
  if (response_status_.empty()) response_status_ = bare_status(head.status);
  if (lasting_ && !std::exchange(started_, true)) tell(Stage::response_started);
  exchange_->respond(std::move(head));
}

std::string Witness::object_text(Bytes text) const {
  while (text.ends_with('\n')) text.pop_back();
  const bool forgets = ruling_.omits_managed_fields && text.contains("managedFields");
  if (!forgets && !text.contains('\n')) return text;
  auto object = json::parse(text);
  if (!object) return {};
  if (forgets) forget_managed_fields(*object);
  return json::serialize(*object);
}

void Witness::answers(const Reply& reply) {
  const bool fails = reply.status >= 400;
  const bool names =
      target_.name.empty() && reply.status == 201;  // who creates names it in the body
  if (fails || names) {
    auto document = json::parse(reply.body);
    if (document && fails) {
      json::erase(*document, {"kind"});
      json::erase(*document, {"apiVersion"});
      response_status_ = json::serialize(*document);
    } else if (document) {
      target_ = {.name_space = std::string(kube::namespace_of(*document)),
                 .name = std::string(kube::name_of(*document)),
                 .uid = std::string(kube::uid_of(*document))};
    }
  }
  if (response_status_.empty()) response_status_ = bare_status(reply.status);
  if (!wants_objects()) return;
  auto body = body_as_json(exchange_->request().headers.get("content-type"),
                           std::exchange(request_object_, {}));
  if (body && json::parse(body->text)) request_object_ = object_text(std::move(body->text));
  if (ruling_.level < Level::request_response || !reply.content_type.contains("json")) return;
  auto text = text_of(reply);
  truncated_ = truncated_ || !text;
  if (text) response_object_ = object_text(std::move(*text));
}

void Witness::append_head(std::string& out, Level level, Stage stage) const {
  const http::RequestHead& head = exchange_->request();
  out += std::format(R"({{"kind":"Event","apiVersion":"audit.k8s.io/v1","level":"{}",)",
                     name_of(level));
  append_text(out, "auditID", audit_id_);
  append_text(out, "stage", name_of(stage));
  append_text(out, "requestURI",
              head.query.empty() ? head.path : std::format("{}?{}", head.path, head.query));
  append_text(out, "verb", info_.verb);
  append_json(out, "user", user_);
  append_json(out, "impersonatedUser", impersonated_);
  append_json(out, "authenticationMetadata", authentication_metadata_);
  append_json(out, "sourceIPs", sources_of(*exchange_));
  const std::string_view agent = head.headers.get("user-agent");
  if (agent.size() > user_agent_bytes_max) {
    append_text(out, "userAgent",
                std::format("{}...TRUNCATED", agent.substr(0, user_agent_bytes_max)));
  } else if (!agent.empty()) {
    append_text(out, "userAgent", agent);
  }
}

void Witness::append_target(std::string& out) const {
  if (!info_.is_resource) return;
  out += R"("objectRef":{)";
  const std::pair<std::string_view, std::string_view> parts[] = {
      {"resource", info_.resource},
      {"namespace", target_.name_space},
      {"name", target_.name},
      {"uid", target_.uid},
      {"apiGroup", info_.group},
      {"apiVersion", info_.version},
      {"subresource", info_.subresource}};
  for (const auto& [name, value] : parts) {
    if (!value.empty()) append_text(out, name, value);
  }
  end_object(out);
  out += ',';
}

void Witness::append_objects(std::string& out, Level level) const {
  if (level >= Level::request) append_json(out, "requestObject", request_object_);
  if (level >= Level::request_response) append_json(out, "responseObject", response_object_);
}

void Witness::tell(Stage stage) {
  if (!ruling_.tells(stage)) return;
  const Level level = log_.bound(ruling_.level, info_.is_mutating());
  if (level == Level::none) return;
  std::string out;
  append_head(out, level, stage);
  append_target(out);
  if (stage != Stage::request_received) append_json(out, "responseStatus", response_status_);
  if (stage == Stage::response_complete) append_objects(out, level);
  append_text(out, "requestReceivedTimestamp", to_rfc3339_micro(received_at_));
  append_text(out, "stageTimestamp", to_rfc3339_micro(clock_.wall_now()));
  std::string notes = annotations_;
  if (truncated_ && stage == Stage::response_complete && level >= Level::request) {
    notes = notes.empty() ? "{" : notes.substr(0, notes.size() - 1) + ',';
    notes += R"("audit.k8s.io/truncated":"true"})";
  }
  append_json(out, "annotations", notes);
  end_object(out);
  log_.add(std::move(out));
}

std::string id_of(const http::Headers& headers, os::Entropy& entropy) {
  constexpr std::size_t bytes_max = 64;
  const std::string_view stated = headers.get("audit-id");
  if (!stated.empty()) return std::string(stated.substr(0, bytes_max));
  std::array<std::byte, 16> random{};
  entropy.fill(random);
  return make_uuid(random);
}

}  // namespace tripod::apiserver::audit
