"""A repair that an earlier release has begun is finished, and what it has stored for later repairs serves (tests/compat/repairs)."""

import released_machines
from disk_damage import Victim
from managed_lab import Place
from release_channel import Channel
from released_board import contains, lab_recordings

PLACE, CLUSTER = Place(), False


def check_damage_is_remembered(now, stored):
    assert stored["healed"] and now["found"] >= stored["found"] and now["occasions"][0] == stored["occasions"][0], (now, stored)
    assert all(each in now["incidents"] for each in stored["incidents"] if "healedTime" in each), (now, stored)


def check_channel(t, folder, offered):
    """The sequence number outlasts the restart, before any server has answered. Then the recorded index is accepted."""
    lab, channel = t.cluster, Channel(folder / "machine-1", f"{t.cluster.subnet}.1")
    assert lab.status()["boards"][0]["release"]["offered"] == offered
    channel.folder = folder / "channel"
    with channel.serving():
        lab.refused("another operating system", "update", channel.url)
        (lab.boards[0].data / "board/channel.json").unlink()
        lab.cut_power(1)
        lab.power_on(1)
        lab.until("the index is read", lambda: lab.status()["boards"][0]["release"]["offered"] == offered)


def test_the_repair_is_finished_and_second_copies_heal_a_key(t):
    lab, victim = t.cluster, Victim(t.cluster)
    for folder, expected in lab_recordings(t, "repairs"):
        released_machines.put_back(lab, folder)
        lab.written, victim.written = dict(expected["secrets"]), set(expected["written"])
        key = lab.boards[1].data / "pki/board-2/etcd-peer.key"
        whole = key.read_bytes()
        key.write_bytes(bytes(len(whole)))
        lab.power_on(1, 2, 3)
        victim.wait_whole(t, expected["damage"]["3"]["found"])
        assert victim.member_id() != expected["member"] and key.read_bytes() == whole
        assert not {"repair.rejoin", "repair.regain-vote"} & {file.name for file in victim.etcd.iterdir()}
        # The repair has replaced the damaged state that the earlier release kept.
        assert (victim.etcd / "state.db.damaged").read_bytes() != (folder / "machine-3/var/lib/tripod/etcd/state.db.damaged").read_bytes()
        for number, stored in expected["damage"].items():
            check_damage_is_remembered(victim.ask(int(number), 6445, "GET", "/v1/status")["damage"], stored)
        records = victim.ask(1, 6445, "GET", "/v1/status")["alerts"]["records"]
        assert all(any(contains(each, stored) for each in records) for stored in expected["alerts"]), records
        lab.check_data()
        check_channel(t, folder, {"earlier": [], **expected["offered"]})
