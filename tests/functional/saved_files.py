"""tripod.ini and kubeconfigs as people save them, and data that an earlier release stored under a comment or quotes."""

import json
import re

from harness import run

import board_config
import pod_parts

BOARDS = 1
# In quotes, these are the values that an earlier release made of the lines without the outer quotes.
OVERRIDES = {("apiserver", "etcd-prefix"): '"/objects # ours"', ("etcd", "initial-cluster-token"): "'\"home\"'"}


def tripod(t, *arguments, **how):
    return run([t.cluster.binary, *arguments], **how)


def restart_with(t, changes):
    board = t.cluster.board(1)
    board.stop()
    t.cluster.configure(board, changes)
    board.start()
    t.cluster.wait_ready()


def test_kubeconfigs_are_merged_and_a_context_is_chosen(t):
    t.kubectl("create", "serviceaccount", "robot")
    t.kubectl("create", "clusterrolebinding", "robot", "--clusterrole=cluster-admin", "--serviceaccount=default:robot")
    t.write("token", t.kubectl("create", "token", "robot").out)
    other = t.folder / "other.conf"
    other.write_text(json.dumps({
        "contexts": [{"name": name, "context": {"cluster": "tripod", "user": name}} for name in ("robot", "cloud")],
        "users": [{"name": "robot", "user": {"tokenFile": "token"}}, {"name": "cloud", "user": {"exec": {"command": "false"}}}],
    }), encoding="utf-16")
    env = {"KUBECONFIG": f"{other}:{t.cluster.admin_conf}"}
    tripod(t, "token", "list", env=env)
    t.eventually("the token is accepted", lambda: tripod(t, "token", "list", "--context", "robot", env=env))
    done = tripod(t, "image", "import", other, "--context", "robot", env=env, check=False)
    assert "has a board the role kubelet?" in done.err, done  # it was allowed to list the nodes
    for command in (["token", "list"], ["token", "create"], ["address", "show"], ["update", "status"], ["secrets", "rewrite"]):
        done = tripod(t, *command, "--context=cloud", env=env, check=False)
        assert done.code == 1 and 'user "cloud": exec is not supported' in done.err, done


def test_the_kubeconfig_of_kubectl_is_the_last_choice(t):
    home = t.folder / "home"
    (home / ".kube").mkdir(parents=True)
    env = {"KUBECONFIG": "", "HOME": str(home)}
    assert "~/.kube/config" in tripod(t, "token", "list", env=env, check=False).err
    (home / ".kube/config").write_text(t.cluster.admin_conf.read_text())
    tripod(t, "token", "list", env=env)


def test_what_an_earlier_release_stored_stays_in_use(t):
    t.kubectl("create", "configmap", "precious")
    restart_with(t, {("apiserver", "etcd-prefix"): "/objects # ours", ("etcd", "initial-cluster-token"): '"home"'})
    t.kubectl("get", "configmap", "precious", board=1)
    assert 'the data is stored under' in t.cluster.board(1).log_file.read_text()


def test_objects_under_both_readings_of_the_prefix_stop_the_start(t):
    board = t.cluster.board(1)
    t.etcdctl("put", "/objects/x", "y")
    board.stop()
    done = tripod(t, "run", "--config", board.config, check=False)
    assert done.code == 1 and re.search(r"etcd-prefix.*data is stored there, and also under", done.err), done


def test_the_image_tool_reads_values_as_the_board_does(t):
    file = t.folder / "wide.ini"
    for written in ("a/b # c", "a/b\u00a0; c", '"a # b" # c', "\u201ca/b\u201d", "a#b", "#ab", "# c", "'a', \"b\" , c # d, e"):
        file.write_text(f"[ Node ] ; c\r\n  Name = {written}\r\nroles = etcd, 'Kubelet' # c\r\n", encoding="utf-16")
        refusal = tripod(t, "check-config", file, check=False).err
        assert f'[node] name = "{board_config.read(file)["node", "name"]}": expected a name' in refusal, (written, refusal)
        assert pod_parts.wanted_by(file)
    assert not pod_parts.wanted_by(t.write("plain.ini", "[node]\nroles = etcd # , kubelet\n"))
