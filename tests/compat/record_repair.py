#!/usr/bin/env python3
"""Records three members of a release as repairs/COMMIT.tar.xz. Board 1 has healed a key. Board 3 has healed its state, and waits for a
majority to repair its log. The archive also has the update channel that the boards have read, and an alert that
they have sent. Needs root."""

import shutil
import time

import recorder
import drills
from alert_receiver import Receiver
from disk_damage import Victim, flip, wal_end
from managed_lab import Place
from release_channel import Channel
from released_machines import copy_machine

CENTURY_SECONDS = 100 * 365 * 86400


def read_channel(t, kept):
    lab, channel = t.cluster, Channel(kept, f"{t.cluster.subnet}.1")
    channel.publish(expires=int(time.time()) + CENTURY_SECONDS)
    with channel.serving():
        lab.tripod("config", "set", f"update.channel={channel.url}", f"update.key-file=@{t.write('release.pub', channel.public_key.decode())}")
        lab.until("all boards have read it", lambda: all((each.data / "board/channel.json").exists() for each in lab.boards))
    return lab.status()["boards"][0]["release"]["offered"]


def send_alert(lab, victim):
    """The disks of these machines are small, so they are always nearly full. Returns the records of that alert."""
    with Receiver(f"{lab.subnet}.1") as receiver:
        lab.tripod("config", "set", f"alerts.webhook={receiver.url}", "alerts.patience=3s")
        lab.until("it is sent", lambda: receiver.said("DiskNearlyFull", "board-1"))
        records = lab.until("it is stored", lambda: [each for each in victim.ask(1, 6445, "GET", "/v1/status")["alerts"]["records"]
                                                     if (each["alert"], each["board"]) == ("DiskNearlyFull", "board-1")])
        receiver.shutdown()
    return records


def heal_key_and_state(t, victim):
    lab, state = t.cluster, victim.etcd / "state.db"
    assert lab.boards[0].stop(60)
    key = lab.boards[0].data / "pki/board-1/apiserver.key"
    key.write_bytes(bytes(key.stat().st_size))
    lab.power_on(1)
    victim.write(t, 5)
    assert victim.machine.stop(60)
    flip(state, state.read_bytes().rindex(b"content-of-3."))
    lab.power_on(3)
    victim.wait_whole(t, 1)
    lab.wait_healthy()


def begin_repair_of_log(t, victim):
    lab, wal = t.cluster, victim.etcd / "raft.db-wal"
    victim.write(t, 1)
    at = wal_end(wal.read_bytes())
    victim.write(t, 10)
    t.eventually("the log has the writes", lambda: wal_end(wal.read_bytes()) > at + 10_000)
    lab.cut_power(2, 3)
    flip(wal, at + 500)
    lab.power_on(3)
    lab.wait_problem("switch the other boards on")


def record(options, folder):
    kept = folder / "kept"
    kept.mkdir()
    with recorder.on_machines(Place(), options.binary, folder) as t:
        lab, victim = t.cluster, Victim(t.cluster)
        drills.adopt(lab, "--no-pods")
        expected = {"subnet": lab.subnet, "secrets": lab.written, "offered": read_channel(t, kept), "alerts": send_alert(lab, victim)}
        heal_key_and_state(t, victim)
        expected["member"] = victim.member_id()
        begin_repair_of_log(t, victim)
        expected["written"] = sorted(victim.written)
        expected["damage"] = {number: victim.ask(number, 6445, "GET", "/v1/status")["damage"] for number in (1, 3)}
        lab.cut_power(1, 3)
        shutil.copytree(lab.home, kept / "home")
        for machine in lab.boards:
            copy_machine(machine, kept / machine.name, "alerts-told")
    recorder.require_files(kept, "raft.db-watermark", "repair.rejoin", "state.db.damaged", "second-copies", "damaged-files/*", "server-damage",
                           "supervisor-damage")
    recorder.save_folder(f"repairs/{options.commit}", kept, expected)


if __name__ == "__main__":
    recorder.main(record, __doc__)
