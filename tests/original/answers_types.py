"""The types that OpenAPI v2 and v3 publish. kubectl checks a List against them by itself, so a stricter type refuses valid objects."""

import json
from collections.abc import Iterator

import same

BOARDS = 1
OVERRIDES = same.ALONE

# Here tripod's version 3 lists the forms that both servers decode. The original leaves them untyped.
CHOICES = tuple(f".JSONSchemaProps.{name}" for name in ("items", "additionalItems", "additionalProperties", "dependencies[]"))

TEXT = {"type": "string"}
OPEN = {"x-kubernetes-preserve-unknown-fields": True}
# What version 2 cannot express, and what a definition may hold of any JSON type.
FIELDS = {
    "anything": OPEN,
    "open": {"type": "object", "properties": {"a": TEXT}, **OPEN},
    "openList": {"type": "array", "items": TEXT, **OPEN},
    "listOfAnything": {"type": "array", "items": OPEN},
    "port": {"x-kubernetes-int-or-string": True, "anyOf": [{"type": "integer"}, TEXT]},
    "nullable": {"type": "object", "nullable": True, "properties": {"a": TEXT}},
    "nullableList": {"type": "array", "nullable": True, "items": TEXT},
    "nullableValues": {"type": "object", "required": ["a"], "additionalProperties": {**TEXT, "nullable": True}},
    "anyValues": {"type": "object", "additionalProperties": True},
    "embedded": {"type": "object", "x-kubernetes-embedded-resource": True, "properties": {"spec": TEXT}},
    "openEmbedded": {"type": "object", "x-kubernetes-embedded-resource": True, **OPEN},
    "colour": {**TEXT, "default": "red", "enum": ["red", "blue"], "example": "blue"},
    "watts": {"type": "integer", "format": "int32", "default": 5, "enum": [5, 9]},
    "isOn": {"type": "boolean", "default": True},
    "rooms": {"type": "array", "items": TEXT, "default": ["hall"]},
}
SCHEMA = {"type": "object", "properties": {"spec": {"type": "object", "required": ["nullable", "colour"], "properties": FIELDS}}}
DEFINITION = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": {"name": "lamps.example.com"},
              "spec": {"group": "example.com", "scope": "Namespaced", "names": {"kind": "Lamp", "plural": "lamps"},
                       "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": SCHEMA}}]}}


def resolved(schema: dict, definitions: dict) -> dict:
    """A reference stays one only if it names a type with fields, which is compared under its own name."""
    reference = schema.get("allOf", [schema])[0].get("$ref")
    if reference is None:
        return schema
    name = reference.rpartition("/")[2]
    return {"$ref": name} if "properties" in definitions[name] else definitions[name]


def differences(path: str, schemas: list, definitions: list[dict]) -> Iterator[str]:
    """Both lists have tripod's first. It may have more fields and require fewer, because it is the later version."""
    if not all(isinstance(each, dict) for each in schemas):
        if schemas[0] != schemas[1]:
            yield f"{path}: {schemas[0]}, not {schemas[1]}"
        return
    ours, real = map(resolved, schemas, definitions)
    for key in ("$ref", "type", "format", "nullable", "oneOf", "anyOf"):
        if ours.get(key) != real.get(key) and not (key == "oneOf" and path.endswith(CHOICES)):
            yield f"{path}: {key} is {ours.get(key)}, not {real.get(key)}"
    if ours.get("properties") and not real.get("properties"):
        yield f"{path}: only some fields are allowed"
    for name in sorted(set(ours.get("required", ())) - set(real.get("required", ()))):
        if not f"{path}.{name}".endswith("ControllerRevision.data"):  # since 1.37
            yield f"{path}.{name}: is required"
    for key in ("items", "additionalProperties"):
        yield from differences(f"{path}[]", [ours.get(key), real.get(key)], definitions)
    for name, field in real.get("properties", {}).items():
        yield from differences(f"{path}.{name}", [ours.get("properties", {}).get(name), field], definitions)


def test_every_field_has_the_type_of_the_original(t) -> None:
    pair = same.Pair(t)

    def both(path: str) -> list[dict]:
        return [answer.body for answer in pair.both("GET", path)]
    pair.both("POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", DEFINITION)
    t.eventually("both publish it", lambda: all("apis/example.com/v1" in each["paths"] for each in both("/openapi/v3"))
                 and all("com.example.v1.Lamp" in each["definitions"] for each in both("/openapi/v2")), 30)
    documents = {"v2": [each["definitions"] for each in both("/openapi/v2")], "v3": [{}, {}]}
    for path in both("/openapi/v3")[1]["paths"]:
        if path == "api/v1" or path.startswith("apis/") and path.count("/") == 2:
            for definitions, document in zip(documents["v3"], both(f"/openapi/v3/{path}")):
                definitions.update(document["components"]["schemas"])
    found = []
    for version, (ours, real) in documents.items():
        common = sorted(set(ours) & set(real))
        assert len(common) > 500, (version, len(common))
        for name in common:
            found += differences(f"{version} {name}", [ours[name], real[name]], [ours, real])
    assert not found, "\n".join(found)


def test_kubectl_applies_an_exported_list_of_definitions(t) -> None:
    t.kubectl("apply", "-f", t.write("list.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": [DEFINITION]})))
    t.kubectl("apply", "-f", t.write("exported.yaml", t.kubectl("get", "crd", "-o=yaml").out))
