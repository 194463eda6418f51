"""The web console of tools/cluster. Its password is kept in the cluster's folder, so that each `up` can print it."""

import contextlib
import http.client
import json
import secrets
import ssl
import subprocess

from supervised_cluster import SupervisedCluster

CONSOLE_PORT = 6446


def accepts(cluster: SupervisedCluster, password: str) -> bool:
    board = cluster.boards[0]
    tls = ssl.create_default_context(cadata="".join(file.read_text() for file in (board.pki / "ca.crt", *board.pki.glob("local-ca.crt"))))
    with contextlib.closing(http.client.HTTPSConnection(board.address, CONSOLE_PORT, timeout=30, context=tls)) as connection:
        connection.request("POST", "/api/login", json.dumps({"password": password}), {"Origin": f"https://{board.address}:{CONSOLE_PORT}"})
        return connection.getresponse().status == 200


def open_console(cluster: SupervisedCluster) -> str:
    """Turns the console on unless it is, and says how to get in. A password that the user has chosen stays."""
    board, file = cluster.boards[0], cluster.folder / "console-password"
    if not file.exists():
        file.touch(0o600)
        file.write_text(f"{secrets.token_hex(10)}\n")
    if not (board.pki / "console.json").exists():
        enabled = subprocess.run([cluster.binary, "console", "enable", "--kubeconfig", cluster.admin_conf, "--password-file", file],
                                 capture_output=True, text=True)
        if enabled.returncode != 0:
            return f"The web console is off: {enabled.stderr.strip()}"
    # These boards share a machine, so each listens only at its own address, and none at the virtual IP.
    url, password = f"https://{board.address}:{CONSOLE_PORT}", file.read_text().strip()
    try:
        is_current = accepts(cluster, password)
    except (OSError, http.client.HTTPException) as error:
        return f"The web console does not answer at {url}: {error}"
    how = f"Its password is {password}" if is_current else "Its password was changed; `tripod console enable` prints a new one."
    return f"The web console is at {url} (accept the browser's warning). {how}"
