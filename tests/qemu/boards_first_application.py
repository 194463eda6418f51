"""docs/tutorial.md on three emulated cards, in Chromium alone: no command and no kubectl. The boards pull the real Traefik from a
registry of the test, and Avahi resolves the names. The tests build on each other."""

import contextlib
import re
import time

import first_application as steps
import ingress
from avahi import Avahi
from boards_console import wait_blank
from browser import ENTER
from console_client import PASSWORD
from console_page import PEERS
from emulated_boards import Options
from managed_cards import Cards

CLUSTER, ON_REQUEST, TEST_SECONDS_MAX = False, True, 2400
OPTIONS = Options(boards=("qemu-q35",) * 3, memory_mib=1024, firmware=True)
NOTE, DIARY = "Buy a spare card", "https://diary.local/"


def test_blank_cards_become_a_cluster(t):
    lab = t.cluster.lab = Cards(t, (*PEERS, "avahi", "certutil"), {"library/traefik": ingress.traefik_image(t.folder)})
    t.cluster.cleanups.push(lab.stack)
    lab.binary, lab.avahi, lab.browser = None, lab.stack.enter_context(Avahi(t.folder)), lab.stack.enter_context(contextlib.ExitStack())
    lab.insert_blank(1, 2, 3)
    wait_blank(lab, t.cluster.boards)
    owner = steps.open_browser(lab, "about:blank")
    steps.wait_page(owner, "http://tripod.local", "Start the set-up")
    owner.press("Start the set-up")
    owner.open_setup(PASSWORD, 3)
    owner.look("setup")
    owner.press("More options")
    owner.fill("Time servers", f"{lab.subnet}.1")
    owner.fill("Settings", "\n".join(lab.settings).replace("drills.test=", "docker.io="))
    owner.press("Make the cluster")
    owner.follow_move("Make the cluster", PASSWORD, lab.home)
    owner.read("3 of 3 boards ready")
    owner.look("overview")


def test_the_example_is_served_without_a_warning(t):
    lab = t.cluster.lab
    steps.turn_on_names(lab)
    steps.import_authority(lab)
    lab.owner.press("Applications")
    lab.owner.read("3 of 3 ready")
    steps.deploy_example(lab.owner)
    steps.write_note(lab.owner, NOTE)
    assert lab.avahi.resolve("notes.local") == [f"{lab.subnet}.240"]


def test_a_button_replicates_a_claim_of_the_default_class(t):
    owner = t.cluster.lab.owner
    owner.page.open(steps.CONSOLE)
    steps.deploy_example(owner, "local-path", "diary")
    steps.write_note(owner, "Dear diary", DIARY)
    steps.open_application(owner, "diary")
    owner.read("Loses data")
    owner.press("Keep its data on two boards…", "Check the room")
    owner.agree()
    owner.wait_job()
    owner.look("replicated")
    owner.press("Close")
    owner.read("Restarts elsewhere")
    owner.press("Applications", "Delete the old data…")
    owner.agree()
    owner.finish()
    steps.wait_page(owner, DIARY, "Dear diary")


def test_the_page_returns_with_its_data_when_its_board_dies(t):
    lab, owner = t.cluster.lab, t.cluster.lab.owner
    steps.open_application(owner, "notes")
    owner.read("Restarts elsewhere")
    owner.look("notes")
    number = re.search(r"board-(\d)", owner.text('[data-label="Board"]'))[1]
    lab.cut_power(int(number))
    began = time.monotonic()
    # A second laptop has nothing in its caches.
    lab.browser.close()
    lab.avahi.daemon.stop()
    lab.avahi, lab.browser = lab.stack.enter_context(Avahi(t.folder)), lab.stack.enter_context(contextlib.ExitStack())
    owner = steps.open_browser(lab, "about:blank", lab.folder / "tripod-ca.crt")
    steps.wait_page(owner, steps.NOTES, NOTE)
    print(f"         the page is back {time.monotonic() - began:.0f} s after board-{number} lost its power")
    steps.write_note(owner, "It has survived")
    steps.wait_page(owner, DIARY, "Dear diary")
    steps.wait_page(owner, steps.CONSOLE, "Password")
    owner.fill("Password", PASSWORD + ENTER)
    owner.read(f"board-{number} does not answer", "#problems")
    owner.read("If another board dies")
    owner.look("failure")
    lab.power_on(int(number))
    owner.read("3 of 3 boards ready")
    steps.open_application(owner, "notes")
    owner.read("Restarts elsewhere")
