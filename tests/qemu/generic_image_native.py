"""The tests of generic_image.py on boards of this machine's architecture, which need no cross build."""

import dataclasses

import generic_image
from generic_image import (CLUSTER, TEST_SECONDS_MAX, test_a_generic_image_and_copied_files_become_a_cluster,  # noqa: F401
                           test_acknowledged_writes_survive_a_power_cut, test_the_image_has_notices_and_an_sbom)
from project import HOST_ARCH

OPTIONS = dataclasses.replace(generic_image.OPTIONS, boards=("qemu-q35" if HOST_ARCH == "amd64" else "qemu-virt",) * 3)
