"""The dependency diagram of the house: who may include and link whom.

cli, main -> console -> operations -> backup, migration, monitor -> claims -> admin, appliance -> management -> node -> apps, update, balancer,
alerts, fencing, storage, kubelet, network, scheduler, controllers -> election, apiserver -> kube, etcd -> platform
"""

import re

from source import Finding, includes_of, is_cpp, line_of

BASE = {"platform/base"}
OS = BASE | {"platform/os"}
FLOW = OS | {"platform/async"}

# folder -> folders it may use, beside itself. A sub-folder belongs to the longest name that is listed.
PLATFORM = {
    "platform/base": set(),
    "platform/os": BASE | {"platform/async"},
    "platform/async": OS,
    "platform/json": BASE,
    "platform/yaml": BASE | {"platform/json"},
    "platform/quota": FLOW,
    "platform/sensors": FLOW,
    "platform/ini": OS,
    "platform/dns": FLOW,
    "platform/snappy": BASE,
    "platform/zlib": BASE,
    "platform/sqlite": OS,
    "platform/pki": OS | {"platform/tls"},
    "platform/tls": FLOW | {"platform/pki", "platform/quota"},
    "platform/http": FLOW | {"platform/tls", "platform/quota"},
    "platform/https": FLOW | {"platform/pki", "platform/tls", "platform/http", "platform/quota"},
    "platform/archive": BASE | {"platform/http"},
    "platform/grpc": FLOW | {"platform/tls", "platform/http", "platform/quota"},
    "platform/regex": BASE,
    "platform/websocket": BASE,
    "platform/spdy": BASE,
    "platform/linux": FLOW | {"platform/sqlite", "platform/tls"},
    "platform/sim": FLOW | {"platform/sqlite", "platform/tls"},
    "platform/boards": FLOW | {"platform/linux", "platform/dns"},
}
PORTS = {"platform/linux", "platform/sim", "platform/boards"}  # only what composes a program picks one
PLAIN = set(PLATFORM) - PORTS

FIRMWARE = {
    "firmware/etcd": PLAIN | {"platform/snappy"},
    "firmware/etcd/raft": OS | {"platform/snappy", "platform/sqlite", "firmware/etcd"},
    "firmware/kube": PLAIN,
    "firmware/protocol": PLAIN,
    "firmware/web": PLAIN,
    "firmware/apiserver": PLAIN | {"firmware/kube", "firmware/etcd"},
    "firmware/election": PLAIN | {"firmware/kube"},
    "firmware/controllers": PLAIN | {"firmware/kube", "firmware/election"},
    "firmware/scheduler": PLAIN | {"firmware/kube", "firmware/election"},
    "firmware/balancer": PLAIN,
    "firmware/health": PLAIN | {"firmware/protocol", "firmware/kube"},
    "firmware/alerts": PLAIN | {"firmware/protocol", "firmware/health"},
    "firmware/fencing": PLAIN | {"firmware/kube"},
    "firmware/storage": PLAIN | {"firmware/kube", "firmware/etcd"},
    "firmware/kubelet/images": PLAIN,
    "firmware/network": PLAIN | {"firmware/kube", "firmware/balancer"},
    "firmware/kubelet": PLAIN | {"firmware/kube", "firmware/network", "firmware/protocol"},
}
FIRMWARE["firmware/update"] = PLAIN | {"platform/boards", "firmware/kube", "firmware/apiserver"}
FIRMWARE["firmware/apps"] = PLAIN | {"firmware/protocol", "firmware/health", "firmware/kube", "firmware/apiserver", "firmware/controllers",
                                     "firmware/scheduler", "firmware/kubelet"}
COMPOSED = set(PLATFORM) | set(FIRMWARE)
# The operations reach the world through platform/os. DOORS names the exceptions; only backup has jobs that need a Linux board.
BELOW_OPERATIONS = COMPOSED - {"platform/linux", "platform/sim"} | {"firmware/node", "firmware/management"}
CLAIMS = BELOW_OPERATIONS | {"firmware/admin", "firmware/claims"}
FIRMWARE |= {
    "firmware/node": COMPOSED,
    "firmware/management": set(PLATFORM) | {"firmware/protocol", "firmware/alerts", "firmware/node", "firmware/etcd"},
    "firmware/admin": BELOW_OPERATIONS,
    "firmware/claims": BELOW_OPERATIONS | {"firmware/admin"},
    "firmware/monitor": CLAIMS,
    "firmware/backup": CLAIMS,
    "firmware/migration": CLAIMS | {"platform/linux"},
    "firmware/operations": CLAIMS | {"firmware/backup", "firmware/migration"},
    "firmware/console": set(PLATFORM) | {"firmware/protocol", "firmware/health", "firmware/node", "firmware/management", "firmware/admin",
                                         "firmware/backup", "firmware/operations", "firmware/web"},
    # Process 1; the server and the monitor are its children.
    "firmware/appliance": set(PLATFORM) | {"firmware/protocol", "firmware/node", "firmware/management", "firmware/update"},
    "firmware/cli": COMPOSED | CLAIMS | {"firmware/monitor", "firmware/operations", "firmware/appliance", "firmware/console"},
    "firmware": COMPOSED | {"firmware/node", "firmware/appliance", "firmware/cli"},  # main.cpp
}
TOOLS = {"tools": set(PLATFORM) | {"firmware/kube", "firmware/kubelet", "tools/load"}, "tools/load": set(PLATFORM),
         "tools/etcd-load": set(PLATFORM) | {"firmware/etcd", "tools/load"}}
ALLOWED = PLATFORM | FIRMWARE | TOOLS

# Through these names only: (user, used) -> allowed prefixes of included files.
PURE_BOARDS = ("platform/boards/net/ip.h", "platform/boards/net/network_plan.h", "platform/boards/replication/layout.h",
               "platform/boards/update/update_file.h")
DOORS = {
    **{(f"firmware/{layer}", "platform/boards"): PURE_BOARDS for layer in ("admin", "claims", "monitor", "migration")},
    # The owner's editor and browser, and the input of a board's probe.
    ("firmware/operations", "platform/boards"): (*PURE_BOARDS, "platform/boards/system/host.h", "platform/boards/system/files.h"),
    ("firmware/migration", "platform/linux"): ("platform/linux/files/",),  # locks and resumed files in an export's folder
    ("firmware/network", "firmware/balancer"): ("firmware/balancer/address/contest.h",),
    ("firmware/kubelet", "firmware/network"): ("firmware/network/pod_network.h",),
    ("firmware/kubelet", "firmware/protocol"): ("firmware/protocol/replaced_data.h",),
    ("tools/etcd-load", "firmware/etcd"): ("firmware/etcd/api/",),
    ("firmware/update", "firmware/apiserver"): ("firmware/apiserver/request/identity.h",),
    ("firmware/apiserver", "firmware/etcd"): ("firmware/etcd/client.h", "firmware/etcd/api/"),
    ("firmware/storage", "firmware/etcd"): ("firmware/etcd/client.h", "firmware/etcd/api/"),
    ("firmware/etcd/raft", "platform/os"): ("platform/os/uncached_file.h",),
    ("firmware/etcd/raft", "firmware/etcd"): ("firmware/etcd/raft/", "firmware/etcd/api/wire.h"),
}

# The order inside a folder, lowest first: each room uses only those before it. "." are the folder's own files but those that are
# named, which others see of it.
ROOMS = {
    "firmware/etcd": ("api", "auth", "raft", "mvcc", "version.h", "options.h", "client.h", "join.h", "peer", "remote", "server", ".",
                      "backup", "rpc"),
    "firmware/etcd/server": ("origin", "ground.h", "consensus", "history", "upkeep", "snapshots", "repair", "."),
    "firmware/apiserver": ("request", "catalog", "watch_cache", "webhooks", "answer", "printers", "kinds", "registry", "auth", "admission",
                           "resources", "custom", "discovery", "doors", "usage", "aggregation", "audit", "fairness", "."),
    "firmware/admin": ("text.h", "errors.h", "plan.h", "console.h", "wait.h", "api", "checkpoint.h", "context.h", "boards", "changes", "consoles", "."),
    "firmware/backup": ("sink.h", "stored_backup.h", "backup_file.h", "lease.h", "volume_transfer.h", "backup.h", "commands.h", "stores", "restic",
                        "targets", "restore", "namespaces", "."),
    "firmware/claims": ("objects", "volumes"),
    "firmware/migration": ("objects", "storage.h", "report.h", "classify.h", "dependencies.h", "check.h", "checks", ".", "transfer", "folder",
                           "export", "import"),
    "firmware/operations": ("operations.h", "provisioning", "apps", "cluster", "volumes", "settings", "setup", "deploy", "app_control", "updates",
                            "status", "."),
    "firmware/kube": (".", "diagnostics", "nodes", "pods", "volumes", "ingress", "values", "match", "schema", "structural", "cel", "decode", "protobuf", "patch", "fields", "defaults", "quota",
                      "validation", "openapi",
                      "bootstrap", "dns", "client"),
}

# Deciding code: files -> the only places they may include from.
PURE = [(r"firmware/etcd/raft/(?!log_store/|codec|packing)", ("firmware/etcd/raft/", "platform/base/")),
        (r"firmware/health/apps/", ("firmware/health/", "firmware/protocol/", "firmware/kube/object.h", "firmware/kube/client/resource.h",
                                    "firmware/kube/ingress/", "firmware/kube/match/", "firmware/kube/values/", "platform/base/", "platform/json/")),
        (r"firmware/health/(?!apps/)", ("firmware/health/", "firmware/protocol/", "firmware/kube/values/", "platform/base/", "platform/json/"))]

# library -> (headers, folders that wrap it)
LIBRARIES = {
    "uv": (r"uv\.h|uv/", {"platform/linux"}),
    "mbedtls": (r"mbedtls/|psa/", {"platform/tls", "platform/pki"}),
    "sqlite": (r"sqlite3\.h", {"platform/sqlite", "platform/linux", "platform/sim"}),
    "inih": (r"ini\.h|INIReader\.h", {"platform/ini"}),
    "nghttp2": (r"nghttp2/", {"platform/http"}),
    "llhttp": (r"llhttp\.h", {"platform/http"}),
    "boost_json": (r"boost/", {"platform/json"}),
    "yaml": (r"yaml\.h", {"platform/yaml"}),
    "nettle": (r"nettle/", {"platform/tls", "platform/pki", "platform/base"}),
    "re2": (r"re2/|absl/", {"platform/regex"}),
    "snappy": (r"snappy\.h", {"platform/snappy"}),
    "lzma": (r"lzma\.h", {"platform/archive"}),
    "zstd": (r"zstd\.h", {"platform/archive"}),
    "nftnl": (r"libnftnl/|libmnl/", {"platform/boards"}),
    "zlib": (r"zlib\.h", {"platform/http", "platform/spdy", "platform/zlib"}),
    "gtest": (r"gtest/|gmock/", set()),
}


def folder_of(path):
    """The listed folder that `path` belongs to, or its first two parts when none is."""
    parts = path.split("/")
    if len(parts) == 2 and parts[0] == "firmware":
        return "firmware"
    for length in range(len(parts) - 1, 0, -1):
        name = "/".join(parts[:length])
        if name in ALLOWED and name != "firmware":
            return name
    return "/".join(parts[:2])


def may_use(user, used):
    if user == used or used in ALLOWED[user]:
        return True
    # A part of a folder and its whole are one layer, unless the part has a stricter row of its own.
    return used.startswith(user + "/") or any(used.startswith(a + "/") for a in ALLOWED[user])


def problem(user_path, used_path):
    user, used = folder_of(user_path), folder_of(used_path)
    if used_path == "firmware/protocol/faults.h" and user.startswith("firmware/"):
        return None  # every component may report a fault
    if user not in ALLOWED:
        return f"{user} is not in the diagram; give it a row in tests/lint/layers.py"
    if used not in ALLOWED:
        return f"{used} is not in the diagram; give it a row in tests/lint/layers.py"
    if not may_use(user, used):
        return f"{user} must not use {used} (the diagram is in tests/lint/layers.py)"
    for (who, whose), doors in DOORS.items():
        if user == who and used.startswith(whose) and not used_path.startswith(doors):
            return f"{user} reaches {whose} only through {' and '.join(doors)}"
    return None


def impure(path, used_path):
    for files, allowed in PURE:
        if re.match(files, path) and not used_path.startswith(allowed):
            return f"deciding code is pure and includes only {' and '.join(allowed)}"
    return None


def room_of(house, path):
    """The room of a file below `house`."""
    room, _, rest = path.removeprefix(house + "/").partition("/")
    return room if rest or room in ROOMS[house] else "."


def climbs(path, used_path):
    """What is wrong with this include inside one house."""
    for house, order in ROOMS.items():
        if not path.startswith(house + "/") or not used_path.startswith(house + "/"):
            continue
        user, used = room_of(house, path), room_of(house, used_path)
        for room in (user, used):
            if room not in order:
                return f"{house}/{room} has no place in the order; add it to ROOMS in tests/lint/layers.py"
        if order.index(used) > order.index(user):
            return f"{house}/{user} stands below {house}/{used} and must not use it (ROOMS in tests/lint/layers.py)"
    return None


def check_includes(path, text):
    for line, name, is_system in includes_of(text):
        if is_system:
            for library, (headers, folders) in LIBRARIES.items():
                if re.match(headers, name) and folder_of(path) not in folders and not path.startswith("tests/"):
                    where = ", ".join(sorted(folders)) or "tests"
                    yield Finding(path, line, f"<{name}>: {library} is wrapped by {where}; use its interface")
        elif not name.startswith(("firmware/", "platform/", "tools/", "tests/")):
            yield Finding(path, line, f'"{name}": write the path from the root of the tree')
        elif not path.startswith("tests/"):
            if name.startswith("tests/"):
                yield Finding(path, line, f'"{name}": the product knows nothing of its tests')
            elif found := problem(path, name) or impure(path, name) or climbs(path, name):
                yield Finding(path, line, found)


DECLARATION = re.compile(r"tripod_(library|program)\(\s*(\S+)([^)]*)\)")


def check_links(tree):
    """The CMake edges, target by target."""
    lists = {p: re.sub(r"#[^\n]*", "", t) for p, t in tree.items()
             if p.endswith("CMakeLists.txt") and not p.startswith("tests/")}
    home = {}
    for path, text in lists.items():
        for kind, name, _ in DECLARATION.findall(text):
            if kind == "library":
                home[f"tripod_{name}"] = path
    for path, text in lists.items():
        for match in DECLARATION.finditer(text):
            line = line_of(text, match.start())
            for target in match.group(3).partition("DEPS")[2].split():
                folder = folder_of(path)
                if target.startswith("dep_"):
                    _, folders = LIBRARIES.get(target[4:], ("", set()))
                    if folder not in folders:
                        yield Finding(path, line, f"{folder} must not link {target}")
                elif target in home:
                    user, used = folder_of(path), folder_of(home[target])
                    if user not in ALLOWED or used not in ALLOWED:
                        missing = user if user not in ALLOWED else used
                        yield Finding(path, line, f"{missing} is not in the diagram of tests/lint/layers.py")
                    elif not may_use(user, used):
                        yield Finding(path, line, f"{user} must not link {target} of {used}")
                elif target.startswith("tripod_"):
                    yield Finding(path, line, f"{target} is declared by no tripod_library")


def check(tree):
    for path, text in tree.items():
        if is_cpp(path) and path.startswith(("firmware/", "platform/", "tools/", "tests/")):
            yield from check_includes(path, text)
    yield from check_links(tree)


BAD = [
    ({"platform/http/a.cpp": '#include "firmware/kube/object.h"\n'}, "platform/http must not use firmware/kube"),
    ({"platform/base/a.h": '#include "platform/os/clock.h"\n'}, "platform/base must not use platform/os"),
    ({"firmware/etcd/rpc/a.cpp": '#include "firmware/kube/object.h"\n'}, "must not use firmware/kube"),
    ({"firmware/etcd/raft/core.cpp": '#include "platform/async/task.h"\n'}, "firmware/etcd/raft must not use"),
    ({"firmware/etcd/raft/core.cpp": '#include "platform/sqlite/database.h"\n'}, "deciding code is pure"),
    ({"firmware/etcd/raft/codec.cpp": '#include "firmware/etcd/member.h"\n'}, "only through firmware/etcd/raft/"),
    ({"firmware/controllers/a.cpp": '#include "firmware/etcd/client.h"\n'}, "must not use firmware/etcd"),
    ({"firmware/apiserver/a.cpp": '#include "firmware/etcd/member.h"\n'}, "only through firmware/etcd/client.h"),
    ({"firmware/balancer/a.cpp": '#include "firmware/kube/object.h"\n'}, "must not use firmware/kube"),
    ({"firmware/apiserver/a.cpp": '#include "platform/linux/loop.h"\n'}, "must not use platform/linux"),
    ({"tools/hollow-node/a.cpp": '#include "firmware/apiserver/store.h"\n'}, "tools must not use firmware/apiserver"),
    ({"firmware/other/a.cpp": '#include "platform/base/bytes.h"\n'}, "is not in the diagram"),
    ({"firmware/kube/a.cpp": "#include <boost/json.hpp>\n"}, "boost_json is wrapped by platform/json"),
    ({"platform/os/a.cpp": "#include <uv.h>\n"}, "uv is wrapped by platform/linux"),
    ({"platform/os/a.cpp": '#include "clock.h"\n'}, "write the path from the root"),
    ({"firmware/etcd/CMakeLists.txt": "tripod_library(etcd SOURCES a.cpp\n  DEPS tripod_kube)\n",
      "firmware/kube/CMakeLists.txt": "tripod_library(kube SOURCES b.cpp)\n"}, "must not link tripod_kube"),
    ({"firmware/apiserver/catalog/a.h": '#include "firmware/apiserver/watch_cache/cache.h"\n'}, "stands below"),
    ({"firmware/etcd/options.h": '#include "firmware/etcd/member.h"\n'}, "stands below"),
    ({"firmware/etcd/server/ground.h": '#include "firmware/etcd/server/leases.h"\n'}, "stands below"),
    ({"firmware/apiserver/other/a.h": '#include "firmware/apiserver/catalog/resource.h"\n'}, "has no place in the order"),
    ({"firmware/etcd/CMakeLists.txt": "tripod_library(etcd SOURCES a.cpp DEPS dep_uv)\n"}, "must not link dep_uv"),
]
GOOD = [
    {"firmware/apiserver/a.cpp": '#include "firmware/etcd/client.h"\n#include "firmware/kube/object.h"\n'},
    {"firmware/main.cpp": '#include "firmware/cli/cli.h"\n#include "platform/linux/loop.h"\n'},
    {"firmware/kube/a.cpp": '// #include "firmware/etcd/client.h"\n'},
    {"firmware/etcd/member.cpp": '#include "firmware/etcd/raft/core.h"\n#include "firmware/etcd/mvcc/store.h"\n'},
]
