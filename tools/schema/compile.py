#!/usr/bin/env python3
"""Compiles the text tables of firmware/kube/schema into one C++ source of constants; run by the build.

    tools/schema/compile.py OUT.cpp TABLE.txt... TABLE.rules... TABLE.text...
"""

import json
import os
import re
import shlex
import sys
import zlib

KINDS = {"string": "string", "int32": "int32", "int64": "int64", "bool": "boolean", "double": "number", "bytes": "bytes",
         "time": "time", "microtime": "micro_time", "quantity": "quantity",
         "intorstring": "int_or_string", "any": "any"}

WINDOW_BITS = 13  # of platform/http/gzip.cpp, which unpacks the descriptions

CHECKS = {"needed": "needed", "oneof": "one_of", "min": "minimum", "max": "maximum", "items": "items", "bytes": "bytes",
          "format": "format", "immutable": "immutable", "default": "fallback"}


def quote(text):
    return json.dumps(text)


class Field:
    def __init__(self, words):
        self.number, self.name, self.type = int(words[0]), words[1], words[2]
        self.container = "single"
        if self.type.startswith("[]"):
            self.container, self.type = "list", self.type[2:]
        elif self.type.startswith("{}"):
            self.container, self.type = "map", self.type[2:]
        self.flags = {word for word in words[3:] if "=" not in word}
        self.values = dict(word.split("=", 1) for word in words[3:] if "=" in word)
        unknown = (self.flags - {"required", "omitempty", "pointer", "inline", "merge", "replace", "retainKeys"}) | (
            self.values.keys() - {"list", "key", "default", "since"})
        if unknown:
            raise ValueError(f"unknown attributes {sorted(unknown)}")


class Table:
    def __init__(self, path):
        self.enums, self.types = {}, {}
        self.alias = os.path.basename(path).removesuffix(".txt")
        current = None
        with open(path, encoding="utf-8") as handle:
            for number, line in enumerate(handle, 1):
                words = line.split("#")[0].split()
                try:
                    if not words:
                        continue
                    if words[0] == "package":
                        self.name, group, self.version = words[1:]
                        self.group = "" if group == "-" else group
                    elif words[0] == "enum":
                        self.enums[words[1]] = shlex.split(line)[2:]
                    elif words[0] == "type":
                        current = []
                        self.types[words[1]] = (words[2:], current)
                    else:
                        current.append(Field(words))
                except (ValueError, IndexError, AttributeError) as error:
                    sys.exit(f"{path}:{number}: {error}")


class Rules:
    """What TABLE.rules says of the types of TABLE.txt."""

    def __init__(self, path):
        self.path, self.types = path, {}
        self.alias = os.path.basename(path).removesuffix(".rules")
        current = None
        with open(path, encoding="utf-8") as handle:
            for number, line in enumerate(handle, 1):
                words = re.findall(r'(?:[^\s"]|"(?:\\.|[^"\\])*")+', line)
                try:
                    if not words or line.startswith("#"):
                        continue
                    if line.startswith(" "):
                        current += self.of_field(*words)
                    else:  # type NAME
                        current = self.types.setdefault(words[1], [])
                except (KeyError, ValueError, IndexError, TypeError) as error:
                    sys.exit(f"{path}:{number}: {error!r}")

    @staticmethod
    def of_field(field, *words):
        rules = []
        for word in words:
            if word.startswith('"'):
                rules[-1]["text"] = json.loads(word)
                continue
            check, _, value = word.partition("=")
            rule = {"field": field, "check": CHECKS[check], "format": "none", "limit": 0, "text": ""}
            if check == "format":
                rule["format"] = value
            elif check in ("oneof", "default"):
                rule["text"] = value
            elif value:
                rule["limit"] = int(value)
            rules.append(rule)
        return rules


class Descriptions:
    """What the files TABLE.text say of types and fields; common.text of fields that mean the same everywhere."""

    def __init__(self, paths, tables):
        self.tables, self.types, self.fields, self.like = tables, {}, {}, {}  # all by (table, type)
        self.shown = set()  # types whose text stands at a field
        for path in paths:
            self.read(path, os.path.basename(path).removesuffix(".text"))

    def read(self, path, alias):
        home = None
        with open(path, encoding="utf-8") as handle:
            for number, line in enumerate(handle, 1):
                first, _, text = line.strip().partition(" ")
                try:
                    if not first or line.startswith("#"):
                        continue
                    if first == "type" and not line.startswith(" "):
                        name, _, text = text.partition(" ")
                        home = (alias, name)
                        known = set() if "*" in name else {field.name for field in self.tables[alias].types[name][1]}
                        self.types[home], self.fields[home] = text, {}
                    elif first == "=":
                        self.like[home] = tuple(text.rsplit(".", 1)) if "." in text else (alias, text)
                    elif "*" not in home[1] and first not in known:
                        sys.exit(f"{path}:{number}: {home[1]} has no {first}")
                    else:
                        self.fields[home][first] = text
                except (KeyError, TypeError) as error:
                    sys.exit(f"{path}:{number}: {error!r}")

    def own(self, home, name):
        """What the type says of a field, or else the type that it is like."""
        while home in self.types:
            if name in self.fields[home]:
                return self.fields[home][name]
            home = self.like.get(home)
        return ""

    def text_of(self, home):
        is_list = home[1].endswith("List")
        while home in self.types and not self.types[home]:
            home = self.like.get(home)
        return self.types.get(home, "") or (self.types.get(("common", "*List"), "") if is_list else "")

    def of_field(self, home, field, inner):
        """`inner`: (table, type) of the field's value."""
        text = self.own(home, field.name) or self.own((home[0], "*"), field.name) or self.own(("common", "*"), field.name)
        if not text and self.text_of(inner):
            self.shown.add(inner)
            text = self.text_of(inner)
        return text

    def of_type(self, home, is_kind):
        """Not again what stands at the fields that lead here."""
        return self.text_of(home) if is_kind or home not in self.shown else ""


class Compiler:
    def __init__(self, tables, rules, texts):
        self.tables = {table.alias: table for table in tables}
        self.descriptions = Descriptions(texts, self.tables)
        self.rules = {}  # (table, type) -> [rule]
        for one in rules:
            for name, found in one.types.items():
                self.rules[one.alias, name] = found
                known = {field.name for field in self.tables[one.alias].types[name][1]}
                if unknown := {rule["field"] for rule in found} - known:
                    sys.exit(f"{one.path}: {name} has no {', '.join(sorted(unknown))}")
        self.type_index, self.extras, self.lists = {}, {}, {}
        for table in tables:
            for name in sorted(table.types):
                self.type_index[table.alias, name] = len(self.type_index)

    def lookup(self, table, name):
        if "." in name:
            alias, name = name.rsplit(".", 1)
            return self.tables[alias], name
        return table, name

    def ruled(self):
        """Types that have rules or reach one that has."""
        found, grown = set(self.rules), True
        while grown:
            grown = False
            for table in self.tables.values():
                for name, (_, fields) in table.types.items():
                    reached = ((home.alias, inner) for home, inner in (self.lookup(table, field.type) for field in fields))
                    if (table.alias, name) not in found and any(one in found for one in reached):
                        found.add((table.alias, name))
                        grown = True
        return found

    def string_list(self, values):
        if not values:
            return "{}"
        return f"list_{self.lists.setdefault(tuple(values), len(self.lists))}"

    def field(self, table, field):
        kind, type_pointer, enum, enum_name = KINDS.get(field.type), "nullptr", [], ""
        if kind is None:
            home, name = self.lookup(table, field.type)
            if name in home.enums:
                kind, enum, enum_name = "string", home.enums[name], name
            elif (home.alias, name) in self.type_index:
                kind = "choice" if home.types[name][0] == ["choice"] else "object"
                type_pointer = f"&types[{self.type_index[home.alias, name]}]"
            else:
                sys.exit(f"{table.alias}: unknown type {field.type}")
        list_type, _, keys = field.values.get("list", "none").replace("granular", "map").partition(":")
        keys = self.string_list(keys.split(",") if keys else [])
        extra = (quote(field.values.get("key", "")), keys, self.string_list(enum), quote(enum_name),
                 quote(field.values.get("default", "")))
        extra_pointer = "nullptr"
        if extra != ('""', "{}", "{}", '""', '""'):
            extra_pointer = f"&extras[{self.extras.setdefault(extra, len(self.extras))}]"
        flags = ", ".join(str(flag in field.flags).lower() for flag in
                          ("required", "omitempty", "pointer", "inline", "merge", "replace", "retainKeys"))
        name = "" if field.name == "-" else field.name
        return (f"    {{{quote(name)}, {type_pointer}, {extra_pointer}, {field.number}, Kind::{kind}, "
                f"Container::{field.container}, ListType::{list_type}, {flags}, {field.values.get('since', '1.0')[2:]}}},")

    def packed(self):
        """A line for each type, then for each field, in the order of the constants."""
        of_types, of_fields = [], []
        homes = [(table, name) for table in self.tables.values() for name in sorted(table.types)]
        for table, name in homes:
            for field in sorted(table.types[name][1], key=lambda field: field.number):
                inner, inner_name = self.lookup(table, field.type)
                of_fields.append(self.descriptions.of_field((table.alias, name), field, (inner.alias, inner_name)))
        for table, name in homes:
            is_kind = any(field.name == "apiVersion" and field.number == 0 for field in table.types[name][1])
            of_types.append(self.descriptions.of_type((table.alias, name), is_kind))
        text = "".join(line + "\n" for line in of_types + of_fields)
        packer = zlib.compressobj(9, wbits=16 + WINDOW_BITS)
        return packer.compress(text.encode()) + packer.flush()

    def source(self):
        fields, types, packages, rules, ruled = [], [], [], [], self.ruled()
        for index, table in enumerate(self.tables.values()):
            packages.append(f"    {{{quote(table.name)}, {quote(table.group)}, {quote(table.version)}, "
                            f"{len(types)}, {len(table.types)}}},")
            for name in sorted(table.types):
                flags, members = table.types[name]
                members = sorted(members, key=lambda field: field.number)
                is_kind = any(field.name == "apiVersion" and field.number == 0 for field in members)
                span = f"{{fields + {len(fields)}, {len(members)}}}" if members else "{}"
                own = self.rules.get((table.alias, name), [])
                types.append(f"    {{{quote(name)}, &packages[{index}], {span}, {str(is_kind).lower()}, "
                             f"{str(flags == ['atomic']).lower()}, {str((table.alias, name) in ruled).lower()}, "
                             f"{len(rules)}, {len(own)}}},")
                rules += [f"    {{{quote(rule['field'])}, Check::{rule['check']}, Format::{rule['format']}, "
                          f"{rule['limit']}, {quote(rule['text'])}}}," for rule in own]
                fields += [self.field(table, field) for field in members]
        lists = [f"constexpr std::string_view list_{index}[] = {{{', '.join(map(quote, values))}}};"
                 for values, index in self.lists.items()]
        extras = [f"    {{{', '.join(extra)}}}," for extra in self.extras]
        packed = [str(byte) for byte in self.packed()]
        packed = [",".join(packed[at:at + 40]) + "," for at in range(0, len(packed), 40)]
        return "\n".join([
            "// Compiled from the text tables of firmware/kube/schema by tools/schema/compile.py.", "",
            '#include "firmware/kube/schema/tables.h"', "",
            "namespace tripod::kube::schema::tables {", "",
            f"extern const Type types[{len(types)}];", "",
            "namespace {", "",
            *lists, "",
            f"constexpr Package packages[{len(packages)}] = {{", *packages, "};", "",
            f"constexpr Extra extras[{len(extras)}] = {{", *extras, "};", "",
            f"constexpr Field fields[{len(fields)}] = {{", *fields, "};", "",
            f"constexpr Rule rules[{len(rules)}] = {{", *rules, "};", "",
            "constexpr unsigned char packed[] = {", *packed, "};", "",
            "}  // namespace", "",
            f"constinit const Type types[{len(types)}] = {{", *types, "};", "",
            "std::span<const Type> all() { return types; }",
            "std::span<const Package> all_packages() { return packages; }",
            "std::span<const Rule> all_rules() { return rules; }",
            "std::span<const Field> all_fields() { return fields; }",
            "BytesView packed_descriptions() { return {reinterpret_cast<const char*>(packed), sizeof packed}; }", "",
            "}  // namespace tripod::kube::schema::tables", ""])


def main():
    out, *paths = sys.argv[1:]
    tables = [Table(path) for path in paths if path.endswith(".txt")]
    rules = [Rules(path) for path in paths if path.endswith(".rules")]
    text = Compiler(tables, rules, [path for path in paths if path.endswith(".text")]).source()
    with open(out, "w", encoding="utf-8") as handle:
        handle.write(text)


if __name__ == "__main__":
    main()
