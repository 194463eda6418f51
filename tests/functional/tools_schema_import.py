"""tools/schema/import.py on a made-up release: what enters the tables, what stays, and which decisions it asks for."""

import shutil
import sys

from harness import ROOT, run

CLUSTER = False
GATES = """- name: Fast
  versionedSpecs:
  - default: false
    version: "1.90"
  - default: true
    version: "1.99"
- name: Slow
  versionedSpecs:
  - default: false
    version: "1.99"
  - default: true
    version: "1.99"
    minCompatibilityVersion: "1.99"
"""
REGISTER = 'package v1\n\nconst GroupName = "coordination.k8s.io"\n'
TYPES = """package v1

type Lease struct {
\tmetav1.TypeMeta `json:",inline"`
\t// +optional
\tSpec LeaseSpec `json:"spec,omitempty" protobuf:"bytes,2,opt,name=spec"`
}

type LeaseSpec struct {
\t// +featureGate=Fast
\t// +optional
\tSpeed *int32 `json:"speed,omitempty" protobuf:"varint,20,opt,name=speed"`
\t// +featureGate=Slow
\t// +optional
\tDelay *int32 `json:"delay,omitempty" protobuf:"varint,21,opt,name=delay"`
}

type Pledge struct {
\tmetav1.TypeMeta `json:",inline"`
\t// +optional
\tSpec LeaseSpec `json:"spec,omitempty" protobuf:"bytes,2,opt,name=spec"`
}
""".replace("package v1\n", 'package v1\n\nimport (\n\tmetav1 "k8s.io/apimachinery/pkg/apis/meta/v1"\n)\n')
META = """package v1

type TypeMeta struct {
\tKind string `json:"kind,omitempty" protobuf:"bytes,1,opt,name=kind"`
\tAPIVersion string `json:"apiVersion,omitempty" protobuf:"bytes,2,opt,name=apiVersion"`
}
"""


def test_a_release_is_imported_and_its_open_decisions_are_printed(t):
    project, checkout = t.folder / "project", t.folder / "kubernetes"
    for part in ("tools/schema", "tools/lib", "firmware/kube/schema", "firmware/apiserver/kinds"):
        shutil.copytree(ROOT / part, project / part)
    importer = [sys.executable, "-B", project / "tools/schema/import.py", checkout]
    assert "is no checkout of kubernetes/kubernetes" in run(importer, check=False).err
    for path, text in {"test/compatibility_lifecycle/reference/versioned_feature_list.yaml": GATES,
                       "staging/src/k8s.io/api/coordination/v1/register.go": REGISTER, "staging/src/k8s.io/api/coordination/v1/types.go": TYPES,
                       "staging/src/k8s.io/apimachinery/pkg/apis/meta/v1/register.go": REGISTER.replace("coordination", "meta"),
                       "staging/src/k8s.io/apimachinery/pkg/apis/meta/v1/types.go": META}.items():
        (checkout / path).parent.mkdir(parents=True, exist_ok=True)
        (checkout / path).write_text(text)
    done = run(importer, check=False)
    assert done.code == 1 and sorted(done.out.splitlines()) == [
        "field coordination.v1.LeaseSpec.speed has no mark", "field coordination.v1.Pledge.spec has no mark",
        "gate Fast is on by default and has no mark", "kind coordination.v1.Pledge has no row in firmware/apiserver/kinds"], done
    table = project / "firmware/kube/schema/types/coordination.v1.txt"
    text = table.read_text()
    assert "speed int32 omitempty pointer since=1.99" in text and "holderIdentity" in text and "delay" not in text, text
    run(importer, check=False)
    assert table.read_text() == text
    (project / "firmware/kube/schema/support/new.support").write_text('type coordination.v1.LeaseSpec\n  speed omitted "No board has it."\n')
    assert "speed" not in run(importer, check=False).out + table.read_text()
