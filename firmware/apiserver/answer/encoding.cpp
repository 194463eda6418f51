#include "firmware/apiserver/answer/encoding.h"

#include <format>

#include "firmware/kube/protobuf/envelope.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "platform/async/sync.h"
#include "platform/base/check.h"
#include "platform/base/shrink.h"
#include "platform/yaml/yaml.h"

namespace tripod::apiserver {

namespace {

namespace protobuf = kube::protobuf;

/// One list in another form: a head without items, then the items one by one.
class ListEncoder {
 public:
  virtual ~ListEncoder() = default;
  virtual Result<> add(const json::Value& item) = 0;
  virtual Bytes finish() = 0;
};

/// apiVersion, the items (of a Table: rows), and the rest.
class YamlList final : public ListEncoder {
 public:
  explicit YamlList(json::Value head) : head_(std::move(head)) {
    const std::string_view items = json::find(head_, "rows") ? "rows" : "items";
    out_ = std::format("apiVersion: {}\n{}:\n", json::get_string(head_, "apiVersion"), items);
    json::erase(head_, {"apiVersion"});
    json::erase(head_, {items});
  }
  Result<> add(const json::Value& item) override {
    out_ += yaml::serialize(json::Array{item});
    return {};
  }
  Bytes finish() override { return std::move(out_) + yaml::serialize(head_); }

 private:
  json::Value head_;
  Bytes out_;
};

class ProtobufList final : public ListEncoder {
 public:
  /// `head` is of a kind that ends in List.
  static Result<std::unique_ptr<ListEncoder>> begin(const json::Value& head) {
    const std::string_view version = json::get_string(head, "apiVersion");
    std::string_view kind = json::get_string(head, "kind");
    std::unique_ptr<ProtobufList> list(new ProtobufList);
    list->begun_ = protobuf::begin_envelope(list->out_, version, kind);
    kind.remove_suffix(4);
    list->item_ = TRY(protobuf::type_of(version, kind));
    const json::Value* metadata = json::find(head, "metadata");
    list->out_.bytes(1, TRY(protobuf::encode_message(
                            kube::schema::must_find_type("meta.k8s.io", "v1", "ListMeta"),
                            metadata ? *metadata : json::Value(json::Object()))));
    return list;
  }
  Result<> add(const json::Value& item) override {
    out_.bytes(2, TRY(protobuf::encode_message(*item_, item)));
    return {};
  }
  Bytes finish() override {
    protobuf::end_envelope(out_, begun_);
    return std::move(out_).take();
  }

 private:
  protobuf::Writer out_;
  std::size_t begun_ = 0;
  const kube::schema::Type* item_ = nullptr;
};

Result<std::unique_ptr<ListEncoder>> begin_list(Media media, json::Value head) {
  if (media == Media::protobuf) return ProtobufList::begin(head);
  return std::make_unique<YamlList>(std::move(head));
}

Result<Bytes> encode_document(Media media, const json::Value& document) {
  if (media == Media::protobuf) return protobuf::encode(document);
  return yaml::serialize(document);
}

/// The document takes many times the room of its text, and is gone before the answer waits.
Result<> add_item(ListEncoder& list, const Reply& reply, const StoredObject& object) {
  if (reply.item_form) return list.add(reply.item_form(object));
  json::Arena arena;
  return list.add(TRY(json::parse(*object.json.read(), {}, &arena)));
}

Task<Result<Bytes>> encode_list(os::Clock* clock, const Reply* reply, Media media) {
  auto head = CO_TRY(json::parse(reply->body + reply->tail));
  auto list = CO_TRY(begin_list(media, std::move(head)));
  std::size_t slice = 0;
  for (const ObjectRef& object : reply->items) {
    CO_TRY(add_item(*list, *reply, *object));
    slice += object->json.size();
    if (slice < turn_bytes) continue;
    slice = 0;
    CO_TRY(co_await async::sleep_for(*clock, Duration::zero()));
  }
  co_return list->finish();
}

Result<Bytes> encode_whole(const Reply& reply, Media media) {
  const Bytes text = reply.body + reply.tail;
  auto document = TRY(json::parse(text, {.bytes_max = text.size()}));
  return encode_document(media, document);
}

/// Of JSON, by the bound of the other forms: two bytes of text may become fifty of a document.
bool has_too_many_values(BytesView text) {
  const std::size_t values_max = yaml::Limits().values_max;
  if (text.size() <= values_max) return false;
  std::size_t values = 0;
  bool in_string = false;
  for (std::size_t i = 0; i < text.size() && values <= values_max; ++i) {
    const char c = text[i];
    if (c == '\\') ++i;
    if (c == '"') in_string = !in_string;
    if (!in_string && (c == ',' || c == ':' || c == '[' || c == '{')) ++values;
  }
  return values > values_max;
}

/// In front of each event of a protobuf watch stands its length: 4 bytes, big-endian.
void append_length(Bytes& out, std::size_t length) {
  for (int shift = 24; shift >= 0; shift -= 8) out += static_cast<char>(length >> shift & 0xff);
}

}  // namespace

std::string_view media_type_of(Media media, bool watch) {
  switch (media) {
    case Media::json: return "application/json";
    case Media::yaml: return "application/yaml";
    case Media::protobuf:
      return watch ? "application/vnd.kubernetes.protobuf;stream=watch" : protobuf::media_type;
  }
  return {};
}

Task<Reply> encode_reply(os::Clock* clock, async::OneByOne* lane, Reply reply, Media media,
                         quota::Owner owner) {
  const bool is_document = reply.content_type == media_type_of(Media::json) &&
                           (!reply.body.empty() || !reply.items.empty());
  if (media == Media::json || !is_document || reply.only_json) co_return reply;
  std::size_t bytes = 0;
  for (const ObjectRef& object : reply.items) bytes += object->json.size();
  quota::Holding made(std::move(owner), quota::Resource::bytes);
  if (bytes > 0 && !made.take(bytes)) {
    reply = error_reply(
        kube::errors::too_many_requests("Too many requests, please try again later.", 1));
  }
  auto encoded = !reply.items.empty() ? co_await encode_list(clock, &reply, media)
                 : reply.body.size() < turn_bytes
                     ? encode_whole(reply, media)
                     : co_await lane->run([&reply, media] { return encode_whole(reply, media); });
  if (!encoded) co_return reply;
  reply.body = std::move(*encoded);
  shrink(reply.body);  // the quota counts its size, and it may wait long for a slow reader
  reply.items.clear();
  reply.tail.clear();
  reply.content_type = media_type_of(media);
  co_return reply;
}

void append_event(Bytes& out, Media media, std::string_view type, const json::Value& object) {
  if (media == Media::protobuf) {
    auto inside = protobuf::encode(object);
    if (!inside) {
      type = "ERROR";
      const std::string why =
          std::format("unable to encode watch object: {}", inside.error().message);
      inside = protobuf::encode(kube::errors::internal_error(why).status);
      CHECK(inside.has_value());
    }
    protobuf::Writer extension;
    extension.bytes(1, *inside);
    protobuf::Writer event;
    event.bytes(1, type);
    event.bytes(2, std::move(extension).take());
    const Bytes message = std::move(event).take();
    append_length(out, message.size());
    out += message;
    return;
  }
  out += std::format("{{\"type\":\"{}\",\"object\":", type);
  json::serialize_to(out, object);
  out += "}\n";
}

kube::Outcome<JsonBody> body_as_json(std::string_view content_type, Bytes body) {
  const std::string type = media_type(content_type);
  if (!body.empty() && type == protobuf::media_type) {
    auto document = protobuf::decode(body);
    if (!document) return std::unexpected(kube::errors::bad_request(document.error().message));
    return JsonBody{json::serialize(*document), {}};
  }
  if (type != "application/yaml" && has_too_many_values(body)) {
    return std::unexpected(kube::errors::too_large(
        std::format("the document has more than {} keys and values", yaml::Limits().values_max)));
  }
  const bool applies = type == "application/apply-patch+yaml";
  if (!body.empty() && (applies || type == "application/yaml")) {
    // Most who apply send JSON.
    if (applies && json::parse(body)) return JsonBody{std::move(body), {}};
    auto document = yaml::parse(body);
    if (!document) return std::unexpected(kube::errors::bad_request(document.error().message));
    return JsonBody{json::serialize(document->value), std::move(document->duplicates)};
  }
  return JsonBody{std::move(body), {}};
}

}  // namespace tripod::apiserver
