"""The first partition of a UEFI image, as platform/boards/update/systemd_boot.h goes on with it."""

ENTRY_BYTES = 512
COPIED = ("vmlinuz", "initramfs.gz", "cmdline.txt")  # from a slot, since the loader reads only its own partition
LOADER_CONF = b"timeout 0\nauto-entries no\n"


def entry(command_line: str, trial: bool) -> bytes:
    text = (f"title tripod, slot a\nsort-key {'1-trial' if trial else '2-default'}\nlinux /slot-a/vmlinuz\ninitrd /slot-a/initramfs.gz\n"
            f"options {command_line} tripod.slot=2\n")
    return text.encode().ljust(ENTRY_BYTES, b"\n")


def settings(command_line: str) -> dict[str, bytes]:
    """The first start takes the counted entry, and so shows whether the firmware can rename a file."""
    return {"loader/loader.conf": LOADER_CONF, "loader/entries/default.conf": entry(command_line, False),
            "loader/entries/trial+1.conf": entry(command_line, True)}
