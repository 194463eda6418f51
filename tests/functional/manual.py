"""The manual agrees with the product."""

import re

import docs_command
from harness import ROOT, run, tripod_cluster

CLUSTER = False


def test_generated_pages_are_current(t):
    for path, generate in docs_command.PAGES.items():
        assert (ROOT / path).read_text() == generate(), f"{path} is out of date: run tools/docs"


def test_every_setting_is_listed(t):
    offered = set(re.findall(r"(?m)^(\w[\w-]*)\.(.*)", run([tripod_cluster.program("tripod"), "__complete", "config", "set"]).out))
    assert offered == set(docs_command.settings())


def test_every_setting_has_a_text(t):
    missing = [(section, key) for (section, key), text in docs_command.descriptions().items() if key and not text]
    assert not missing, f"no comment above these keys in the example files of config/: {missing}"


def example_commands(text):
    """In a block with output, only the lines after a prompt are commands."""
    for language, block in re.findall(r"(?ms)^ *```(\w*)(.*?)^ *```", text):
        prompt = r"\$ " if language == "console" else ""
        yield from re.findall(rf"(?m)^ *{prompt}(?:sudo )?tripod ([^#|\n]*)", block.replace("\\\n", ""))


def test_examples_name_only_commands_flags_and_settings_that_exist(t):
    commands, settings, checked = list(docs_command.commands()), docs_command.settings(), 0
    for page in [ROOT / "README.md", *(ROOT / "docs").rglob("*.md")]:
        for line in example_commands(page.read_text()):
            flags = [command.flags() for command in commands if f"{line} ".startswith(f"{command.name} ")]
            is_component = line.startswith(("etcd ", "kube-"))  # their flags are upstream's
            assert flags and (is_component or set(re.findall(r"--[\w.-]+", line)) <= set().union(*flags)), (page.name, line)
            assert set(re.findall(r"[ \[](\w[\w-]*)\.([\w-]+)=", line.partition(" --")[0])) <= set(settings), (page.name, line)
            checked += 1
    assert checked > 40
