"""A node of tripod treats each generated pod and request as a kubelet does. kubelet_forms_original.py verifies the kubelet's verdicts."""

from harness import Harness
from kubelet_tables import attaches, execs, forwards, lifecycles, probes, resources
from kubelet_tables.node import OneNode

PLACE = OneNode(is_original=False)
ALONE = True  # 200 containers start at once, and some of their probes have a timeout of one second


def test_verdicts_on_exec_are_the_kubelets(t: Harness) -> None:
    execs.TABLE.check_tripod(execs.verdicts(t))


def test_verdicts_on_attach_are_the_kubelets(t: Harness) -> None:
    attaches.TABLE.check_tripod(attaches.verdicts(t))


def test_verdicts_on_port_forward_are_the_kubelets(t: Harness) -> None:
    forwards.TABLE.check_tripod(forwards.verdicts(t))


def test_verdicts_on_probes_are_the_kubelets(t: Harness) -> None:
    probes.TABLE.check_tripod(probes.verdicts(t))


def test_verdicts_on_hooks_and_signals_are_the_kubelets(t: Harness) -> None:
    lifecycles.TABLE.check_tripod(lifecycles.verdicts(t))


def test_verdicts_on_resources_are_the_kubelets(t: Harness) -> None:
    resources.TABLE.check_tripod(resources.verdicts(t))
