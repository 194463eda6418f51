"""The objects of `tools/bench homelab`: ten projects, each with ten CRDs and two Deployments of three pods. They are the same in every run."""

import json
import random
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from pod_lab import IMAGE
from tripod_cluster import peer

Object = dict[str, Any]
PROJECTS = [f"project-{number}" for number in range(10)]
SCHEMA_KB = (400, 120, 120, 120, 40, 40, 40, 40, 40, 40)
APPLICATIONS, REPLICAS = ("server", "worker"), 3
PODS = len(PROJECTS) * len(APPLICATIONS) * REPLICAS
CRDS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
STRING: Object = {"type": "string"}
SCALARS: list[Object] = [
    *[STRING] * 8, {"type": "boolean"}, {"type": "boolean", "default": False}, {"type": "integer", "format": "int32", "minimum": 0},
    {"type": "string", "enum": ["Always", "Never"]}, {"type": "string", "pattern": "^([0-9]+(ms|s|m|h))+$"}, {"x-kubernetes-int-or-string": True},
    {"type": "array", "items": STRING, "x-kubernetes-list-type": "atomic"}, {"type": "object", "additionalProperties": STRING}]


def documented_fields() -> list[tuple[str, str]]:
    """Names and descriptions of Kubernetes' core types, which make up most of a large CRD."""
    text = (Path(peer("kubernetes-api")) / "core/v1/types_swagger_doc_generated.go").read_text()
    return re.findall(r'(?m)^\t"(\w+)": +"(.*)",$', text)


def schema(chance: random.Random, fields: list[tuple[str, str]], size_bytes: int) -> Object:
    if size_bytes < 1000:
        return chance.choice(SCALARS)
    properties: Object = {}
    left = size_bytes
    while left > 0:
        name, description = chance.choice(fields)
        if name not in properties:
            properties[name] = schema(chance, fields, min(left, chance.randrange(size_bytes // 4))) | {"description": description}
            left -= len(name) + len(json.dumps(properties[name]))
    return {"type": "object", "properties": properties}


def definitions() -> Iterator[tuple[str, Object]]:
    chance, fields = random.Random(1), documented_fields()
    for project in PROJECTS:
        for number, size_kb in enumerate(SCHEMA_KB):
            spec: Object = schema(chance, fields, 1000 * size_kb) | {"x-kubernetes-validations": [{"rule": "self.least <= self.most"}]}
            spec["properties"] |= {"least": {"type": "integer", "default": 1}, "most": {"type": "integer", "default": 3}}
            root = {"type": "object", "properties": {"spec": spec, "status": schema(chance, fields, 2000)}}
            yield CRDS, {"metadata": {"name": f"things{number}.{project}.example"}, "spec": {
                "group": f"{project}.example", "scope": "Namespaced", "names": {"plural": f"things{number}", "kind": f"Thing{number}"},
                "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": root}, "subresources": {"status": {}}}]}}


def custom_objects() -> Iterator[tuple[str, Object]]:
    """Five each of a project's three largest kinds."""
    for project in PROJECTS:
        for number in range(15):
            yield f"/apis/{project}.example/v1/namespaces/{project}/things{number % 3}", {
                "apiVersion": f"{project}.example/v1", "kind": f"Thing{number % 3}", "metadata": {"name": f"thing-{number}"}, "spec": {"most": 5}}


def container(name: str, port: int) -> Object:
    return {"name": name, "image": IMAGE, "command": ["httpd", "-f", "-p", str(port), "-h", "/config"],
            "ports": [{"name": name, "containerPort": port}], "volumeMounts": [{"name": "config", "mountPath": "/config"}],
            "resources": {"requests": {"cpu": "10m", "memory": "16Mi"}, "limits": {"memory": "128Mi"}},
            "securityContext": {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}}


def pod_spec(name: str, labels: dict[str, str], chance: random.Random) -> Object:
    probe = {"httpGet": {"path": "/health", "port": "http"}, "timeoutSeconds": 5}
    main: Object = container("http", 8080) | {"livenessProbe": probe | {"initialDelaySeconds": 30}, "readinessProbe": probe, "env": [
        *({"name": f"SETTING_{number}", "value": chance.randbytes(12).hex()} for number in range(15)),
        {"name": "POD_NAME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "PASSWORD", "valueFrom": {"secretKeyRef": {"name": name, "key": "password"}}}]}
    main["volumeMounts"] += [{"name": "secret", "mountPath": "/secret"}, {"name": "scratch", "mountPath": "/tmp"}]
    apart = {"weight": 100, "podAffinityTerm": {"labelSelector": {"matchLabels": labels}, "topologyKey": "kubernetes.io/hostname"}}
    return {"serviceAccountName": name, "containers": [main, container("metrics", 9102)] if name == "server" else [main],
            "securityContext": {"runAsNonRoot": True, "runAsUser": 1001, "fsGroup": 1001, "seccompProfile": {"type": "RuntimeDefault"}},
            "affinity": {"podAntiAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [apart]}},
            "volumes": [{"name": "config", "configMap": {"name": name}}, {"name": "secret", "secret": {"secretName": name}},
                        {"name": "scratch", "emptyDir": {}}]}


def applications() -> Iterator[tuple[str, Object]]:
    chance = random.Random(2)
    for project in PROJECTS:
        yield "/api/v1/namespaces", {"metadata": {"name": project}}
        for name in APPLICATIONS:
            labels = {"app.kubernetes.io/name": name, "app.kubernetes.io/instance": project, "app.kubernetes.io/managed-by": "Helm"}
            core, named = f"/api/v1/namespaces/{project}", {"metadata": {"name": name, "labels": labels}}
            yield f"{core}/serviceaccounts", named
            yield f"{core}/configmaps", {**named, "data": {"health": "ok", "settings": chance.randbytes(1000).hex()}}
            yield f"{core}/secrets", {**named, "stringData": {"password": chance.randbytes(16).hex(), "key": chance.randbytes(800).hex()}}
            yield f"{core}/services", {**named, "spec": {"selector": labels, "ports": [{"port": 80, "targetPort": "http"}]}}
            yield f"/apis/apps/v1/namespaces/{project}/deployments", {**named, "spec": {
                "replicas": REPLICAS, "selector": {"matchLabels": labels},
                "template": {"metadata": {"labels": labels}, "spec": pod_spec(name, labels, chance)}}}
