"""`tools/test` leaves no test file out, goes on where it stopped, and leaves no process of a lab behind."""

import os
import re
import shutil

from harness import ROOT, run
from project import defines_tests

LONG = True
CLUSTER = False
# It notes that it ran, and does what a file of its name says.
SAMPLE = """
import os, pathlib, signal, time
from harness import Skip
CLUSTER, ALONE = False, True

def """ + """test_it(t):
    folder = pathlib.Path(os.environ["XDG_CACHE_HOME"])
    print(__name__, file=open(folder / "ran", "a"), flush=True)
    exec((folder / __name__).read_text())
"""


def left(t, *labels):
    done = run([ROOT / "tools/test", "--left", *labels], env={"XDG_CACHE_HOME": str(t.folder / "empty")}, check=False)
    assert done.code == 1 and not done.err, done
    return {line.removeprefix("left: ") for line in done.out.splitlines()[:-1]}


def test_all_has_every_file_and_ci_and_stress_share_theirs(t):
    files = {f"{file.parent.name}/{file.stem}" for file in ROOT.glob("tests/*/*.py") if defines_tests(file.read_text())}
    everything, ci, stress = left(t, "all"), left(t, "ci"), left(t, "stress")
    assert len(files) > 150 and not (missing := files - {name.partition("[")[0] for name in everything}), missing
    assert all(any(word in name for name in everything) for word in ("siege.py", "tsan ", "ctest dev ")), everything
    assert {"ctest aarch64-tests unit vectors", "ctest armhf-tests unit vectors"} <= everything - ci
    assert not ci & stress and left(t, "functional", "boot") <= ci | stress


class Checkout:
    """Has the runners and three samples. It installs and builds nothing."""

    def __init__(self, t, title="checkout"):
        self.root, self.cache = t.folder / title, t.folder / f"{title}-cache"
        self.cache.mkdir()
        for folder in ("tools", "config"):
            shutil.copytree(ROOT / folder, self.root / folder)
        for path in ("tests/functional/run.py", "tests/functional/harness.py", "firmware/apiserver/version.h", "firmware/kube/version.h",
                     ".gitignore"):
            (self.root / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / path, self.root / path)
        (self.root / "build").mkdir()
        (self.root / "build/release").symlink_to(ROOT / "build/release")
        for tool in ("install-deps", "peers", "build"):
            (self.root / "tools" / tool).write_text("#!/bin/sh\n")
        with open(self.root / "tools/lib/tiers.py", "a") as tiers:
            tiers.write("SMOKE = STRESS = set()\n")
        for name in "abc":
            (self.root / f"tests/functional/{name}.py").write_text(SAMPLE)
        run(["git", "init", self.root])
        self.commit()

    def commit(self):
        for words in (["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.org", "-c", "commit.gpgsign=false", "commit", "-mtest"]):
            run(["git", "-C", self.root, *words])
        self.head = run(["git", "-C", self.root, "rev-parse", "HEAD"]).out[:12]

    def report(self):
        """The rows of the samples."""
        run(["python3", "-B", "-c", "import test_report; test_report.write([f'functional/{name}' for name in 'abcd'])"],
            env={"XDG_CACHE_HOME": str(self.cache), "PYTHONPATH": str(self.root / "tools/lib")})
        self.page = (self.root / "tests/RESULTS.md").read_text()
        return [line.partition("` | ")[2] for line in self.page.splitlines() if line.startswith("| `")]

    def test(self, *flags, label="functional", variables=(), **actions):
        """Returns the exit code, and the samples that ran. The variables of the outer run would count as changes, so they are unset."""
        for name in ("a", "b", "c", "ran"):
            (self.cache / name).write_text(actions.get(name, ""))
        unset = [f"--unset={name}" for name in os.environ if name.startswith(("TRIPOD_", "GTEST_"))]
        self.done = run(["setsid", "--wait", "env", "--default-signal=INT", *unset, *variables, self.root / "tools/test", label, *flags],
                        env={"XDG_CACHE_HOME": str(self.cache)}, check=False, timeout=200)
        return self.done.code, "".join((self.cache / "ran").read_text().split())


def test_only_what_has_not_passed_on_these_sources_runs_again(t):
    checkout = Checkout(t)
    assert checkout.test(b="time.sleep(2); os.killpg(0, signal.SIGINT); time.sleep(60)") == (1, "ab"), checkout.done
    assert checkout.test("--resume", b="assert False, 'too\\n few'", c="raise Skip('no such device')") == (1, "bc"), checkout.done
    assert "\nleft: functional/b\nleft: functional/c\n1 of 3 " in checkout.done.out, checkout.done
    assert checkout.done.out.endswith("skipped: c.test_it: no such device\nfailed: b.test_it\n  b.py:9: AssertionError: too few\n"
                                      "1 passed, 1 failed, 1 skipped\n"), checkout.done
    assert [checkout.test(flag) for flag in ("--resume", "--left")] == [(0, "bc"), (0, "")], checkout.done
    terminated = checkout.test(a="assert False", b="os.kill(os.getsid(0), signal.SIGTERM); time.sleep(5)")
    assert [terminated, checkout.test("--resume")] == [(1, "ab"), (0, "ab")], "a failure or an interruption cancels an earlier pass"

    edited = checkout.root / "tools/new"
    assert checkout.test("--restart", c=f"open('{edited}', 'w')") == (0, "abc") and "not remembered" in checkout.done.out, checkout.done
    assert checkout.test("--left") == (1, "") and "\n0 of 3 " in checkout.done.out, checkout.done
    checkout.commit()
    assert checkout.test("--left") == (1, "") and "\n0 of 3 " in checkout.done.out, checkout.done


def test_the_lint_runs_at_idle_priority_beside_the_files_and_still_counts(t):
    checkout = Checkout(t, "idle")
    (checkout.root / "tests/lint").mkdir()
    (checkout.root / "tests/lint/lint.py").touch()
    policy, wait = checkout.cache / "policy", "while not (folder / 'policy').exists(): time.sleep(0.05)"

    def run_with(lint, **actions):
        policy.unlink(missing_ok=True)
        (checkout.root / "tools/lint").write_text(f"#!/bin/sh\nchrt -p $$ >{policy}.new; mv {policy}.new {policy}; {lint}\n")
        return checkout.test("lint", label="functional-ci", **actions)
    assert run_with(f"until grep -q c {checkout.cache}/ran; do sleep 0.1; done; echo a finding; exit 1", a=wait) == (1, "abc"), checkout.done
    assert "SCHED_IDLE" in policy.read_text() and "\na finding\n" in checkout.done.out, checkout.done
    assert checkout.done.out.endswith("failed: tools/lint\n4 passed, 1 failed, 0 skipped\n"), checkout.done
    assert run_with("exec sleep 600", a=f"{wait}\nos.killpg(0, signal.SIGINT); time.sleep(60)") == (1, "a"), checkout.done
    assert not os.path.exists(f"/proc/{re.search('[0-9]+', policy.read_text())[0]}"), "Ctrl-C ends the lint"


def test_sanitized_simulations_resume_one_by_one(t):
    checkout = Checkout(t, "simulated")
    (checkout.root / "tests/CMakeLists.txt").write_text("tripod_test(a LABEL sim)\ntripod_ctest(b PROGRAM b LABEL sim)\n")
    checkout.commit()
    (checkout.root / "build/dev").mkdir()

    def run_with(simulations, **actions):
        labels = {name: "sim" for name in simulations} | {label: label for label in ("unit", "scenario", "fuzz-smoke", "vectors")}
        (checkout.root / "build/dev/CTestTestfile.cmake").write_text("".join(
            f'add_test({name} sh -c "cd {checkout.cache}; test {label} != sim || {{ echo {name} >>ran; . ./{name}; }}")\n'
            f"set_tests_properties({name} PROPERTIES LABELS {label})\n" for name, label in labels.items()))
        code, ran = checkout.test("--resume", label="sanitizers", **actions)
        return code, "".join(sorted(ran))
    interrupt = "until ls tripod/test-results/*/*sim%20a.json; do sleep 0.1; done; kill -INT -$(ps -o sid= $$ | tr -d ' '); sleep 60"
    assert run_with("ab", b=interrupt) == (1, "ab"), checkout.done
    assert run_with("ab", b="false") == (1, "b") and "\nleft: ctest dev sim b\n" in checkout.done.out, checkout.done
    assert run_with("abc") == (1, "b") and "failed: ctest dev sim c: " in checkout.done.out, checkout.done
    assert run_with("ab") == (0, ""), checkout.done


def test_the_report_has_the_newest_result_of_each_file(t):
    checkout = Checkout(t, "reported")
    assert checkout.test("--report") == (1, "") and "needs the label all" in checkout.done.err, checkout.done
    checkout.test(b="raise Skip('no such device')", c="raise Skip('no such device')")
    first, rows = checkout.head, checkout.report()
    assert rows == [f"passed | {first} | 1 |  |"] + [f"skipped | {first} | 0 | 1 skipped, for reason 1 |"] * 2 + ["not run |  |  |  |"]
    reasons = "|---|---|---|\n| 1 | no such device | b.test_it<br>c.test_it |\n"
    assert checkout.page.endswith(reasons) and checkout.page.count("no such device") == 1, checkout.page
    assert checkout.test("--left") == (1, "") and "\n1 of 3 " in checkout.done.out, checkout.done
    assert checkout.test(variables=["TRIPOD_SEEDS_PERCENT=1"]) == (0, "abc") and checkout.report() == rows, "a run with a variable does not count"
    (checkout.root / "tools/new").touch()
    assert checkout.test() == (0, "abc") and checkout.report() == rows, "a run with uncommitted changes does not count"
    checkout.commit()
    checkout.test(a="assert False", b="time.sleep(2); os.killpg(0, signal.SIGINT); time.sleep(60)")
    checkout.test(a="time.sleep(2); os.killpg(0, signal.SIGINT); time.sleep(60)")
    rows[0] = f"failed | {checkout.head} | 0 | failed: a.test_it |"
    assert checkout.report() == rows
    shutil.rmtree(next(checkout.cache.glob(f"tripod/test-results/{checkout.head}-*")))
    assert checkout.report() == rows, "on another machine, an older pass must not hide the failure"
    shutil.rmtree(checkout.cache / "tripod/test-results")
    assert checkout.report() == rows and checkout.page.endswith(reasons), checkout.page


def test_a_lab_ends_its_processes_when_a_cleanup_fails(t):
    checkout = Checkout(t, "lab")
    lab, pid_file = checkout.root / "tests/qemu", checkout.cache / "pid"
    lab.mkdir()
    (checkout.root / "platform").symlink_to(ROOT / "platform")  # for the rows of boards
    shutil.copy(ROOT / "tests/qemu/run.py", lab)
    (lab / "a.py").write_text(SAMPLE)
    (checkout.cache / "a").write_text(
        "t.cluster.folder.mkdir(); t.cluster.switch.command = ['sleep', '100']; t.cluster.switch.start()\n"
        "(folder / 'pid').write_text(str(t.cluster.switch.pid())); t.cluster.cleanups.callback(os.stat, '/no/such/file')")
    done = run(["python3", lab / "run.py", "a"], env={"XDG_CACHE_HOME": str(checkout.cache)}, check=False)
    assert done.code == 1 and "/no/such/file" in done.err, done
    assert not os.path.exists(f"/proc/{int(pid_file.read_text())}")
