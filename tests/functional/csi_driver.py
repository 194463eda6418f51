"""csi_driver.py KUBELET_FOLDER VOLUMES_FOLDER: a CSI driver whose volumes are folders, with gRPC's own library (Debian's python3-grpcio).
A block volume is the device /dev/zero. The file VOLUMES_FOLDER/limit may hold its volume limit.
It prints each call as a line of JSON: the method, and what the request says."""

import concurrent.futures
import json
import os
import signal
import subprocess
import sys
from pathlib import Path

import grpc

NAME = "folders.example.com"


def fields_of(message):
    """{number: [value, ...]}, of a message with numbers and bytes."""
    rest, fields = iter(message), {}

    def varint(byte):
        return byte if byte < 128 else byte & 127 | varint(next(rest)) << 7
    for first in rest:
        tag = varint(first)
        value = varint(next(rest))
        fields.setdefault(tag >> 3, []).append(bytes(next(rest) for _ in range(value)) if tag & 7 == 2 else value)
    return fields


def message(*fields):
    """Of (number, value) with small numbers."""
    out = b""
    for number, value in fields:
        if isinstance(value, int):
            out += bytes([number << 3, value])
            continue
        value = value.encode() if isinstance(value, str) else value
        out += bytes([number << 3 | 2, *([len(value)] if len(value) < 128 else [len(value) & 127 | 128, len(value) >> 7])]) + value
    return out


def text(fields, number):
    return fields.get(number, [b""])[-1].decode()


def texts(fields, number):
    return {text(entry, 1): text(entry, 2) for entry in map(fields_of, fields.get(number, []))}


def capability(fields, number):
    parts = fields_of(fields[number][0])
    if 1 in parts:
        return {"block": True}
    mount = fields_of(parts[2][0])
    return {"fs_type": text(mount, 1), "flags": [flag.decode() for flag in mount.get(2, [])], "mode": fields_of(parts[3][0])[1][0]}


def is_mounted(path):
    return f" {path} " in Path("/proc/mounts").read_text()


def bind(source, point):
    for folder in (source, point):
        Path(folder).mkdir(exist_ok=True)
    if not is_mounted(point):
        subprocess.run(["mount", "--bind", source, point], check=True)


class Driver(grpc.GenericRpcHandler):
    def __init__(self, endpoint, volumes):
        self.endpoint, self.volumes = endpoint, volumes

    def service(self, details):
        method = details.method.rpartition("/")[2]
        return grpc.unary_unary_rpc_method_handler(lambda request, context: self.answer(method, fields_of(request), context))

    def answer(self, method, fields, context):
        told = {"method": method}
        if method == "GetInfo":
            return message((1, "CSIPlugin"), (2, NAME), (3, str(self.endpoint)), (4, "1.0.0"))
        if method == "NodeGetInfo":
            limit = self.volumes / "limit"
            return message((1, "node-7"), (2, int(limit.read_text()) if limit.exists() else 5),
                           (3, message((1, message((1, "example.com/shelf"), (2, "top"))))))
        if method == "NodeGetCapabilities":
            return message(*((1, message((1, message((1, kind))))) for kind in (1, 3)))
        if method == "NotifyRegistrationStatus":
            told |= {"registered": fields.get(1) == [1], "error": text(fields, 2)}
        else:
            told["volume"] = text(fields, 1)
        if method == "NodeStageVolume":
            told |= {"attachment": texts(fields, 2), "secrets": texts(fields, 5), "context": texts(fields, 6), **capability(fields, 4)}
            if "stage-error" in told["context"]:
                context.abort(grpc.StatusCode[told["context"]["stage-error"]], "not staged")
            bind(self.volumes / told["volume"], text(fields, 3))
        elif method == "NodePublishVolume":
            told |= {"read_only": fields.get(6) == [1], "secrets": texts(fields, 7), "context": texts(fields, 8), **capability(fields, 5)}
            if "refuse" in told["context"]:
                context.abort(grpc.StatusCode.NOT_FOUND, told["context"]["refuse"])
            if "block" not in told:
                bind(text(fields, 3) or self.volumes / told["volume"], text(fields, 4))
            elif not os.path.exists(text(fields, 4)):
                os.mknod(text(fields, 4), 0o20600, os.stat("/dev/zero").st_rdev)
        elif method == "NodeExpandVolume":
            if (error := self.volumes / "expand-error").exists():
                context.abort(grpc.StatusCode[error.read_text()], "not grown")
            told |= {"bytes": fields_of(fields[3][0])[1][0], "mounted": is_mounted(text(fields, 2)), "secrets": texts(fields, 6)}
        elif method == "NodeUnstageVolume" and (self.volumes / "busy").exists():
            context.abort(grpc.StatusCode.INTERNAL, "busy")
        elif method in ("NodeUnpublishVolume", "NodeUnstageVolume") and is_mounted(text(fields, 2)):
            subprocess.run(["umount", text(fields, 2)], check=True)
        os.write(1, json.dumps(told).encode() + b"\n")
        return b""


def main(kubelet, volumes):
    endpoint = kubelet / "plugins/folders.sock"
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(4), [Driver(endpoint, volumes)])
    for socket in (endpoint, kubelet / "plugins_registry/folders.sock"):
        os.chdir(socket.parent)  # the whole path may be too long for a socket
        socket.unlink(missing_ok=True)
        server.add_insecure_port(f"unix:./{socket.parent.name}.new")
        os.rename(f"{socket.parent.name}.new", socket)
    server.start()
    signal.pause()


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
