"""A kubelet 1.34 with containerd 2 and runc gives the verdicts that are recorded for kubelet_forms.py. TRIPOD_RECORD=1 writes them."""

from harness import Harness
from kubelet_tables import attaches, execs, forwards, lifecycles, probes, resources
from kubelet_tables.node import OneNode

PLACE = OneNode(is_original=True)
ALONE, SECONDS_MAX = True, 600


def test_recorded_verdicts_on_exec(t: Harness) -> None:
    execs.TABLE.check_original(execs.verdicts(t))


def test_recorded_verdicts_on_attach(t: Harness) -> None:
    attaches.TABLE.check_original(attaches.verdicts(t))


def test_recorded_verdicts_on_port_forward(t: Harness) -> None:
    forwards.TABLE.check_original(forwards.verdicts(t))


def test_recorded_verdicts_on_probes(t: Harness) -> None:
    probes.TABLE.check_original(probes.verdicts(t))


def test_recorded_verdicts_on_hooks_and_signals(t: Harness) -> None:
    lifecycles.TABLE.check_original(lifecycles.verdicts(t))


def test_recorded_verdicts_on_resources(t: Harness) -> None:
    resources.TABLE.check_original(resources.verdicts(t))
