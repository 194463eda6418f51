"""The labels of tools/test: what each one builds, and which labels stand for others."""

from project import HOST_ARCH, preset_for

SANITIZED = ["unit", "scenario", "sim", "fuzz-smoke", "vectors"]
CTEST_LABELS = [*SANITIZED, "oracle"]
EMULATORS = {"aarch64": "qemu-aarch64", "armhf": "qemu-arm"}
CROSS_TESTS, CROSS_TESTED = [f"{preset}-tests" for preset in EMULATORS], ["unit", "vectors"]  # presets, and their labels of ctest
UNOPTIMIZED = "aarch64-unoptimized"  # only the file of boot-arm64 needs this build
# In a server, only platform/linux starts threads. So ThreadSanitizer watches its tests, and real boards that use all their worker queues.
TSAN_PROGRAM, TSAN_FILES = "platform_linux_test", ["etcdctl_basics", "crash_recovery", "server_side_apply"]

BOARD = ["tripod", "hollow-node"]
CLIENTS = [*BOARD, "etcd-load", "api-load", "balancer-load", "history_check", "faulty_board", "crashes"]
NATIVE = {preset_for(HOST_ARCH): ["tripod"]}  # what tools/release and tools/image take
# label -> preset -> targets
BUILDS: dict[str, dict[str, list[str]]] = {
    "lint": {},
    "lint-changed": {},
    **{label: {"release": [f"tests-{label}"]} for label in CTEST_LABELS},
    "sim-smoke": {"release": ["tests-sim"]},
    "sanitizers": {"dev": [f"tests-{label}" for label in SANITIZED]},  # and the oracle, if that is chosen, too
    "tsan": {"tsan": [*BOARD, TSAN_PROGRAM]},
    "programs": {"release": ["all"]},
    "functional-smoke": {"release": BOARD},
    "functional-ci": NATIVE | {"release": CLIENTS},
    "functional-stress": {"release": CLIENTS},
    "siege": {"release": BOARD},
    **{preset: {preset: ["tripod"]} for preset in EMULATORS},
    **{preset: {preset: [f"tests-{label}" for label in CROSS_TESTED]} for preset in CROSS_TESTS},
    "boot-native": NATIVE | {"release": BOARD},
    "boot-arm64": {"release": BOARD, UNOPTIMIZED: ["tripod"]},
    "boot-arm64-cluster": {"release": BOARD, "aarch64": ["tripod"]},
    "qemu": {"release": BOARD, "aarch64": BOARD, UNOPTIMIZED: ["tripod"]},
    "optimized": NATIVE | {"release": CLIENTS},  # and its steps run tools/optimize
    "original": {"release": BOARD},
    "long": {"release": [*CLIENTS, "property_sim"], "aarch64": BOARD, "armhf": BOARD, UNOPTIMIZED: ["tripod"]},
}
BOOT_FILES = {"boot-native": "generic_image_native", "boot-arm64": "generic_image_single", "boot-arm64-cluster": "generic_image"}
EMULATED = {*BOOT_FILES, "qemu", "optimized", "long"}
MEASURED = {"functional-stress", "siege", "long"}  # their tests overload or measure the machine, so nothing runs beside them

DEFAULT = ["lint-changed", "unit", "scenario", "sim-smoke", "fuzz-smoke", "functional-smoke", "boot-native"]
GROUPS = {
    "ci": [*DEFAULT, "lint", "programs", "vectors", "functional-ci", "boot-arm64"],
    "stress": ["functional-stress", "aarch64", "boot-arm64-cluster"],
    "functional": ["functional-smoke", "functional-ci", "functional-stress"],
    "functional-rest": ["functional-ci", "functional-stress"],
    "boot": ["boot-native", "boot-arm64-cluster"],
    "cross": list(EMULATORS),
    "cross-tests": CROSS_TESTS,
    "all": list(BUILDS),
}


def expand(words: list[str]) -> set[str]:
    return {each for word in words or DEFAULT for each in GROUPS.get(word, [word])}


def targets_of(preset: str, chosen: set[str]) -> list[str]:
    targets = sorted({target for label in chosen for target in BUILDS[label].get(preset, [])})
    return [*targets, "tests-oracle"] if preset == "dev" and {"sanitizers", "oracle"} <= chosen else targets
