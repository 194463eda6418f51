"""The console in Chromium: a set-up, every page, mistakes, a lost password, and boards that die. The tests build on each other.
console_care.py has real servers and pods, and tests/qemu/boards_console.py has cards."""

import contextlib
import gzip

import browser
from browser import ENTER
from console_client import PASSWORD, PORT, Console
from console_page import PEERS, Owner
from managed_lab import Place

PLACE, CLUSTER, LONG = Place(3, PEERS), False, True
NEW_PASSWORD = "another long password"


def boards_with(lab, line):
    return [board.number for board in lab.boards if line in board.settings.read_text()]


def test_blank_boards_become_a_cluster(t):
    lab, stack = t.cluster, contextlib.ExitStack()
    lab.on_destroy.append(stack.close)
    lab.insert_blank(1, 2, 3)
    lab.wait_discovered(3)
    lab.until("the page is there", lambda: Console(lab, lab.address(1)).get("info"))
    owner = lab.owner = Owner(stack.enter_context(browser.open_page(f"https://{lab.address(1)}:{PORT}", t.folder)), t.folder, lab.timeout)
    owner.open_setup(PASSWORD, 3)
    owner.press("More options")
    owner.choose("The members run no pods")
    owner.fill("Address of the cluster", f"{lab.subnet}.300")
    owner.press("Search again", "Make the cluster")
    assert "tripod.ini" not in owner.error_at("Address of the cluster")
    assert owner.value("virtual-ip") == f"{lab.subnet}.300"
    owner.look("setup")
    owner.fill("Address of the cluster", f"{lab.subnet}.10" + ENTER)
    lab.url, _ = owner.follow_move("Make the cluster", PASSWORD, lab.home)
    owner.read("3 of 3 boards ready")
    lab.check_data()


def test_each_page_has_an_address_and_is_accessible(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.look_at_pages("new")
    owner.press("Updates")
    owner.read(lab.tripod("version").out.split()[1], "table")
    owner.page.evaluate("history.back()")
    owner.read("Replace the cluster's keys", "h1")


def test_a_setting_changes_only_after_its_preview(t):
    lab, owner = t.cluster, t.cluster.owner
    lab.other = 3 if lab.status()["holder"] == "board-2" else 2
    owner.change_setting("node.log-level", "warning", f"board-{lab.other}")
    owner.look("preview")
    assert owner.text(":focus") == "Cancel" and not boards_with(lab, "log-level = warning")
    owner.press("Apply")
    owner.finish()
    assert boards_with(lab, "log-level = warning") == [lab.other]
    owner.read(f"warning on board-{lab.other}")
    owner.press("Reset node.log-level…", "Preview the change")
    owner.read("info (the default)", "dialog")
    owner.press("Apply")
    owner.finish()
    assert not boards_with(lab, "log-level")


def test_an_empty_or_wrong_value_is_an_error_at_its_field(t):
    owner = t.cluster.owner
    owner.fill("Search all settings", "time between backups")
    owner.press("Change backup.interval…")
    owner.fill("Value", ENTER)
    assert owner.error_at("Value") == "Fill this in."
    owner.fill("Value", "often" + ENTER)
    assert "duration" in owner.error_at("Value")


def test_input_survives_the_end_of_the_session(t):
    lab, owner = t.cluster, t.cluster.owner
    Console(lab, lab.address(1), owner.page.evaluate("localStorage.token")).post("logout")
    owner.read("Your session has ended", "dialog")
    owner.fill("Password", PASSWORD + ENTER)
    owner.read("Change backup.interval", "dialog")
    assert owner.value("value") == "often"
    owner.press("Cancel")


def test_a_reboot_shows_its_plan_first(t):
    owner = t.cluster.owner
    owner.press("Boards", "board-2", "Reboot…")
    owner.read("This will stop:", "dialog")
    assert "board-2" in owner.text("dialog li") and not owner.page.script_errors()
    owner.look("reboot")
    owner.press("Cancel")


def test_the_overview_asks_for_the_kit_until_it_is_saved(t):
    lab, owner = t.cluster, t.cluster.owner
    owner.press("Overview")
    lab.kit = owner.save_kit()
    owner.until("the task is gone", lambda: "recovery kit" not in owner.text())
    assert "Set up backups" in owner.text()


def test_the_kit_resets_a_lost_password(t):
    lab, owner = t.cluster, t.cluster.owner
    (unpacked := t.folder / "kit.tar").write_bytes(gzip.decompress(lab.kit.read_bytes()))
    for kit in (lab.kit, unpacked):
        owner.press("Log out", "I have lost the password")
        owner.fill("Your recovery kit", str(lab.home / "admin.conf"))
        owner.choose_password(f"{NEW_PASSWORD} {kit.name}")
        assert "no recovery kit" in owner.error_at("Your recovery kit")
        owner.fill("Your recovery kit", str(kit))
        owner.press("Set the password")
        owner.read("3 of 3 boards ready")
        Console(lab, lab.address(lab.other)).log_in(f"{NEW_PASSWORD} {kit.name}")


def test_a_dead_board_is_a_problem_with_a_remedy(t):
    lab, owner = t.cluster, t.cluster.owner
    assert owner.text("#survival.good")
    lab.cut_power(lab.other)
    owner.read(f"Replace board-{lab.other}…", "#problems")
    assert owner.text("#survival") and not owner.text("#survival.good")
    owner.look("dead")


def test_old_data_look_stale(t):
    lab, owner = t.cluster, t.cluster.owner
    lab.cut_power(1, 2, 3)
    owner.read("This page is not current")
    assert owner.text("#summary") == "Not current" and owner.text(".stale #survival")
    owner.look("stale")
