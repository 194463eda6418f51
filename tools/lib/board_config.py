"""Values of a tripod.ini, read as the board reads them (docs/reference/configuration.md). Finding mistakes is left to `tripod check-config`."""

import codecs
import re
from pathlib import Path

BLANKS = " \t\r\n\v\f\u00a0\u200b\ufeff\x1a"
QUOTES = {'"': '"', "'": "'", "\u201c": "\u201d", "\u2018": "\u2019", "\u201e": "\u201c", "\u201d": "\u201d"}
QUOTED = "|".join(f"{opening}[^{closing}]*{closing}" for opening, closing in QUOTES.items())
ITEM = re.compile(f"[{BLANKS}]*(?P<quoted>{QUOTED})[{BLANKS}]*|(?P<plain>.*?)(?=,|[{BLANKS}]+[#;]|$)")


def parse_value(written: str) -> str:
    """Without its quotes and its comment."""
    rest = written.strip(BLANKS)
    if re.match(f";|#+[{BLANKS}]", rest):
        return ""
    items = []
    while item := ITEM.match(rest):
        items.append(item["quoted"][1:-1] if item["quoted"] else item["plain"])
        if not rest.startswith(",", item.end()):
            break
        rest = rest[item.end() + 1:]
    return ",".join(items)


def read(file: Path) -> dict[tuple[str, str], str]:
    """(section, key) -> value"""
    data = file.read_bytes()
    wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    text = data.decode("utf-16" if wide else "utf-8", errors="replace")
    values, section = {}, ""
    for written in text.split("\n" if "\n" in text else "\r"):
        line = written.strip(BLANKS)
        if head := re.match(r"\[([^]]*)\]", line):
            section = head[1].strip(BLANKS).lower()
        elif entry := re.match(r"([^#;=:][^=:]*)[=:](.*)", line):
            values[section, entry[1].strip(BLANKS).lower()] = parse_value(entry[2])
    return values
