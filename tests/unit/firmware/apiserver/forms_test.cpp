// The same objects as JSON, YAML and protobuf: bodies, answers, lists, events of a watch.

#include <zlib.h>

#include "firmware/apiserver/answer/encoding.h"
#include "firmware/kube/protobuf/protobuf.h"
#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr const char* config_maps = "/api/v1/namespaces/default/configmaps";
constexpr const char* protobuf = "application/vnd.kubernetes.protobuf";

std::string config_map(std::string_view name) {
  return std::format(R"({{"metadata":{{"name":"{}"}},"data":{{"a":"1"}}}})", name);
}

TEST_F(ApiServerTest, takes_and_gives_yaml) {
  const Answer made = send({.method = "POST",
                            .path = config_maps,
                            .body = "metadata:\n  name: cm\ndata:\n  a: \"1\"\n",
                            .content_type = "application/yaml",
                            .accept = "application/yaml"});
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_EQ(made.headers.get("content-type"), "application/yaml");
  EXPECT_TRUE(made.text.starts_with("apiVersion: v1\ndata:\n  a: \"1\"\nkind: ConfigMap\n"))
      << made.text;
  const Answer list = send({.path = config_maps, .accept = "application/yaml"});
  EXPECT_TRUE(list.text.starts_with("apiVersion: v1\nitems:\n- apiVersion: v1\n")) << list.text;
  EXPECT_NE(list.text.find("\nkind: ConfigMapList\nmetadata:\n"), Bytes::npos) << list.text;
  EXPECT_EQ(send({.method = "POST",
                  .path = std::string(config_maps) + "?fieldValidation=Strict",
                  .body = "a: b\na: c\n",
                  .content_type = "application/yaml"})
                .code,
            400);
}

/// A ConfigMap in protobuf whose data are `inside`, as they are.
std::string as_protobuf(std::string_view inside) {
  const auto field = [](char number, std::string_view bytes) {
    return std::string{number, static_cast<char>(bytes.size())} + std::string(bytes);
  };
  const std::string type = field('\x0a', "v1") + field('\x12', "ConfigMap");
  const std::string object = field('\x0a', field('\x0a', "pb")) + std::string(inside);
  return std::string("k8s\0", 4) + field('\x0a', type) + field('\x12', object);
}

// Each of them would take hundreds of times its size, once it is read and its defaults are there.
TEST_F(ApiServerTest, a_document_of_very_many_small_parts_is_refused) {
  const auto pod_of = [](std::string_view part, int count) {
    std::string text =
        R"({"apiVersion":"v1","kind":"Pod","metadata":{"name":"a"},"spec":{"containers":[{})";
    for (int i = 0; i < count; ++i) text.append(",").append(part);
    return text + "]}}";
  };
  const std::string pods = "/api/v1/namespaces/default/pods";
  EXPECT_EQ(post(pods, pod_of("0", 500'000)).code, 413);
  const std::string_view said = "more than 32768 parts such as spec.containers";
  EXPECT_TRUE(post(pods, pod_of("null", 33'000)).message().contains(said));
  const Answer applied = send({.method = "PATCH",
                               .path = pods + "/a?fieldManager=m",
                               .body = pod_of("{}", 33'000),
                               .content_type = "application/apply-patch+yaml"});
  EXPECT_TRUE(applied.message().contains(said)) << applied.text.substr(0, 300);
  // The same, written in a few kilobytes.
  const auto times = [](std::string_view part) {
    std::string text(part);
    for (int i = 0; i < 200; ++i) text.append(",").append(part);
    return text;
  };
  const Answer aliased = send(
      {.method = "PATCH",
       .path = pods + "/a?fieldManager=m",
       .body = "{apiVersion: v1, kind: Pod, metadata: {name: a}, spec: {containers: [&c {ports: [" +
               times("{}") + "]}," + times("*c") + "]}}",
       .content_type = "application/apply-patch+yaml"});
  EXPECT_TRUE(aliased.message().contains(said)) << aliased.text.substr(0, 300);
  // Signs within a text count for nothing.
  EXPECT_EQ(post(config_maps, R"({"metadata":{"name":"a"},"data":{"a":"\")" +
                                  std::string(600'000, ',') + R"("}})")
                .code,
            201);
}

TEST_F(ApiServerTest, a_bad_document_gets_a_clear_status_in_any_form) {
  struct Bad {
    std::string_view type;
    std::string body;
    int code;
    std::string_view said;
  };
  const std::string deep_json = std::string(5000, '[') + std::string(5000, ']');
  const Bad all[] = {
      {"application/json", R"({"metadata":{"name":"a")", 400, "offset"},
      {"application/json", R"({"metadata":{"name":"a"},"data":)" + deep_json + "}", 400, "offset"},
      {"application/json", R"({"metadata":{"name":"a"},"data":["b"]})", 400, "json: cannot"},
      {"application/json", R"({"metadata":{"name":"a","name":"b"}})", 400,
       "duplicate field \"metadata.name\""},
      {"application/json", R"({"data":")" + std::string(4 << 20, 'x') + R"("})", 413, "limit is"},
      {"application/yaml", "metadata: {name: a", 400, "yaml: line"},
      {"application/yaml", "data: " + deep_json, 400, "yaml: "},
      {"application/yaml", "metadata: {name: a}\ndata: [b]\n", 400, "json: cannot"},
      {"application/yaml", "metadata: {name: a}\nmetadata: {name: b}\n", 400, "already set"},
      {protobuf, as_protobuf({}).substr(0, 26), 400, ""},    // cut off
      {protobuf, as_protobuf("\x12\x7f"), 400, ""},          // a length beyond the end
      {protobuf, as_protobuf("\x10\x01"), 400, ""},          // a number where a map is
      {protobuf, "k8s" + std::string(20, '\x0b'), 400, ""},  // groups in groups
  };
  for (const Bad& bad : all) {
    const Answer answer = send({.method = "POST",
                                .path = std::string(config_maps) + "?fieldValidation=Strict",
                                .body = bad.body,
                                .content_type = std::string(bad.type)});
    const std::string what = std::format("{}: {:.60}\n{:.300}", bad.type, bad.body, answer.text);
    EXPECT_EQ(answer.code, bad.code) << what;
    EXPECT_EQ(json::get_string(answer.body, "kind"), "Status") << what;
    EXPECT_TRUE(answer.message().contains(bad.said)) << what;
    EXPECT_LT(answer.text.size(), 10'000U) << what;
  }
  EXPECT_EQ(json::get_array(get(config_maps).body, "items")->size(), 0U);
}

TEST_F(ApiServerTest, gives_protobuf_to_those_who_ask_for_it) {
  for (const char* name : {"a", "b"}) ASSERT_EQ(post(config_maps, config_map(name)).code, 201);
  const Answer one = send({.path = std::string(config_maps) + "/a", .accept = protobuf});
  ASSERT_EQ(one.headers.get("content-type"), protobuf);
  auto object = kube::protobuf::decode(one.text);
  ASSERT_TRUE(object.has_value()) << object.error().to_string();
  EXPECT_TRUE(json::equal(*object, get(std::string(config_maps) + "/a").body));

  const Answer list = send({.path = config_maps, .accept = protobuf});
  auto objects = kube::protobuf::decode(list.text);
  ASSERT_TRUE(objects.has_value()) << objects.error().to_string();
  EXPECT_EQ(json::get_string(*objects, "kind"), "ConfigMapList");
  EXPECT_EQ(json::get_array(*objects, "items")->size(), 2U);

  // What a garbage collector or kube-state-metrics asks for.
  const Answer names =
      send({.path = config_maps,
            .accept = std::string(protobuf) + ";as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"});
  auto metadata = kube::protobuf::decode(names.text);
  ASSERT_TRUE(metadata.has_value()) << names.text;
  EXPECT_EQ(json::get_string(*metadata, "kind"), "PartialObjectMetadataList");
  EXPECT_EQ(json::get_string(json::get_array(*metadata, "items")->at(1), "metadata", "name"), "b");

  const Answer none = send({.path = std::string(config_maps) + "/none", .accept = protobuf});
  EXPECT_EQ(none.code, 404);
  auto status = kube::protobuf::decode(none.text);
  ASSERT_TRUE(status.has_value()) << status.error().to_string();
  EXPECT_EQ(json::get_string(*status, "reason"), "NotFound");
}

TEST_F(ApiServerTest, prefers_what_the_client_prefers) {
  const auto type_for = [&](std::string accept) {
    const Answer answer = send({.path = config_maps, .accept = std::move(accept)});
    return std::string(answer.headers.get("content-type"));
  };
  EXPECT_EQ(type_for("application/vnd.kubernetes.protobuf,application/json"), protobuf);
  EXPECT_EQ(type_for("application/yaml;q=0.5,application/json;q=0.9"), "application/json");
  EXPECT_EQ(type_for("application/yaml, */*"), "application/yaml");
  // There is no protobuf of a Table.
  EXPECT_EQ(type_for("application/vnd.kubernetes.protobuf;as=Table;g=meta.k8s.io;v=v1, "
                     "application/json;as=Table;g=meta.k8s.io;v=v1"),
            "application/json");
}

TEST_F(ApiServerTest, frames_the_events_of_a_watch_in_protobuf) {
  Watching& watching = watch(std::string(config_maps) + "?watch=1", protobuf);
  ASSERT_EQ(post(config_maps, config_map("a")).code, 201);
  settle();
  ASSERT_GT(watching.all.size(), 4U);
  std::size_t length = 0;
  for (std::size_t i = 0; i < 4; ++i)
    length = length << 8 | static_cast<unsigned char>(watching.all[i]);
  ASSERT_EQ(watching.all.size(), 4 + length);
  // WatchEvent{type = 1, object = 2: RawExtension{raw = 1}}
  EXPECT_EQ(watching.all.substr(4, 7),
            "\x0a\x05"
            "ADDED");
  const std::size_t begin = watching.all.find("k8s\0", 0, 4);
  ASSERT_NE(begin, Bytes::npos);
  auto object = kube::protobuf::decode(BytesView(watching.all).substr(begin));
  ASSERT_TRUE(object.has_value()) << object.error().to_string();
  EXPECT_EQ(json::get_string(*object, "metadata", "name"), "a");
  EXPECT_EQ(watch(std::string(config_maps) + "?watch=1", "application/yaml").code, 406);
}

TEST(Encoding, says_so_when_a_watched_object_has_no_protobuf) {
  Bytes out;
  apiserver::append_event(out, apiserver::Media::protobuf, "ADDED",
                          json::Object{{"apiVersion", "x/v1"}, {"kind", "Unheard"}});
  EXPECT_NE(out.find("ERROR"), Bytes::npos);
  EXPECT_NE(out.find("unable to encode watch object"), Bytes::npos);
}

TEST(Encoding, a_list_that_is_made_as_a_whole_counts_for_who_asks) {
  VirtualLoop loop;
  InlineLane crypto(loop);
  async::OneByOne lane(crypto);
  quota::Limits limits;
  limits.set(quota::Resource::bytes, quota::Caller::user, {1000, 1000});
  quota::Ledger ledger(limits);
  const quota::Owner anna = ledger.owner(quota::Caller::user, "anna");
  auto object = std::make_shared<apiserver::StoredObject>();
  object->json = CompressibleText(R"({"metadata":{"name":"a"}})");
  const auto status = [&] {
    apiserver::Reply reply;
    reply.body = R"({"kind":"ConfigMapList","apiVersion":"v1","items":[)";
    reply.items.push_back(object);
    reply.tail = "]}";
    int code = 0;
    Scope scope(loop);
    scope.spawn([](os::Clock* clock, async::OneByOne* on, apiserver::Reply from, quota::Owner owner,
                   int* out) -> Task<void> {
      auto made = co_await apiserver::encode_reply(clock, on, std::move(from),
                                                   apiserver::Media::yaml, std::move(owner));
      *out = made.status;
    }(&loop, &lane, std::move(reply), anna, &code));
    EXPECT_TRUE(loop.run_until([&] { return scope.idle(); }, std::chrono::seconds(1)));
    return code;
  };
  quota::Holding others(anna, quota::Resource::bytes);
  EXPECT_EQ(status(), 200);
  others.set(1000);
  EXPECT_EQ(status(), 429);
}

Bytes unzipped(BytesView text) {
  z_stream stream{};
  EXPECT_EQ(inflateInit2(&stream, 15 + 16), Z_OK);
  Bytes packed(text), out(std::size_t{4} << 20, '\0');
  stream.next_in = reinterpret_cast<Bytef*>(packed.data());
  stream.avail_in = static_cast<uInt>(packed.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  EXPECT_EQ(inflate(&stream, Z_FINISH), Z_STREAM_END);
  out.resize(stream.total_out);
  inflateEnd(&stream);
  return out;
}

TEST_F(ApiServerTest, long_answers_are_compressed_for_those_who_take_that) {
  const std::string maps = "/api/v1/namespaces/default/configmaps";
  const std::string filler(8000, 'x');
  for (int i = 0; i < 20; ++i)
    post(maps, std::format(R"({{"metadata":{{"name":"m{}"}},"data":{{"f":"{}"}}}})", i, filler));
  settle();
  const std::string version(get(maps).version());
  for (const std::string accept :
       {"application/json", "application/json;as=Table;v=v1;g=meta.k8s.io", "application/yaml"}) {
    const Request request{.path = maps + "?resourceVersion=" + version, .accept = accept};
    Request packed = request;
    packed.accept_encoding = "br, gzip";
    const Answer plain = send(request), small = send(packed);
    EXPECT_EQ(plain.headers.get("content-encoding"), "");
    EXPECT_EQ(small.headers.get("content-encoding"), "gzip") << accept;
    EXPECT_LT(small.text.size(), plain.text.size() / 4);
    EXPECT_EQ(unzipped(small.text), plain.text) << accept;
  }
  Request one{.path = maps + "/m1", .accept_encoding = "gzip"};
  EXPECT_EQ(send(one).headers.get("content-encoding"), "") << "it is short";
}

TEST_F(ApiServerTest, compressed_lists_have_what_plain_ones_have_after_each_change) {
  const std::string maps = "/api/v1/namespaces/default/configmaps";
  const auto put = [&](int number, std::string_view text) {
    return std::format(R"({{"metadata":{{"name":"m{:03}"}},"data":{{"f":"{}{}"}}}})", number, text,
                       std::string(4000, 'x'));
  };
  for (int i = 0; i < 150; ++i) post(maps, put(i, "a"));
  const auto is_right = [&](std::string_view query = "") {
    Request request{.path = std::format("{}?{}", maps, query)};
    const Bytes plain = send(request).text;
    request.accept_encoding = "gzip";
    const Answer packed = send(request);
    return packed.headers.get("content-encoding") == "gzip" && unzipped(packed.text) == plain;
  };
  settle();
  EXPECT_TRUE(is_right());
  EXPECT_TRUE(is_right());
  EXPECT_TRUE(is_right("limit=70"));  // ends within a run
  EXPECT_TRUE(is_right("limit=100"));
  for (const int number : {0, 1, 74, 149}) {
    send({.method = "PUT",
          .path = std::format("{}/m{:03}", maps, number),
          .body = put(number, "b")});
    settle();
    EXPECT_TRUE(is_right()) << number;
  }
  send({.method = "DELETE", .path = maps + "/m001"});
  post(maps, put(500, "new"));
  settle();
  EXPECT_TRUE(is_right());
}

}  // namespace
}  // namespace tripod::test
