"""Boards that hang. The hang is made from outside, by an endless loop that the emulator's debugger writes into the memory of the
running program. A server that spins ends itself. Process 1 notices a server that blocks, and the hardware watchdog notices a process 1
that hangs. A disk that is slow, or stands still for a while, is no hang; running out of memory ends the server and not the board."""

import re
import socket
import struct
import subprocess
import time

import emulated_boards
from emulated_boards import Options
from harness import ROOT, Failure, run, tripod_cluster
from project import llvm
from workload import Writer, nothing_lost, present

ON_REQUEST = True
OPTIONS = Options(boards=("qemu-virt",), reboots=True, debugger=True, kernel_arguments="sysrq_always_enabled=1",
                  devices=("-device", "i6300esb", "-watchdog-action", "reset"),
                  overrides={("board", "memory-max"): "64Mi"})
PROGRAM = ROOT / "build/aarch64/firmware/tripod"
CODE_BYTES = 96
RAM_BEGIN, RAM_BYTES, PAGE = 0x40000000, 256 << 20, 4096
BRANCH_TO_ITSELF = bytes.fromhex("00000014")
LOAD_FROM_NULL = struct.pack("<2I", 0xd2800000, 0xf9400000)  # x0 = 0; x0 = *x0
# x0 to x3 = 0; x8 = the number of ppoll(2); svc; branch to the beginning
BLOCK_FOREVER = struct.pack("<7I", 0xd2800000, 0xd2800001, 0xd2800002, 0xd2800003, 0xd2800928, 0xd4000001, 0x17fffffa)
BACK_SECONDS = 240
DISK_STANDS_SECONDS = 45  # more than the silence that process 1 bears from a server


class Debugger:
    """QEMU's stub of GDB's remote protocol; the machine stands still until it is let go."""

    def __init__(self, board):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.settimeout(20)
        self.socket.connect(str(board.debugger_socket))

    def ask(self, text):
        data = text.encode()
        self.socket.sendall(b"+$" + data + b"#%02x" % (sum(data) & 255))
        answer = b""
        while b"#" not in answer[:-2]:
            answer += self.socket.recv(4096)
        answer = answer[answer.index(b"$") + 1:answer.index(b"#")].decode()
        if answer.startswith("E") or not answer:
            raise Failure(f"the debugger's stub answers {answer!r} to {text}")
        return answer

    def write_physical(self, address, data):
        self.ask("Qqemu.PhyMemMode:1")
        self.ask(f"M{address:x},{len(data):x}:{data.hex()}")

    def let_go(self):
        self.ask("D")
        self.socket.close()


def code_of(symbol):
    """The first bytes of a function, no further than to the end of their page, and where in the page they are."""
    symbols = subprocess.check_output([llvm("llvm-nm"), "--demangle", f"{PROGRAM}.debug"], text=True)
    address = int(re.search(rf"(?m)^([0-9a-f]+) . {re.escape(symbol)}(?:\[abi:cxx11\])?\(", symbols)[1], 16)
    text = re.search(r" \.text +PROGBITS +(\w+) (\w+)", subprocess.check_output([llvm("llvm-readelf"), "-S", PROGRAM], text=True))
    at = address - int(text[1], 16) + int(text[2], 16)
    return PROGRAM.read_bytes()[at:at + min(CODE_BYTES, PAGE - at % PAGE)], at % PAGE


def hang(t, board, symbol, patch=BRANCH_TO_ITSELF):
    """The function never returns from its next call on, also in a new process. Returns a function that restores its code."""
    code, in_page = code_of(symbol)
    assert len(code) >= len(patch), f"{symbol} is too near the end of its page"
    memory = t.folder / "memory"
    emulated_boards.monitor(board.monitor, "pmemsave", {"val": RAM_BEGIN, "size": RAM_BYTES, "filename": str(memory)})
    data = memory.read_bytes()
    memory.unlink()
    places, at = [], data.find(code)
    while at >= 0:
        places.append(at)
        at = data.find(code, at + 1)
    places = [place for place in places if place % PAGE == in_page]
    if not places:
        raise Failure(f"the code of {symbol} is not in the board's memory")

    def write(instructions):
        debugger = Debugger(board)
        for place in places:
            debugger.write_physical(RAM_BEGIN + place, instructions)
        debugger.let_go()
    write(patch)
    return lambda: write(code[:len(patch)])


def started_again(t, board, boots, seconds):
    """It has begun once more, and serves."""
    begin = time.monotonic()
    t.eventually(f"{board.name} starts again\n{board.log_tail(20)}", lambda: board.boots() > boots, seconds, 0.5)
    took = time.monotonic() - begin
    t.cluster.wait_ready(BACK_SECONDS)
    return took


def test_a_disk_that_stands_still_or_is_slow_reboots_nothing(t):
    board = t.cluster.board(1)
    if "watchdog device=" not in board.console_text() or "i6300" not in board.console_text():
        raise Failure(f"no watchdog on the console:\n{board.log_tail(60)}")
    namespace = t.namespace()
    writer = Writer(t.cluster, board.address, 6444, namespace, "slow", timeout=DISK_STANDS_SECONDS + 60)
    writer.start()
    t.eventually("writes", lambda: len(writer.acknowledged) > 5, 60, 0.1)
    board.disk.send(tripod_cluster.signal.SIGSTOP)
    time.sleep(1)
    before = len(writer.acknowledged)
    time.sleep(DISK_STANDS_SECONDS)
    during = len(writer.acknowledged) - before
    board.disk.send(tripod_cluster.signal.SIGCONT)
    t.eventually("writes go on", lambda: len(writer.acknowledged) > before + 5, 60, 0.1)
    acknowledged = writer.finish()
    if during > 1 or board.boots() != 1 or "server ended" in board.console_text():
        raise Failure(f"{during} writes were acknowledged while the disk stood, {board.boots()} starts\n{board.log_tail(40)}")
    nothing_lost(acknowledged, present(t, namespace, 1))
    if not board.stop(90):
        raise Failure(f"the power button did nothing:\n{board.log_tail()}")
    board.disk.stop()
    t.cluster.options.syncs = 3
    board.start()
    t.cluster.options.syncs = None
    t.cluster.wait_ready(BACK_SECONDS)
    writer = Writer(t.cluster, board.address, 6444, namespace, "slower", timeout=60)
    writer.start()
    time.sleep(60)
    acknowledged += writer.finish()
    if board.boots() != 1 or "server ended" in board.console_text():
        raise Failure(f"{board.boots()} starts on a card of 3 flushes a second\n{board.log_tail(40)}")
    nothing_lost(acknowledged, present(t, namespace, 1))
    print(f"         {len(acknowledged)} writes; the disk stood still for {DISK_STANDS_SECONDS} s, then made 3 flushes a second")


def test_a_server_that_spins_is_restarted_without_a_reboot(t):
    board = t.cluster.board(1)
    boots, ended = board.boots(), board.console_text().count("server ended")
    restore = hang(t, board, "tripod::boards::send_heartbeat")
    begin = time.monotonic()
    t.eventually("the server has ended", lambda: board.console_text().count("server ended") > ended, 120, 0.5)
    took = time.monotonic() - begin
    restore()
    t.cluster.wait_ready(BACK_SECONDS)
    if board.boots() != boots or "the event loop hangs" not in board.console_text():
        raise Failure(f"{board.boots() - boots} more starts, or it was not the hang detector:\n{board.log_tail(60)}")
    print(f"         the server ended {took:.0f} s after its loop hung")


def test_the_backtrace_of_a_crash_resolves_to_function_names(t):
    board = t.cluster.board(1)
    ended = board.console_text().count("server ended")
    restore = hang(t, board, "tripod::boards::send_heartbeat", LOAD_FROM_NULL)
    t.eventually("the server has ended", lambda: board.console_text().count("server ended") > ended, 120, 0.1)
    restore()
    t.cluster.wait_ready(BACK_SECONDS)
    line = re.search(r"backtrace: signal 11 .*", board.console_text())[0]
    frames = run([ROOT / "tools/symbolize", "--symbols", f"{PROGRAM}.debug"], stdin=line).out
    print(frames)
    assert re.search(r"(?s)#0 +\w+ tripod::boards::send_heartbeat.* uv_run\n.* tripod::cli::run_command.* main\n", frames), frames


def test_a_server_that_blocks_is_noticed_by_process_1(t):
    board = t.cluster.board(1)
    boots = board.boots()
    hang(t, board, "tripod::boards::send_heartbeat", BLOCK_FOREVER)
    took = started_again(t, board, boots, 120)
    for text in ("the server's loop has hung for", "rebooting"):
        if text not in board.console_text():
            raise Failure(f"`{text}` is not on the console:\n{board.log_tail(60)}")
    print(f"         started again {took:.0f} s after its loop hung")


def test_a_process_1_that_hangs_is_noticed_by_the_watchdog(t):
    board = t.cluster.board(1)
    boots, said = board.boots(), board.console_text().count("rebooting")
    hang(t, board, "tripod::boards::reason_to_reboot")
    took = started_again(t, board, boots, 120)
    if board.console_text().count("rebooting") != said:
        raise Failure(f"process 1 rebooted in order:\n{board.log_tail(60)}")
    print(f"         started again {took:.0f} s after process 1 hung")


def ended_and_back(t, board, text, before):
    t.eventually(f"`{text}` on the console", lambda: board.console_text().count(text) > before, 120, 0.5)
    t.cluster.wait_ready(BACK_SECONDS)


def test_the_kernel_out_of_memory_ends_the_server_and_not_the_board(t):
    """By the kernel's own killer, called over the serial line."""
    board = t.cluster.board(1)
    boots, ended = board.boots(), board.console_text().count("server ended")
    board.type(b"\x01b", b"f")
    ended_and_back(t, board, "server ended", ended)
    if board.boots() != boots or "Out of memory: Killed process" not in board.console_text():
        raise Failure(f"{board.boots() - boots} more starts, or it was not the kernel's killer:\n{board.log_tail(60)}")


def test_a_server_over_its_limit_ends_and_not_the_board(t):
    board = t.cluster.board(1)
    boots = board.boots()
    namespace, text = t.namespace(), "killed for using more than its 64 MiB of memory"
    api, data = t.api(1, timeout=30), "x" * 900_000
    for number in range(120):
        body = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": f"large-{number}"}, "data": {"text": data}}
        try:
            status, answer = api.request("POST", f"/api/v1/namespaces/{namespace}/configmaps", body)
        except OSError:
            break
        if status != 201:
            break
    else:
        raise Failure("over 100 MB are in a server of 64 MiB")
    t.eventually(f"`{text}` on the console\n{board.log_tail(20)}", lambda: text in board.console_text(), 60, 0.5)
    t.eventually("it is started again", lambda: board.console_text().rpartition(text)[2].count("server started"), 120, 0.5)
    if board.boots() != boots:
        raise Failure(f"the board has started again:\n{board.log_tail(60)}")
    print(f"         killed after {number} objects of 900 kB; {board.boots() - boots} more starts of the board")
