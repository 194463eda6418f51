"""Relative links in Markdown lead to files and headings that exist, and the README links to every page of the manual."""

import posixpath
import re

from source import ROOT, Finding, line_of

FENCED = r"(?ms)^ *```.*?^ *```"


def without(pattern, text):
    return re.sub(pattern, lambda match: "\n" * match.group().count("\n"), text)


def anchors_of(text):
    """As GitHub makes them."""
    return {re.sub(r"[^\w -]", "", title).lower().replace(" ", "-") for title in re.findall(r"(?m)^#+ (.*)", without(FENCED, text))}


def check(tree):
    listed = set()
    for path in (path for path in tree if path.endswith(".md")):
        text = without(r"`[^`]*`", without(FENCED, tree[path]))
        for match in re.finditer(r"\]\((?![a-z]+:)([^)#]*)(?:#([^)]*))?\)", text):
            file, anchor = match.groups()
            target = posixpath.normpath(posixpath.join(posixpath.dirname(path), file)) if file else path
            if path == "README.md":
                listed.add(target)
            if target not in tree and (target.startswith(("..", "/")) or not (ROOT / target).exists()):
                yield Finding(path, line_of(text, match.start()), f"{target} does not exist")
            elif anchor and anchor not in anchors_of(tree.get(target, "")):
                yield Finding(path, line_of(text, match.start()), f"{target} has no heading #{anchor}")
    for path in tree:
        if re.fullmatch(r"docs/.*\.md", path) and path not in listed:
            yield Finding(path, 1, "README.md does not link to this page")


BAD = [
    ({"a/a.md": "[`b`](../b.md)"}, "b.md does not exist"),
    ({"a.md": "![b](b.png)"}, "b.png does not exist"),
    ({"a.md": "[b](b.md#two)", "b.md": "# One\n```sh\n# two\n```\n"}, "b.md has no heading #two"),
    ({"a.md": "# One\n\n[two](#two)"}, "a.md:3: a.md has no heading #two"),
    ({"README.md": "", "docs/a.md": ""}, "does not link"),
]
GOOD = [
    {"README.md": "[a](docs/a.md#2a-the-kubelets-folder) [b](https://b.example/c#d) `[&](int x)` [tests](tests)",
     "docs/a.md": "## 2a. The `kubelet`'s folder\n```\n[](auto y)\n```\n"},
]
