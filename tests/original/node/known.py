"""Differences that stay, each with its reason. A pattern is matched against the whole line `KEY: ORIGINAL -> OURS`, behind the pod's
lifecycle in brackets where the pattern begins with one. A pod that the node has rejected has the lifecycle `rejected`."""

import re

KNOWN = {
    "Name files and the termination log are in memory, to spare the card.": [
        r"mounts (/etc/(hosts|hostname|resolv.conf)|/dev/termination-log) type: ext4 -> tmpfs"],
    "An image's VOLUME is the container's own folder and not a copy of it, to spare the card.": [
        r"mounts /(data|missing) type: ext4 -> overlay"],
    "crun adds /dev/core, gives /dev/null to the user as it does stdin, and sets the sticky bit on parents of mount points.": [
        r"files /dev/core: None -> symbolic link 777 0 0",
        r"files /dev/null: character special file 666 0 0 -> character special file 666 \d+ \d+",
        r"files (/v|/var/run/secrets(/kubernetes.io)?): directory 755 0 0 -> directory 1755 0 0"],
    "crun masks and protects the same paths of /proc with other mount flags.": [
        r"mounts /proc/[\w-]+ (no(dev|exec|suid): True -> False|ro: False -> True|type: tmpfs -> devtmpfs)"],
    "Each runtime has its own words for a program that is missing.": [
        r"\[no-program\] (event Warning Failed|status.containerStatuses.main.state.terminated.message): .*/missing-program.*"],
    "A refusal by runAsNonRoot does not repeat the names of the pod and the container.": [
        r"event Warning Failed: Error: container( has runAsNonRoot|'s runAsUser) .*",
        r"status.\S+.waiting.message: (.*) \(pod: \S+, container: \w+\) -> \1"],
    "The event says why a container is stopped, also when it is not restarted.": [
        r"\[unhealthy\] event Normal Killing: (Container main failed liveness probe: None -> recorded|Stopping container main: recorded -> None)"],
    "The run before the last is kept until the pod is deleted; the original removes it when the last one ends.": [
        r"\[restarts\] status.containerStatuses.main.lastState.terminated.\w+: None -> .*",
        r"\[restarts\] previous log: (previous terminated container|unable to retrieve) .* -> == end"],
    "A pod reports its resources as a whole since Kubernetes 1.36.": [
        r"status.(allocatedResources|resources.(limits|requests)).(cpu|memory): None -> .*"],
    "A rejected pod has conditions and the node's address, as any failed pod has.": [
        r"\[rejected\] status.(conditions|hostIP)\S*: None -> .*"],
}


def reason_for(lifecycle, difference):
    def matches(pattern):
        return re.fullmatch(pattern, f"[{lifecycle}] {difference}" if pattern.startswith(r"\[") else difference, re.S)
    return next((reason for reason, patterns in KNOWN.items() if any(map(matches, patterns))), None)
