"""What a pod showed, as flat {key: text} without what differs between any two runs: ids, times, addresses."""

import re

RANDOM = [(re.compile(pattern), name) for pattern, name in (
    (r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "UID"), (r"\w+://[0-9a-f]{64}", "ID"), (r"\d{4}-\d\d-\d\dT[\d:]{8}Z", "TIME"),
    (r"10\.2(44|50)\.\d+\.\d+", "POD-IP"), (r"kube-api-access-\w{5}", "kube-api-access"), (r"/\.\.[0-9a-f][^/:]*", "/..VERSION"))]
MOUNT_FLAGS = ("ro", "nosuid", "nodev", "noexec")


def without_random(text):
    for pattern, name in RANDOM:
        text = pattern.sub(name, text)
    return text


def flatten(prefix, value):
    """Entries of lists go by their name or type."""
    if isinstance(value, list) and value and isinstance(value[0], dict):
        value = {each.get("name") or each.get("type") or number: each for number, each in enumerate(value)}
    if not isinstance(value, dict):
        yield prefix, str(value)
        return
    for key, each in value.items():
        if each is not None:
            yield from flatten(f"{prefix}.{key}", each)


def of_mount(line):
    fields = line.split()
    point, end = fields[4], fields.index("-")
    yield f"mounts {point} type", fields[end + 1]
    yield f"mounts {point} propagation", " ".join(field.split(":")[0] for field in fields[6:end])
    for flag in MOUNT_FLAGS:
        yield f"mounts {point} {flag}", str(flag in fields[5].split(","))


def of_probe(log):
    section = "log"
    for line in log.splitlines():
        if line.startswith("== "):
            section = line[3:]
            yield f"section {section}", "printed"
        elif section == "mounts":
            yield from of_mount(line)
        else:
            pattern = {"limits": r"(.{25})(.*)", "environment": r"(.*?)=(.*)", "contents": r"(.*?:\d+):(.*)"}.get(section, r"(.*?):(.*)")
            found = re.fullmatch(pattern, line)
            key, value = found.groups() if found else (line, "printed")
            yield f"{section} {key.strip()}", " ".join(value.split())


def observe(record):
    """`record`: {"status", "events", "log", "previous"} as the API gave them."""
    facts = [*flatten("status", record["status"]), *of_probe(record["log"]), ("previous log", record["previous"].strip().split("\n")[-1]),
             *((f"event {each['type']} {each['reason']}: {each['message']}", "recorded") for each in record["events"])]
    return {without_random(key): without_random(value) for key, value in facts if key != "environment PROBE_PID"}
