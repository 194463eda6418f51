"""An owner interrupts commands, skips steps and mistypes names. No command may then claim success. The tests build on each other."""

import base64
import os
import re
import signal

import drills
from harness import run
from managed_lab import Place

PLACE, CLUSTER, LONG, SECONDS_MAX = Place(), False, True, 480
SETTING = "apiserver.encryption-provider-config"


def interrupt(lab, starts, *words, by=signal.SIGKILL):
    """Once the command has begun to restart that many servers. Returns what it has printed."""
    with lab.background(*words) as command:
        command.wait_for_line("the restarts", lambda _: sum("with the new settings" in each for each in command.lines) >= starts, lab.timeout)
        command.child.send_signal(by)
        assert command.child.wait(lab.timeout) == -by, command.lines
    return command.lines


def problems(lab):
    return {each["id"]: each["fix"] for each in lab.status()["problems"]}


def keys(t, resources="secrets", first=""):
    secret = re.search(r"secret: (.*)", (t.cluster.pki / "encryption.yaml").read_text())[1]
    file = t.write("keys.yaml", "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n"
                                f"- resources: [{resources}]\n  providers: [{first}{{aesgcm: {{keys: [{{name: key-1, secret: {secret}}}]}}}}]\n")
    return "config", "set", f"{SETTING}=@{file}"


def test_secrets_are_not_rewritten_while_the_boards_have_different_keys(t):
    lab = t.cluster
    drills.adopt(lab, "--no-pods")
    lab.tripod(*keys(t, first="{identity: {}}, "), "--board", "board-3")
    for number in (1, 2, 3):
        lab.until("it serves", lambda n=number: lab.kubectl(f"--server=https://{lab.address(n)}:6444", "get", "secrets"))
    assert not lab.refused("different encryption files", "secrets", "rewrite").out


def test_secrets_are_not_rewritten_while_a_board_may_roll_back(t):
    lab = t.cluster
    key = base64.b64encode(os.urandom(32)).decode()
    lab.tripod(*keys(t))
    change = keys(t, first=f"{{identity: {{}}}}, {{aescbc: {{keys: [{{name: key-2, secret: {key}}}]}}}}, ")
    interrupt(lab, 3, *change)
    with lab.background("secrets", "rewrite") as command:
        command.wait_for_line("the wait", lambda each: "waiting until it keeps or undoes" in each, lab.timeout)
        assert command.child.poll() is None, command.lines
    lab.tripod(*change)
    lab.tripod(*keys(t))
    assert lab.tripod("secrets", "rewrite").out.startswith("0 objects rewritten\nAll Secrets are encrypted")


def test_an_interrupted_command_ends_its_trial(t):
    lab = t.cluster
    # A run in the background of a shell ignores SIGINT.
    lines = interrupt(lab, 1, "config", "set", "--board", "board-3", "alerts.patience=7m", by=signal.SIGTERM)
    assert "board-3 has its old settings" in "".join(lines), lines
    assert lab.status()["boards"][2]["change"] == "" and "7m" not in lab.tripod("config", "get", "alerts.patience").out
    lab.until("it serves", lambda: lab.kubectl(f"--server=https://{lab.address(3)}:6444", "get", "secrets"))


def test_a_misspelt_resource_and_a_repeated_setting_get_a_warning(t):
    lab = t.cluster
    done = lab.tripod(*keys(t, "secrets, configmap, deployment.apps, '*.batch', widgets.example.com, events"), "--dry-run")
    assert re.findall(r'names "(.*)", which is no resource', done.err) == ["configmap", "deployment.apps"], done
    for second, count in (("node.log-level=info", 1), ("node.log-level-", 1), ("node.self-heal=true", 0)):
        done = lab.tripod("config", "set", "--dry-run", "node.log-level=debug", second)
        assert done.err.count("node.log-level is given more than once") == count, done


def test_a_backup_keeps_its_passphrase_and_questions_a_name_like_a_command(t):
    lab, words = t.cluster, t.write("words", "a b c")
    lab.refused("has the passphrase", "backup", f"{t.folder}/./words", "--passphrase-file", words, "--yes")
    assert words.read_text() == "a b c"
    done = run(["env", "-C", t.folder, lab.binary, "backup", "ls"], env=lab.environment())
    assert "warning: writing the file ls\n" in done.err and ": tripod backup list" in done.err, done


def test_a_repository_as_the_target_of_backup_files_is_a_problem(t):
    lab = t.cluster
    for board in lab.boards:
        (board.root / "plain").mkdir()
        (board.root / "repository/snapshots").mkdir(parents=True)
        (board.root / "repository/config").write_bytes(os.urandom(155))
    assert "restic" not in lab.tripod("config", "set", "backup.target=/plain", "--test", "--dry-run").err
    assert "begins with restic:" in lab.tripod("config", "set", "backup.target=/repository", "--test").err
    assert "begins with restic:" in lab.tripod("backup", "--now").out
    lab.until("the problem", lambda: "BackupWarning" in problems(lab))
    lab.refused("add /repository to the command", "backup", "list")
    file = next(each for board in lab.boards for each in board.root.glob("repository/*.backup"))
    lab.refused(f"restore one by its path, as {file.parent}/tripod-", "backup", "list", file.parent)


def test_a_rewrite_of_secrets_names_the_board_that_is_off(t):
    lab = t.cluster
    lab.cut_power(3)
    assert "board-3 does not answer, so its encryption keys" in lab.until("a rewrite", lambda: lab.tripod("secrets", "rewrite")).err
