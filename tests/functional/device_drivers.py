"""device_drivers.py KUBELET_FOLDER CDI_FOLDER: a device plugin and a DRA driver, with gRPC's own library. Their device is /dev/kmsg,
which the device cgroup denies to other containers. Each call is printed as `METHOD ARGUMENT`. While the file CDI_FOLDER/broken
exists, the devices "b" and "first" are unhealthy.

device_drivers.py KUBELET_FOLDER METHOD [POD NAMESPACE]: prints as JSON what the pod-resources API answers."""

import concurrent.futures
import json
import os
import signal
import sys
import time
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


def plugin_devices(is_broken):
    healths = ("a", "Healthy"), ("b", "Unhealthy" if is_broken else "Healthy"), ("c", "Unhealthy")
    return message(*((1, message((1, name), (2, health))) for name, health in healths))


def dra_devices(is_broken):
    return message((1, message((1, message((1, "board"), (2, "first"))), (2, 2 if is_broken else 1), (5, "no signal" if is_broken else ""))))


class Drivers(grpc.GenericRpcHandler):
    def __init__(self, cdi):
        self.cdi = cdi

    def stream(self, devices, context):
        while context.is_active():
            yield devices((self.cdi / "broken").exists())
            time.sleep(1)

    def service(self, details):
        streams = {"/v1beta1.DevicePlugin/ListAndWatch": plugin_devices, "/v1alpha1.DRAResourceHealth/NodeWatchResources": dra_devices}
        if details.method in streams:
            return grpc.unary_stream_rpc_method_handler(lambda _, context: self.stream(streams[details.method], context))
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
        services = (4, "v1.DRAPlugin"), (4, "v1alpha1.DRAResourceHealth")
        return message((1, "DRAPlugin"), (2, "radio.example.com"), (3, endpoint), *services) if method == "GetInfo" else b""

    def dra(self, method, fields):
        claim = fields_of(fields[1][0])
        report(method, text(claim, 3))
        result = b""
        if method == "NodePrepareResources":
            (self.cdi / "radio.yaml").write_text(CDI_SPEC % text(claim, 3))
            result = message((1, message((1, "one"), (2, "board"), (3, "first"), (4, f"example.com/radio={text(claim, 3)}"))))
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


def devices_in(fields, number):
    """Of a repeated ContainerDevices: {resource: ids}."""
    return {text(each, 1): [one.decode() for one in each[2]] for each in map(fields_of, fields.get(number, []))}


def container_resources(container):
    claims = {text(claim, 2): ["/".join(text(device, number) for number in (2, 3, 4)) for device in map(fields_of, claim[4])]
              for claim in map(fields_of, container.get(5, []))}
    return devices_in(container, 2) | claims


def pod_resources(kubelet, method, *names):
    os.chdir(kubelet)
    call = grpc.insecure_channel("unix:pod-resources/kubelet.sock").unary_unary(f"/v1.PodResourcesLister/{method}")
    try:
        answer = fields_of(call(message(*enumerate(names, 1)), wait_for_ready=True, timeout=60))
    except grpc.RpcError as error:
        return error.details()
    if method == "GetAllocatableResources":
        return devices_in(answer, 1)
    return {f"{text(pod, 2)}/{text(pod, 1)}": {text(each, 1): container_resources(each) for each in map(fields_of, pod[3])}
            for pod in map(fields_of, answer.get(1, []))}


if __name__ == "__main__":
    if "/" in sys.argv[2]:
        main(*map(Path, sys.argv[1:]))
    else:
        print(json.dumps(pod_resources(*sys.argv[1:])))
