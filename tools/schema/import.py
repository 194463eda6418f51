#!/usr/bin/env python3
"""Imports the API types of a Kubernetes release into text tables, and prints what still lacks a decision.

    tools/schema/import.py CHECKOUT

CHECKOUT is the repository kubernetes/kubernetes at the release's tag. Only facts are taken over: names, types, protobuf
numbers and the tags that carry meaning; no descriptions. The exit code is 1 while a decision is missing.
tools/schema/README.md has the steps, and firmware/kube/schema/README.md the format.
"""

import argparse
import pathlib
import re
import shlex
import sys

import release

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLES = ROOT / "firmware/kube/schema/types"
META = "apimachinery/pkg/apis/meta/v1"
EXTENSIONS = "apiextensions-apiserver/pkg/apis/apiextensions"
AGGREGATOR = "kube-aggregator/pkg/apis/apiregistration"
METRICS = "metrics/pkg/apis/metrics"
# Where types with their own table may be, below k8s.io.
PLACES = ("api/*/v*", EXTENSIONS + "/v*", AGGREGATOR + "/v*", METRICS + "/v*")
# Earlier releases served them. Migrations are stored in that version.
SERVED_BETA = {METRICS + "/v1beta1", "api/storagemigration/v1beta1"}
# Stable versions of groups that no client asks for by name.
NOT_SERVED = {"api/apidiscovery/v2"}

SCALARS = {"string": "string", "bool": "bool", "int32": "int32", "int64": "int64", "int": "int64",
           "float64": "double", "uint32": "int64", "uint8": "int32", "interface{}": "any", "any": "any"}
# Types with an encoding of their own, by package and name.
SPECIAL = {
    "apimachinery/pkg/apis/meta/v1.Time": "time",
    "apimachinery/pkg/apis/meta/v1.MicroTime": "microtime",
    "apimachinery/pkg/apis/meta/v1.Duration": "string",  # in JSON
    "apimachinery/pkg/apis/meta/v1.FieldsV1": "any",
    "apimachinery/pkg/api/resource.Quantity": "quantity",
    "apimachinery/pkg/util/intstr.IntOrString": "intorstring",
    "apimachinery/pkg/util/intstr.Type": "int64",
    "apimachinery/pkg/runtime.RawExtension": "any",
    "apimachinery/pkg/runtime.Object": "any",
    "apimachinery/pkg/types.UID": "string",
    "apimachinery/pkg/types.NodeName": "string",
    "apimachinery/pkg/types.NamespacedName": "string",
    EXTENSIONS + "/v1.JSON": "any",
    EXTENSIONS + "/v1beta1.JSON": "any",
}
# Go types that never travel.
SKIPPED = {"TypeMeta", "InternalEvent", "Time", "MicroTime", "FieldsV1", "Timestamp", "ApplyOptions",
           "GroupVersion", "GroupKind", "JSON", "Patch"}


class Package:
    def __init__(self, path, gates):
        self.path, self.group, self.gates = path, "", gates
        self.version = path.rsplit("/", 1)[1]
        self.table = ".".join(path.split("/")[-2:])
        self.imports = {}   # alias -> package path
        self.aliases = {}   # type -> Go type it stands for
        self.enums = {}     # type -> values, when tagged +enum
        self.lists = {}     # type that is a message of its own around a list -> Go type of the list
        self.structs = {}   # type -> (tags, [field])
        self.constants = {}

    def name(self):
        return "io.k8s." + self.path.replace("/", ".")


def tags_of(comments):
    tags = {}
    for line in comments:
        match = re.match(r"\+(?:k8s:)?([A-Za-z:.]+)(?:=(.*))?$", line)
        if match:
            tags.setdefault(match.group(1), []).append((match.group(2) or "").strip())
    return tags


def parse_struct_tag(text):
    return dict(re.findall(r'(\w+):"([^"]*)"', text))


def read_source(package, text):
    comments, struct, const_type = [], None, None
    in_import = in_const = False
    for raw in text.split("\n"):
        line = raw.strip()
        if line.startswith("//"):
            comments.append(line[2:].strip())
            continue
        if re.match(r"import \($", line):
            in_import = True
        elif re.match(r"const \($", line):
            in_const, const_type = True, None
        elif line == ")":
            in_import = in_const = False
        elif in_import:
            match = re.match(r'(?:(\w+) )?"k8s\.io/(.*)"', line)
            if match:
                path = match.group(2)
                package.imports[match.group(1) or path.rsplit("/", 1)[1]] = path
        elif match := re.match(r'const GroupName = "(.*)"$', line):
            package.group = match.group(1)
        elif match := re.match(r'(?:const )?(\w+)\s+(\w+)\s*=\s*"([^"]*)"$', line):
            if in_const or line.startswith("const "):
                is_off = package.gates.turn_off(tags_of(comments))
                package.constants.setdefault(match.group(2), []).append(match.group(3) + release.OFF * is_off)
        elif match := re.match(r"type (\w+) struct ?\{(\})?$", line):
            struct = []
            package.structs[match.group(1)] = (tags_of(comments), struct)
            if match.group(2):
                struct = None
        elif match := re.match(r"type (\w+) (?:= )?([\w.\[\]*{}]+)$", line):
            tags = tags_of(comments)
            (package.lists if "protobuf.nullable" in tags else package.aliases)[match.group(1)] = match.group(2)
            if "enum" in tags:
                package.enums[match.group(1)] = []
        elif struct is not None and line == "}":
            struct = None
        elif struct is not None and "`" in line:
            match = re.match(r"(?:(\w+)\s+)?([\w.\[\]*{}]+)\s+`(.*)`", line)
            if match:
                struct.append((match.group(1), match.group(2), parse_struct_tag(match.group(3)), tags_of(comments)))
        comments = []


class Importer:
    def __init__(self, packages):
        self.packages = {package.path: package for package in packages}

    def resolve(self, package, go_type):
        """-> container prefix, table type, is pointer"""
        if go_type.startswith("*"):
            prefix, name, _ = self.resolve(package, go_type[1:])
            return prefix, name, True
        if go_type == "[]byte":
            return "", "bytes", False
        if go_type.startswith("[]"):
            prefix, name, _ = self.resolve(package, go_type[2:])
            return self.nested(package, go_type, "[]", prefix, name)
        match = re.match(r"map\[[\w.]+\](.*)", go_type)
        if match:
            prefix, name, _ = self.resolve(package, match.group(1))
            return self.nested(package, go_type, "{}", prefix, name)
        if go_type in SCALARS:
            return "", SCALARS[go_type], False
        path, name = package.path, go_type
        if "." in go_type:
            alias, name = go_type.split(".", 1)
            path = package.imports[alias]
        if path + "." + name in SPECIAL:
            return "", SPECIAL[path + "." + name], False
        home = self.packages.get(path)
        if home is None:
            sys.exit(f"{package.path}: {go_type} is of {path}, which is not imported")
        if name in home.aliases:
            if home.enums.get(name):
                return "", name if home is package else f"{home.table}.{name}", False
            return self.resolve(home, home.aliases[name])
        if name not in home.structs and name not in home.lists:
            sys.exit(f"{package.path}: {go_type} is not known")
        return "", name if home is package else f"{home.table}.{name}", False

    @staticmethod
    def nested(package, go_type, outer, inner, name):
        if inner:
            sys.exit(f"{package.path}: {go_type} is a container of containers, for which the tables have no word")
        return outer, name, False

    def choice_lines(self, package, fields):
        """A type whose JSON is that of one of its members, found by its shape."""
        lines = []
        for _, go_type, tag, _ in fields:
            prefix, name, _ = self.resolve(package, go_type)
            lines.append(f"{re.match('[^,]*,([0-9]+)', tag['protobuf']).group(1)} - {prefix}{name}")
        return lines

    def field_line(self, package, field):
        go_name, go_type, tag, tags = field
        json_name, *options = tag.get("json", "").split(",")
        if json_name == "-":
            return []
        prefix, name, pointer = "", "", False
        inline = "inline" in options or (not go_name and not json_name)
        if inline and go_type.endswith("TypeMeta"):
            return ["0 kind string omitempty", "0 apiVersion string omitempty"]
        prefix, name, pointer = self.resolve(package, go_type)
        numbers = re.match(r"[^,]*,(\d+)", tag.get("protobuf", ""))
        words = [numbers.group(1) if numbers else "0", "-" if inline else json_name, prefix + name]
        if inline:
            words.append("inline")
        else:
            omit_empty = "omitempty" in options or "omitzero" in options
            if not omit_empty and "optional" not in tags:
                words.append("required")
            if omit_empty:
                words.append("omitempty")
        if pointer:
            words.append("pointer")
        words += self.merge_words(tag, tags if name != "bytes" or prefix else {})
        for value in tags.get("default", [])[:1]:
            if not value.startswith("ref("):
                words.append("default=" + value)
        return [" ".join(words) + release.OFF * package.gates.turn_off(tags)]

    @staticmethod
    def merge_words(tag, tags):
        words = []
        list_type = tags.get("listType", tags.get("structType", tags.get("mapType", [None])))[0]
        if list_type == "map":
            words.append("list=map:" + ",".join(dict.fromkeys(tags.get("listMapKey", []))))
        elif list_type in ("set", "atomic", "granular"):
            words.append("list=" + list_type)
        for strategy in filter(None, tag.get("patchStrategy", "").split(",")):
            words.append({"merge": "merge", "replace": "replace", "retainKeys": "retainKeys"}[strategy])
        if "patchMergeKey" in tag:
            words.append("key=" + tag["patchMergeKey"])
        return words

    def table(self, package):
        lines = [f"package {package.name()} {package.group or '-'} {package.version}", ""]
        for name in sorted(package.enums):
            if package.enums[name]:
                lines.append(f"enum {name} " + " ".join(map(shlex.quote, package.enums[name])))
        for name in package.lists:
            package.structs[name] = ({}, [("items", package.lists[name], {"protobuf": "bytes,1"}, {})])
        for name in sorted(package.structs):
            if name in SKIPPED or name.startswith("AtMost"):
                continue
            tags, fields = package.structs[name]
            is_choice = bool(fields) and all("json" not in tag for _, _, tag, _ in fields)
            is_atomic = tags.get("structType", tags.get("mapType")) == ["atomic"]
            lines += ["", f"type {name}" + (" choice" if is_choice else " atomic" if is_atomic else "")]
            if is_choice:
                lines += ["  " + line for line in self.choice_lines(package, fields)]
            else:
                lines += ["  " + line for field in fields for line in self.field_line(package, field)]
        return "\n".join(lines) + "\n"


def read_package(folder, path, gates):
    package = Package(path, gates)
    for name in ("register.go", "types.go", "types_jsonschema.go", "watch.go", "group_version.go"):
        if (folder / name).exists():
            read_source(package, (folder / name).read_text(encoding="utf-8"))
    for name in package.enums:
        package.enums[name] = sorted(v for v in dict.fromkeys(package.constants.get(name, [])) if v)
    return package


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("checkout", type=pathlib.Path, metavar="CHECKOUT")
    checkout = parser.parse_args().checkout
    modules = checkout / "staging/src/k8s.io"
    if not modules.is_dir() or not (checkout / release.GATE_LIST).is_file():
        sys.exit(f"{checkout} is no checkout of kubernetes/kubernetes: it lacks staging/src/k8s.io or {release.GATE_LIST}")
    gates = release.Gates((checkout / release.GATE_LIST).read_text())
    folders = [modules / META, *(file.parent for place in PLACES for file in sorted(modules.glob(place + "/register.go")))]
    packages = [read_package(folder, str(folder.relative_to(modules)), gates) for folder in folders]
    importer = Importer(packages)
    served = [package for package in packages
              if package.path in SERVED_BETA or re.fullmatch(r"v[0-9]+", package.version) and package.path not in NOT_SERVED]
    release.write_tables({TABLES / (package.table + ".txt"): importer.table(package) for package in served}, gates.version)
    missing = release.missing_decisions(gates)
    print("\n".join(missing) or f"Every kind, field and feature gate of Kubernetes {gates.version} has a decision.")
    sys.exit(1 if missing else 0)


if __name__ == "__main__":
    main()
