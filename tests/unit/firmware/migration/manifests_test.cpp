#include <gtest/gtest.h>

#include "tests/unit/firmware/migration/old_cluster.h"

namespace tripod::migration {
namespace {

using Texts = std::vector<std::string>;

Report check_file(const std::string& path, const std::string& text) {
  EXPECT_TRUE(is_checked_file(path)) << path;
  return check_manifests(std::vector{ManifestFile{path, text}});
}

TEST(Manifests, a_chart_is_replaced_or_not_checked_but_never_works) {
  const std::tuple<const char*, std::string, const char*> forms[] = {
      {"a.yaml",
       "{apiVersion: helm.toolkit.fluxcd.io/v2, kind: HelmRelease, metadata: {name: a}, spec: "
       "{chart: {spec: {chart: ",
       "}}}}"},
      {"a.yml",
       "{apiVersion: argoproj.io/v1alpha1, kind: Application, metadata: {name: a}, spec: {sources: "
       "[{ref: values}, {chart: ",
       "}]}}"},
      {"a/Chart.yaml", "dependencies: [{name: ", "}]"},
      {"kustomization.yaml", "helmCharts: [{name: ", "}]"},
      {"helmfile.yaml", "releases: [{chart: 'https://example.org/", "-1.2.0-rc1.tgz'}]"},
  };
  for (const auto& [path, before, after] : forms) {
    EXPECT_EQ(check_file(path, before + "longhorn" + after).workloads.at(0).verdict,
              Verdict::replaced)
        << path;
    for (const char* chart : {"gitea", "traefik"})
      EXPECT_EQ(check_file(path, before + chart + after).workloads.at(0).verdict,
                Verdict::not_checked)
          << path;
  }
}

TEST(Manifests, finds_changes_in_lists_values_templates_and_scripts) {
  const std::tuple<const char*, const char*, Texts> cases[] = {
      {"a.yaml",
       "{apiVersion: batch/v1beta1, kind: CronJobList, items: [{metadata: {name: a}}]}",
       {"api-version"}},
      {"a.yaml", "{apiVersion: v1alpha1, kind: Tool, metadata: {name: a}}", {}},
      {"values.yaml", "data: {hostPath: /srv}", {"host-path"}},
      {"values.yaml", "data: {enabled: false, hostPath: /srv}", {}},
      {"a.yaml",
       "{apiVersion: helm.cattle.io/v1, kind: HelmChart, metadata: {name: a}, spec: "
       "{valuesContent: 'nodeSelector: {a: b}'}}",
       {"helm-chart", "node-labels"}},
      {"a.yaml.j2",
       "{% if a %}\r\n- hostPath:\r\n    path: /run/containerd\r\n",
       {"runtime-socket"}},
      {"setup.sh", "apt-get install samba", {"host-programs"}},
      {"setup.sh", "# apt-get install samba", {}},
  };
  for (const auto& [path, text, changes] : cases)
    EXPECT_EQ(needed_changes(check_file(path, text)), changes) << text;
}

TEST(Manifests, names_what_it_cannot_check) {
  const std::pair<const char*, const char*> cases[] = {
      {"chart/templates/a.yaml", "a: '{{ .Values.a }}'"},
      {"a.yaml", "a: b: c"},
      {"a.yaml", "{apiVersion: v1, metadata: {name: a}}"},
      {"a.yaml", "kind: Secret\nstringData:\n  hostPath: /hunter2\n  b: *hunter2"},
      {"kustomization.yaml", "resources: ['https://me:hunter2@example.org/a']"},
  };
  for (const auto& [path, text] : cases) {
    const Report report = check_file(path, text);
    ASSERT_EQ(report.not_checked.size(), 1) << text;
    EXPECT_EQ(report.not_checked[0].subject, path);
    EXPECT_FALSE(report_text(report).contains("hunter2"));
  }
}

TEST(Manifests, a_repository_may_name_its_own_ranges) {
  const Report report = check_manifests(
      std::vector<ManifestFile>{{"install.sh", "k3s server --service-cidr=10.53.0.0/16"},
                                {"a.yaml", "dns: 10.53.0.10"},
                                {"b.yaml", "dns: 10.43.0.10"}});
  EXPECT_EQ(uses(report, "old-ranges"), Texts{"a.yaml: 10.53.0.0/16"});
}

}  // namespace
}  // namespace tripod::migration
