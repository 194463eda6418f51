// ValidatingAdmissionPolicy: what policies in CEL let pass, and what they refuse, in whose words.

#include "tests/unit/firmware/apiserver/fixture.h"

namespace tripod::test {
namespace {

constexpr std::string_view group = "/apis/admissionregistration.k8s.io/v1";
constexpr const char* maps = "/api/v1/namespaces/default/configmaps";

class Policies : public ApiServerTest {
 protected:
  void make(std::string path, std::string body) {
    const Answer made = post(std::move(path), std::move(body));
    ASSERT_EQ(made.code, 201) << made.text;
    settle();
  }
  /// `spec` continues that of a policy for ConfigMaps, `binding` that of its binding.
  void enact(std::string_view spec, std::string_view binding = R"("validationActions":["Deny"])") {
    make(std::format("{}/validatingadmissionpolicies", group), policy(spec));
    make(std::format("{}/validatingadmissionpolicybindings", group),
         std::format(R"({{"metadata":{{"name":"b"}},"spec":{{"policyName":"p",{}}}}})", binding));
  }
  static std::string policy(std::string_view spec) {
    return std::format(
        R"({{"metadata":{{"name":"p"}},"spec":{{"matchConstraints":{{"resourceRules":[)"
        R"({{"apiGroups":[""],"apiVersions":["v1"],"operations":["*"],)"
        R"("resources":["configmaps"]}}]}},{}}}}})",
        spec);
  }
  /// Binds a ClusterRole in the namespace "default". `subject` continues one of the binding.
  void grant(std::string_view name, std::string_view role, std::string_view subject) {
    make("/apis/rbac.authorization.k8s.io/v1/namespaces/default/rolebindings",
         std::format(R"({{"metadata":{{"name":"{}"}},"roleRef":{{"kind":"ClusterRole",)"
                     R"("name":"{}"}},"subjects":[{{"name":"{}",{}}}]}})",
                     name, role, name, subject));
  }
  /// Lets ann create ConfigMaps, and update the one called "a".
  void allow_ann() {
    make("/apis/rbac.authorization.k8s.io/v1/clusterroles",
         R"({"metadata":{"name":"maps"},"rules":[)"
         R"({"apiGroups":[""],"resources":["configmaps"],"verbs":["create"]},{"apiGroups":[""],)"
         R"("resources":["configmaps","pods/log"],"resourceNames":["a"],"verbs":["update"]}]})");
    grant("ann", "maps", R"("kind":"User")");
  }
  Answer map_of_ann(std::string_view name) {
    return send({.method = "POST",
                 .path = maps,
                 .body = std::format(R"({{"metadata":{{"name":"{}"}},"data":{{"x":"1"}}}})", name),
                 .as = "ann"});
  }
  Answer map(std::string_view name, std::string_view data, std::string_view labels = "{}") {
    return post(maps, std::format(R"({{"metadata":{{"name":"{}","labels":{}}},"data":{}}})", name,
                                  labels, data));
  }
};

TEST_F(Policies, refuse_what_does_not_hold) {
  enact(
      R"("validations":[{"expression":"size(object.data) < 2"},)"
      R"x({"expression":"!('bad' in object.data)","message":"nothing bad","reason":"Forbidden"}])x");
  EXPECT_EQ(map("a", R"({"x":"1"})").code, 201);
  const Answer many = map("b", R"({"x":"1","y":"2"})");
  EXPECT_EQ(many.code, 422) << many.text;
  EXPECT_EQ(many.message(),
            R"(configmaps "b" is forbidden: ValidatingAdmissionPolicy 'p' with binding 'b' denied )"
            "request: failed expression: size(object.data) < 2");
  const Answer bad = map("b", R"({"bad":"1"})");
  EXPECT_EQ(bad.code, 403);
  EXPECT_TRUE(bad.message().ends_with("denied request: nothing bad")) << bad.message();
  const Answer changed = patch(std::string(maps) + "/a", "merge-patch", R"({"data":{"y":"2"}})");
  EXPECT_EQ(changed.code, 422) << changed.text;
  EXPECT_EQ(post("/api/v1/namespaces/default/secrets", R"({"metadata":{"name":"s"}})").code, 201);
}

TEST_F(Policies, have_conditions_variables_and_messages) {
  enact(R"("matchConditions":[{"name":"users","expression":"request.operation != 'DELETE'"}],)"
        R"x("variables":[{"name":"count","expression":"size(object.data)"},)x"
        R"({"name":"few","expression":"variables.count < 2"}],)"
        R"("validations":[{"expression":"variables.few","messageExpression":)"
        R"("'has ' + string(variables.count) + ' in ' + namespaceObject.metadata.name"}])");
  const Answer many = map("b", R"({"x":"1","y":"2"})");
  EXPECT_TRUE(many.message().ends_with("denied request: has 2 in default")) << many.text;
  ASSERT_EQ(map("a", R"({"x":"1"})").code, 201);
  EXPECT_EQ(remove(std::string(maps) + "/a").code, 200);
}

TEST_F(Policies, judge_deletions) {
  enact(R"("validations":[{"expression":"request.operation != 'DELETE' || !('keep' in )"
        R"x(oldObject.data)","message":"kept"}])x");
  ASSERT_EQ(map("a", R"({"keep":"1"})").code, 201);
  EXPECT_EQ(remove(std::string(maps) + "/a").code, 422);
}

TEST_F(Policies, judge_connections_and_orders) {
  make(std::format("{}/validatingadmissionpolicies", group),
       R"({"metadata":{"name":"p"},"spec":{"matchConstraints":{"resourceRules":[{"apiGroups":[""],)"
       R"("apiVersions":["v1"],"operations":["CONNECT","CREATE"],"resources":["pods/proxy",)"
       R"("serviceaccounts/token"]}]},"validations":[{"expression":"request.name != 'a'"}]}})");
  make(std::format("{}/validatingadmissionpolicybindings", group),
       R"({"metadata":{"name":"b"},"spec":{"policyName":"p","validationActions":["Deny"]}})");
  EXPECT_EQ(get("/api/v1/namespaces/default/pods/a/proxy").code, 422);
  EXPECT_EQ(get("/api/v1/namespaces/default/pods/b/proxy").code, 404) << "there is none";
  const std::string accounts = "/api/v1/namespaces/default/serviceaccounts";
  make(accounts, R"({"metadata":{"name":"a"}})");
  EXPECT_EQ(post(accounts + "/a/token", "{}").code, 422);
}

TEST_F(Policies, warn_of_deletions) {
  ASSERT_EQ(map("a", "{}").code, 201);
  enact(R"("validations":[{"expression":"request.operation != 'DELETE'","message":"hm"}])",
        R"("validationActions":["Warn"])");
  const Answer removed = remove(std::string(maps) + "/a");
  EXPECT_EQ(removed.code, 200);
  EXPECT_TRUE(removed.headers.get("warning").contains("binding 'b': hm")) << removed.text;
}

TEST_F(Policies, take_no_parameters_that_nobody_stores) {
  enact(R"("paramKind":{"apiVersion":"v1","kind":"Binding"},"validations":[{"expression":"true"}])",
        R"("validationActions":["Deny"],"paramRef":{"name":"x","namespace":"default",)"
        R"("parameterNotFoundAction":"Allow"})");
  EXPECT_TRUE(map("a", "{}").message().contains("paramKind kind `v1, Kind=Binding` not known"));
}

TEST_F(Policies, take_parameters) {
  make(maps, R"({"metadata":{"name":"limits"},"data":{"max":"1"}})");
  enact(R"("paramKind":{"apiVersion":"v1","kind":"ConfigMap"},"validations":[)"
        R"x({"expression":"size(object.data) <= int(params.data.max)"}])x",
        R"("validationActions":["Deny"],"paramRef":{"name":"limits",)"
        R"("parameterNotFoundAction":"Deny"})");
  EXPECT_EQ(map("a", R"({"x":"1"})").code, 201);
  EXPECT_EQ(map("b", R"({"x":"1","y":"2"})").code, 422);
}

TEST_F(Policies, may_only_warn_and_pass_by_others) {
  enact(R"("validations":[{"expression":"false","message":"hm"}])",
        R"("validationActions":["Warn"],"matchResources":{"objectSelector":)"
        R"({"matchLabels":{"judged":"yes"}}})");
  const Answer judged = map("a", "{}", R"({"judged":"yes"})");
  EXPECT_EQ(judged.code, 201);
  EXPECT_TRUE(judged.headers.get("warning").contains(
      "Validation failed for ValidatingAdmissionPolicy 'p' with binding 'b': hm"))
      << judged.headers.get("warning");
  EXPECT_TRUE(map("b", "{}").headers.get("warning").empty());
}

TEST_F(Policies, fail_as_they_say) {
  enact(R"("failurePolicy":"Ignore","validations":[{"expression":"object.nothing == 1"}])");
  EXPECT_EQ(map("a", "{}").code, 201);
  ASSERT_EQ(patch(std::format("{}/validatingadmissionpolicies/p", group), "merge-patch",
                  R"({"spec":{"failurePolicy":"Fail"}})")
                .code,
            200);
  settle();
  EXPECT_TRUE(map("b", "{}").message().ends_with(
      "expression 'object.nothing == 1' resulted in error: no such key: nothing"));
}

TEST_F(Policies, are_refused_when_they_make_no_sense) {
  const Answer wrong = post(std::format("{}/validatingadmissionpolicies", group),
                            policy(R"("validations":[{"expression":"object.x +"},)"
                                   R"({"expression":"'a'"}])"));
  EXPECT_EQ(wrong.code, 422);
  EXPECT_TRUE(
      wrong.message().contains("spec.validations[0].expression: Invalid value: "
                               "\"object.x +\": compilation failed: ERROR: <input>:1:11:"))
      << wrong.message();
  EXPECT_TRUE(wrong.message().contains("must evaluate to bool but got string"));
}

/// MutatingAdmissionPolicy: what policies make of a write.
TEST_F(Policies, ask_the_authorizer_about_the_user) {
  allow_ann();
  enact(R"("validations":[{"expression":)"
        R"x("authorizer.group('').resource('nodes').check('delete').allowed()"}])x",
        R"("validationActions":["Deny","Audit"])");
  EXPECT_EQ(map("a", "{}").code, 201);
  const Answer refused = map_of_ann("b");
  EXPECT_EQ(refused.code, 422);
  EXPECT_TRUE(refused.message().contains("failed expression")) << refused.text;
}

TEST_F(Policies, have_the_whole_authorizer_library) {
  allow_ann();
  grant("robot", "maps", R"("kind":"ServiceAccount","namespace":"default")");
  std::string validations;
  for (std::string_view holds :
       {"variables.own.allowed() && variables.own.reason().contains('RoleBinding')",
        "!variables.own.errored() && variables.own.error() == ''",
        "!authorizer.requestResource.name('b').check('update').allowed()",
        "!authorizer.requestResource.namespace('other').check('update').allowed()",
        "variables.pod.subresource('log').check('update').allowed()",
        "!variables.pod.check('update').allowed()",
        "authorizer.path('/version').check('get').allowed()",
        "!authorizer.path('/metrics').check('get').allowed()",
        "authorizer.serviceAccount('default', 'robot').group('').resource('configmaps')"
        ".namespace('default').check('create').allowed()",
        "!authorizer.serviceAccount('default', 'other').group('').resource('configmaps')"
        ".namespace('default').check('create').allowed()",
        "!variables.pod.fieldSelector('a=b').labelSelector('(').check('list').allowed()",
        "authorizer.requestResource.check(variables.own.allowed() ? 'create' : 'x').allowed()"})
    validations += std::format(R"({{"expression":"{}"}},)", holds);
  enact(
      R"x("variables":[{"name":"own","expression":"authorizer.requestResource.check('update')"},)x"
      R"({"name":"pod","expression":)"
      R"x("authorizer.group('').resource('pods').namespace('default').name('a')"}],)x"
      R"("validations":[)" +
          validations + R"({"expression":"false","message":"last"}])",
      R"("validationActions":["Warn"])");
  const Answer made = map_of_ann("a");
  EXPECT_EQ(made.code, 201) << made.text;
  EXPECT_TRUE(made.headers.get("warning").contains("binding 'b': last"))
      << "no warning comes before it: " << made.headers.get("warning");
}

TEST_F(Policies, refuse_wrong_and_expensive_access_checks) {
  const Answer in_message =
      post(std::format("{}/validatingadmissionpolicies", group),
           policy(R"("validations":[{"expression":"true","messageExpression":)"
                  R"x("authorizer.path('/').check('get').reason()"}])x"));
  EXPECT_TRUE(in_message.message().contains("undeclared reference to 'authorizer'"));
  enact(R"("validations":[{"expression":"object.data.verbs.split(',').all(verb,)"
        R"( authorizer.serviceAccount('default', object.data.account).path(object.data.path))"
        R"x(.check(verb).error() == '')"}])x");
  const auto message = [this](std::string_view verbs, std::string_view account,
                              std::string_view path) {
    return std::string(map("a", std::format(R"({{"verbs":"{}","account":"{}","path":"{}"}})", verbs,
                                            account, path))
                           .message());
  };
  EXPECT_TRUE(message("a,b,c", "x", "/").ends_with("actual cost limit exceeded"));
  EXPECT_TRUE(message("a", "X", "/").ends_with("Invalid service account name"));
  EXPECT_TRUE(message("a", "x", " ").ends_with("path must not be empty"));
  EXPECT_EQ(message("a,b", "x", "/"), "");
}

class Mutations : public Policies {
 protected:
  static std::string changer(std::string_view name, std::string_view kind,
                             std::string_view expression, std::string_view more) {
    const bool is_patch = kind == "jsonPatch";
    return std::format(
        R"({{"metadata":{{"name":"{}"}},"spec":{{"matchConstraints":{{"resourceRules":[)"
        R"({{"apiGroups":[""],"apiVersions":["v1"],"operations":["*"],)"
        R"("resources":["configmaps"]}}]}},{},"mutations":[{{"patchType":"{}","{}":)"
        R"({{"expression":"{}"}}}}]}}}})",
        name, more, is_patch ? "JSONPatch" : "ApplyConfiguration", kind, expression);
  }
  void change(std::string_view name, std::string_view kind, std::string_view expression,
              std::string_view more = R"("reinvocationPolicy":"Never")") {
    make(std::format("{}/mutatingadmissionpolicies", group), changer(name, kind, expression, more));
    make(std::format("{}/mutatingadmissionpolicybindings", group),
         std::format(R"({{"metadata":{{"name":"{}"}},"spec":{{"policyName":"{}"}}}})", name, name));
  }
};

TEST_F(Mutations, set_what_they_name) {
  change("p", "applyConfiguration",
         "Object{metadata: Object.metadata{labels: {'of': object.metadata.name}}}");
  const Answer made = map("a", R"({"x":"1"})", R"({"own":"yes"})");
  ASSERT_EQ(made.code, 201) << made.text;
  EXPECT_TRUE(made.text.contains(R"("labels":{"own":"yes","of":"a"})")) << made.text;
  EXPECT_TRUE(made.text.contains(R"("x":"1")")) << made.text;
}

TEST_F(Mutations, apply_once_when_they_wait_for_the_authorizer) {
  allow_ann();
  change("p", "jsonPatch",
         "[JSONPatch{op: 'replace', path: '/data/x', value: object.data.x + 'p'}]");
  change("q", "applyConfiguration",
         "Object{data: {'may': string(authorizer.requestResource.check('update').allowed())}}",
         R"("reinvocationPolicy":"Never","failurePolicy":"Ignore","matchConditions":[{"name":"c",)"
         R"x("expression":"!authorizer.path('/metrics').check('get').allowed()"}])x");
  EXPECT_TRUE(map_of_ann("a").text.contains(R"({"x":"1p","may":"true"})"));
  EXPECT_TRUE(map_of_ann("b").text.contains(R"({"x":"1p","may":"false"})"));
  EXPECT_TRUE(map("c", R"({"x":"1"})").text.contains(R"({"x":"1p"})"));
}

TEST_F(Mutations, cannot_double_an_object_again_and_again) {
  change("p", "jsonPatch",
         "[JSONPatch{op: 'test', path: '/metadata/name', value: 'a'}] + lists.range(40).map(i, "
         "JSONPatch{op: 'copy', from: '/data', path: '/data/k' + string(i)})");
  const std::string data = std::format(R"({{"x":"{}"}})", std::string(100'000, 'x'));
  EXPECT_TRUE(map("a", data).message().contains("denied request: JSON Patch: "));
  EXPECT_EQ(map("b", data).code, 201) << "the test fails first";
}

TEST_F(Mutations, make_json_patches) {
  change("p", "jsonPatch",
         "[JSONPatch{op: 'test', path: '/data/x', value: '1'},"
         "JSONPatch{op: 'add', path: '/metadata/labels/' + jsonpatch.escapeKey('a.b/y'), value: "
         "'z'}]");
  const Answer made = map("a", R"({"x":"1"})", R"({"own":"yes"})");
  EXPECT_TRUE(made.text.contains(R"("a.b/y":"z")")) << made.text;
  const Answer other = map("b", R"({"x":"2"})", R"({"own":"yes"})");
  EXPECT_EQ(other.code, 201) << other.text;
  EXPECT_FALSE(other.text.contains("a.b/y"));
}

TEST_F(Mutations, see_what_others_changed_if_they_want) {
  constexpr std::string_view count =
      "Object{metadata: Object.metadata{annotations: {'n': string(size(object.data))}}}";
  change("a", "applyConfiguration", count, R"("reinvocationPolicy":"IfNeeded")");
  change("b", "applyConfiguration", "Object{data: {'more': 'x'}}");
  const Answer made = map("a", R"({"x":"1"})");
  EXPECT_TRUE(made.text.contains(R"("annotations":{"n":"2"})")) << made.text;
}

TEST_F(Mutations, fail_as_they_say) {
  constexpr std::string_view wrong = "Object{data: {'x': object.nothing}}";
  change("p", "applyConfiguration", wrong,
         R"("reinvocationPolicy":"Never","failurePolicy":"Fail")");
  const Answer refused = map("a", "{}");
  EXPECT_EQ(refused.code, 422);
  EXPECT_EQ(refused.message(), "policy 'p' with binding 'p' denied request: expression '" +
                                   std::string(wrong) +
                                   "' resulted in error: no such key: nothing");
  ASSERT_EQ(patch(std::format("{}/mutatingadmissionpolicies/p", group), "merge-patch",
                  R"({"spec":{"failurePolicy":"Ignore"}})")
                .code,
            200);
  settle();
  EXPECT_EQ(map("a", "{}").code, 201);
}

TEST_F(Mutations, are_refused_when_they_make_something_else) {
  constexpr std::string_view never = R"("reinvocationPolicy":"Never")";
  const std::string path = std::format("{}/mutatingadmissionpolicies", group);
  const Answer wrong = post(path, changer("p", "applyConfiguration", "{'a': 1}", never));
  EXPECT_EQ(wrong.code, 422);
  EXPECT_TRUE(wrong.message().contains("must evaluate to Object but got map(string, int)"))
      << wrong.message();
  const Answer unknown =
      post(path, changer("p", "jsonPatch", "[JSONPatch{operation: 'add'}]", never));
  EXPECT_TRUE(unknown.message().contains("undefined field 'operation'")) << unknown.message();
}

}  // namespace
}  // namespace tripod::test
