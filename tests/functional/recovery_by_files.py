"""The procedures of docs/how-to/recovery.md and move-network.md that do without the management API, on machines that run the package's service.
The tests build on each other."""

from managed_lab import Place

PLACE, CLUSTER, SECONDS_MAX = Place(), False, 480


def install_from_init(lab, cluster_state):
    lab.tripod("init", "--dir", lab.home, "--boards", "3", "--address", f"{lab.address(1)}/24", "--virtual-ip", f"{lab.subnet}.10")
    for board in lab.boards:
        folder = lab.home / f"board-{board.number}"
        edit(folder / "tripod.ini", "initial-cluster-state = new", f"initial-cluster-state = {cluster_state}")
        lab.tripod("install", folder, "--root", board.root)


def edit(file, old, new):
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


def test_new_addresses(t):
    lab = t.cluster
    install_from_init(lab, "new")
    lab.power_on(1, 2, 3)
    lab.write_data()
    lab.check_data()
    lab.cut_power(1, 2, 3)
    lab.change_subnet("10.99.0")
    install_from_init(lab, "existing")
    lab.power_on(1, 2, 3)
    lab.check_data()


def test_the_majority_is_lost(t):
    lab = t.cluster
    lab.check_data()
    survivor, *others = lab.boards
    lab.until("the survivor has the last write", lambda: lab.kubectl(f"--server=https://{lab.address(1)}:6444", "get", "secrets", *lab.written))
    lab.cut_power(1, 2, 3)
    edit(survivor.settings, "[etcd]\n", "[etcd]\nforce-new-cluster = true\n")
    survivor.start()
    lab.write_data()
    for board in others:
        folder = t.folder / f"joining-{board.number}"
        folder.mkdir()
        create = ["token", "create", "--board", f"board-{board.number}={lab.address(board.number)}/24", "--virtual-ip", f"{lab.subnet}.10"]
        (folder / "tripod.ini").write_text(lab.until("a token", lambda: lab.tripod(*create)).out)
        board.wipe()
        lab.tripod("install", folder, "--root", board.root)
    lab.power_on(2, 3)
    lab.check_data()
