"""`tripod export` does not wait for ever for a connection or a volume."""

import os
import tarfile

import image_files
import transfer_lab
from exec_proxy import FAULT_AFTER_BYTES, ExecProxy, stall
from harness import Harness
from transfer_lab import ARCHIVE, check_failure, export

PLACE, CLUSTER = transfer_lab.PLACE, False


def test_a_silent_connection_is_replaced(t: Harness) -> None:
    lab, content = t.cluster, os.urandom(2 * FAULT_AFTER_BYTES)
    transfer_lab.start(lab)
    transfer_lab.start_shell(lab)
    transfer_lab.stop_shell(lab)
    (transfer_lab.claim_folder(lab) / "file").write_bytes(content)
    with ExecProxy(lab, stall):
        assert "nothing came for" in export(lab, "stalled").err
    with tarfile.open(lab.folder / "stalled" / ARCHIVE) as archive:
        assert archive.extractfile("./file").read() == content


def test_a_tar_that_hangs_fails_the_export(t: Harness) -> None:
    lab, name = t.cluster, "127.0.0.1:1/hanging:tar"
    tar = image_files.entry("usr/bin/tar", b'#!/bin/sh\ncase $PWD in /claim*) sleep 1d; esac', mode=0o755)
    lab.import_image(image_files.Image([*lab.images["transfer"].layers, image_files.tar([tar])]), name)
    # The wait is longer than the pod lives without keepalives.
    done = export(lab, "hanging", f"--image={name}", timeout="10s", check=False)
    check_failure(done, "no data has moved")
    assert "waiting for the volume" in done.err and "retrying" not in done.err, done
