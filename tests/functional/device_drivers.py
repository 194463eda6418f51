"""device_drivers.py KUBELET_FOLDER CDI_FOLDER: a device plugin and a DRA driver, with gRPC's own library. Their device is /dev/kmsg,
which the device cgroup denies to other containers. Each call is printed as `METHOD ARGUMENT`."""

import concurrent.futures
import os
import signal
import sys
import threading
from pathlib import Path

import grpc
from csi_driver import fields_of, message, text

CDI_SPEC = """cdiVersion: 0.7.0
kind: example.com/radio
containerEdits: {env: [RADIOS=some]}
devices:
- name: %s
  containerEdits: {env: [RADIO=first], additionalGids: [20], deviceNodes: [{path: /dev/radio, hostPath: /dev/kmsg}]}
"""


def report(*words):
    os.write(1, " ".join(words).encode() + b"\n")


def list_and_watch(_request, _context):
    yield message(*((1, message((1, name), (2, health))) for name, health in (("a", "Healthy"), ("b", "Healthy"), ("c", "Unhealthy"))))
    threading.Event().wait()


class Drivers(grpc.GenericRpcHandler):
    def __init__(self, cdi):
        self.cdi = cdi

    def service(self, details):
        if details.method == "/v1beta1.DevicePlugin/ListAndWatch":
            return grpc.unary_stream_rpc_method_handler(list_and_watch)
        service, method = details.method[1:].split("/")
        answer = {"v1beta1.DevicePlugin": self.device_plugin, "pluginregistration.Registration": self.registration,
                  "k8s.io.kubelet.pkg.apis.dra.v1.DRAPlugin": self.dra}[service]
        return grpc.unary_unary_rpc_method_handler(lambda request, _: answer(method, fields_of(request)))

    def device_plugin(self, method, fields):
        if method == "GetDevicePluginOptions":
            return message((1, 1), (2, 1))
        if method == "PreStartContainer":
            report(method, text(fields, 1))
            return b""
        ids = fields_of(fields[1][0])[1]
        if method == "GetPreferredAllocation":
            return message((1, message((1, max(ids)))))
        return message((1, message((1, message((1, "STICK"), (2, b",".join(ids)))), (2, message((1, "/driver"), (2, str(self.cdi)), (3, 1))),
                                   (3, message((1, "/dev/stick"), (2, "/dev/kmsg"), (3, "rw"))))))

    def registration(self, method, _fields):
        endpoint = "/var/lib/kubelet/plugins/radio.sock"
        return message((1, "DRAPlugin"), (2, "radio.example.com"), (3, endpoint), (4, "v1.DRAPlugin")) if method == "GetInfo" else b""

    def dra(self, method, fields):
        claim = fields_of(fields[1][0])
        report(method, text(claim, 3))
        result = b""
        if method == "NodePrepareResources":
            (self.cdi / "radio.yaml").write_text(CDI_SPEC % text(claim, 3))
            result = message((1, message((1, "one"), (4, f"example.com/radio={text(claim, 3)}"))))
        return message((1, message((1, text(claim, 2)), (2, result))))


def main(kubelet, cdi):
    os.chdir(kubelet)  # the whole path may be too long for a socket
    server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), [Drivers(cdi)])
    for socket in ("device-plugins/stick.sock", "plugins/radio.sock", "plugins_registry/radio.sock"):
        server.add_insecure_port(f"unix:{socket}")
    server.start()
    channel = grpc.insecure_channel("unix:device-plugins/kubelet.sock")
    for resource in ("cpu", "example.com/stick"):
        try:
            channel.unary_unary("/v1beta1.Registration/Register")(message((1, "v1beta1"), (2, "stick.sock"), (3, resource)), wait_for_ready=True)
            report("registered", resource)
        except grpc.RpcError as error:
            report("refused", error.details())
    signal.pause()


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
