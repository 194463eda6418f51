"""The disk below a replicated volume has single bad sectors or is full, on the real kernel.

Boards 1 and 2 have NVMe disks, which report a medium error: DRBD drops such a disk and goes on. Board 3 has a virtio disk, which reports
a plain I/O error as an SD card does: its requests are queued."""

import re
import time

import volume_lab

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 1200
OPTIONS = volume_lab.options()
SLEEP = "exec sleep 1d"
PRIVILEGED = {"securityContext": {"privileged": True}}


def start(t):
    for board in t.cluster.boards[:2]:
        board.disk_device = "nvme,serial=tripod"
    lab = volume_lab.lab_of(t)
    lab.power_on(*lab.away)
    lab.wait_boards()
    return lab, *t.cluster.boards


def write_command(claim, text):
    """In place. The text never stands in a command, which etcd or a log would store."""
    return f"echo {text} | tr a-z A-Z | dd of=/{claim}/file bs=4096 conv=sync,notrunc,fsync status=none"


def read(lab, pod, claim):
    return lab.until("the file is read", lambda: lab.shell(pod, f"head -n 1 /{claim}/file", check=False)).lower()


def stop_server_command(board):
    return "kill -STOP " + re.findall(r"server started pid=(\d+)", board.console_text())[-1]


def write_past_a_bad_sector(lab, claim, failing, stopped):
    """The pod's write is acknowledged although `failing` cannot store it, while the servers of `stopped` stand still."""
    primary = lab.start_set(claim, lab.pod_spec(SLEEP, [claim], container=PRIVILEGED, hostPID=True))
    assert primary is lab.wait_state(claim)[0]
    lab.shell(f"{claim}-0", write_command(claim, f"old-{claim}"))
    lab.set_bad_sectors(failing, lab.find_sector(failing, f"old-{claim}".upper()))
    other, = set(stopped) - {primary}
    lab.in_background(lab.host_shell, other, f"{stop_server_command(other)}; echo '<2>stopped {claim}' > /dev/kmsg")
    lab.until("that server stands still", lambda: f"stopped {claim}" in other.console_text())
    script = f"{stop_server_command(primary)}; {write_command(claim, f'new-{claim}')}; echo '<2>acknowledged {claim}' > /dev/kmsg"
    lab.in_background(lab.shell, f"{claim}-0", script)
    lab.until("the write is acknowledged", lambda: f"acknowledged {claim}" in primary.console_text(), 60)
    lab.until("DRBD has dropped the disk", lambda: "Local IO failed" in failing.console_text(), 20)


def test_a_write_that_only_the_replica_has_survives_a_power_cut(t):
    lab, first, second, _ = start(t)
    lab.place("one", first, second)
    write_past_a_bad_sector(lab, "one", failing=first, stopped=(first, second))
    lab.power_cycle(t)
    lab.wait_boards()
    assert read(lab, "one-0", "one") == "new-one"
    lab.wait_state("one")
    lab.scale("one", 0)


def test_a_replica_that_lacks_a_write_does_not_take_over(t):
    lab, first, second, third = start(t)
    lab.place("two", first, second)
    write_past_a_bad_sector(lab, "two", failing=second, stopped=(first, third))
    dropped = time.monotonic()
    lab.until("its server has marked the copy without a quorum", lambda: "the copy is marked" in second.console_text(), 5)
    print(f"         the copy was marked within {time.monotonic() - dropped:.0f} s", flush=True)
    lab.power_cycle(t, staying_off=[first])
    lab.until("the primary is fenced", lambda: any(f"{first.name} phase=fenced" in board.console_text() for board in (second, third)))
    lab.until("the volume waits for it", lambda: lab.volumes()["two"]["state"] == "Unavailable", 60)
    start(t)
    assert read(lab, "two-0", "two") == "new-two"
    lab.wait_state("two")
    lab.scale("two", 0)


def test_a_sector_that_a_backup_cannot_read_blocks_nothing(t):
    lab, first, _, third = start(t)
    lab.place("three", third, first)
    assert lab.start_set("three", lab.pod_spec(SLEEP, ["three"])) is third
    lab.shell("three-0", write_command("three", "kept-three"))
    lab.set_bad_sectors(third, lab.find_sector(third, "KEPT-THREE"))
    done = lab.tripod("backup", t.folder / "first.backup", "--timeout=30s", check=False)
    assert done.code == 1 and "it lacks default/three" in done.out, done
    lab.until("the other copy takes over", lambda: lab.volumes()["three"]["copies"][0]["board"] == first.name, 120)
    lab.wait_event("three", "the disk has reported an error")
    assert read(lab, "three-0", "three") == "kept-three"
    lab.wait_state("three")
    lab.tripod("backup", t.folder / "second.backup")
    lab.set_bad_sectors(third)


def test_a_full_disk_does_not_keep_the_primary_from_going_on_alone(t):
    """The last test: the disk stays full."""
    lab, *_ = start(t)
    lab.claim("four", "16Mi")
    never_evicted = "system-node-critical"
    lab.start_set("four", lab.pod_spec(SLEEP, ["four"], container=PRIVILEGED, hostPID=True, priorityClassName=never_evicted))
    primary, replica = lab.wait_state("four")
    script = ("cd /proc/1/root/var/lib/tripod; for size in 64M 1M 4K; do while fallocate -l $size fill-$((n += 1)); do :; done; done; "
              f"echo '<2>filled' > /dev/kmsg; sleep 3; {write_command('four', 'late')}; echo '<2>written' > /dev/kmsg")
    lab.in_background(lab.shell, "four-0", script)
    t.eventually("the disk is full", lambda: "] filled" in primary.console_text(), 120, 0.1)
    replica.pull_cable()
    lab.until("the write completes", lambda: "] written" in primary.console_text(), 60)
    assert re.search(rf"\] filled.*claim=default/four session=\d+ primary={primary.name} stale=.*\] written", primary.console_text(), re.DOTALL)
