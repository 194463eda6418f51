"""The cluster of tools/cluster. Its boards run under `tripod supervise`, so they have the management API.

As on real boards, each has its own copy of the keys, and its settings belong to it: `tripod config` and `tripod certs` change them, so
they are written only once."""

import contextlib
import os
import shutil
import signal
from pathlib import Path
from typing import Any

from tripod_cluster import Board, Cluster, ClusterError, Member, Store, https_get, render_ini, resident_bytes_of, wait_for

MANAGEMENT_PORT = 6445


def children_of(pid: int) -> list[int]:
    children = []
    for process in Path("/proc").glob("[0-9]*"):  # a pattern with /stat would raise for a process that has just ended
        with contextlib.suppress(OSError):
            if int((process / "stat").read_text().rpartition(") ")[2].split()[1]) == pid:
                children.append(int(process.name))
    return children


def command_line(pid: int) -> list[bytes]:
    """Empty once the process has ended."""
    with contextlib.suppress(OSError):
        return Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0")[:-1]
    return []


class Supervised(Member):
    """pid() is the supervisor's."""

    config: Path
    data: Path

    def supervise(self, cluster: Cluster, address: str) -> None:
        self.command = [str(cluster.binary), "supervise", "--config", str(self.config), "--listen", address, "--shared-machine"]
        self.pki: Path = self.data / "pki"
        self.log_offset = 0

    def start(self) -> None:
        self.log_offset = self.log_file.stat().st_size if self.log_file.exists() else 0
        super().start()

    def send(self, signal_number: int) -> int | None:
        """A power cut or a pause strikes the server, too. SIGTERM is the supervisor's to pass on."""
        pid: int | None = self.pid()
        if not pid or signal_number == signal.SIGTERM:
            return super().send(signal_number)  # type: ignore[no-any-return]
        os.kill(pid, signal.SIGSTOP)  # it must not start another server meanwhile
        children = children_of(pid)
        for each in [*children, pid]:
            with contextlib.suppress(ProcessLookupError):
                os.kill(each, signal_number)
        if signal_number == signal.SIGKILL:
            wait_for(f"the server of {self.name} ends", lambda: not any(map(command_line, children)), 5, 0.02)
        return pid

    def runs_old_build(self) -> bool:
        """Also true of a server that runs without a supervisor."""
        return bool(super().runs_old_build() or (self.pid() and self.pid() == self.server_pid()))

    def server_pid(self) -> int | None:
        pid = self.pid()
        return next((each for each in [pid, *children_of(pid)] if command_line(each)[1:2] == [b"run"]), None) if pid else None

    def resident_bytes(self) -> int:
        return int(resident_bytes_of(self.server_pid() or self.pid()))

    def server_failed(self) -> bool:
        """Whether the server has ended unasked since this program started the board."""
        if not self.child:
            return False
        with open(self.log_file, "rb") as log:
            log.seek(self.log_offset)
            return any(b"server ended" in line and b"again_in_ms" in line for line in log)

    def has_keys(self) -> bool:
        return (self.pki / "ca.crt").exists()

    def was_reset(self) -> bool:
        return self.pki.is_dir() and not self.has_keys() and not self.config.read_text()


class SupervisedBoard(Supervised, Board):
    def __init__(self, cluster: Cluster, number: int, address: str) -> None:
        Board.__init__(self, cluster, number, address)
        self.supervise(cluster, address)


class SupervisedStore(Supervised, Store):
    def __init__(self, cluster: Cluster, number: int, address: str) -> None:
        Store.__init__(self, cluster, number, address)
        self.supervise(cluster, address)


class SupervisedCluster(Cluster):
    boards: list[SupervisedBoard]  # type: ignore[assignment]  # nothing adds a plain Board to it

    def __init__(self, folder: Path, addresses: list[str], **options: Any) -> None:
        super().__init__(folder, addresses, **options)
        self.boards = [SupervisedBoard(self, number, address) for number, address in enumerate(self.addresses, 1)]
        if self.topology == "external-tripod":
            self.stores = [SupervisedStore(self, store.number, store.address) for store in self.stores]

    def prepare(self) -> None:
        super().prepare()
        (self.folder / "addresses").write_text("".join(f"{address}\n" for address in self.addresses))

    def provision(self, board: Supervised) -> None:
        """Gives a board that has no keys its settings and its keys."""
        if board.has_keys():
            return
        if board.was_reset():  # the CAs may have been rotated since its certificates were issued
            shutil.rmtree(self.pki / board.name, ignore_errors=True)
            self.make_pki(self.pki)
        board.config.write_text(self.settings_of(board).replace(f"{self.pki}/", f"{board.pki}/"))
        shutil.copy(board.config, board.data / "tripod.ini")  # the commands find the boards' addresses there, as after `tripod adopt`
        others = [each.name for each in [*self.boards, *self.stores] if each is not board]
        shutil.copytree(self.pki, board.pki, ignore=shutil.ignore_patterns("admin.*", "etcd-client.*", "ca.crt", *others),
                        dirs_exist_ok=True)
        shutil.copy(self.pki / "ca.crt", board.pki)  # the last one, so that an interrupted copy is repeated

    def configure(self, board: SupervisedBoard, changes: dict[tuple[str, str], str]) -> None:
        staged = board.config.with_suffix(".new")
        staged.write_text(render_ini(board.config.read_text(), changes))
        staged.replace(board.config)

    def alive(self, board: Board) -> bool:
        if isinstance(board, Supervised) and board.server_failed():
            raise RuntimeError(f"the server of {board.name} ended; its log ends with\n{board.log_tail(10)}")
        return bool(super().alive(board))

    def wait_management_api(self, timeout: float = 15) -> None:
        for board in [each for each in [*self.boards, *self.stores] if isinstance(each, Supervised)]:
            try:
                wait_for(f"the management API of {board.name} answers",
                         lambda b=board: https_get(b.address, MANAGEMENT_PORT, "/v1/status", self.tls(), 5)[0] == 200, timeout)
            except ClusterError as error:
                raise ClusterError(f"{error}; its log ends with\n{board.log_tail(10)}") from None
