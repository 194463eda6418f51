"""Every kind that the server lists, through unmodified kubectl: create, get, get -o wide, describe, label, patch, edit, delete.

KINDS has one object of each and the heads of its columns with -o wide, which are Kubernetes'. A kind that the server lists and
KINDS lacks fails the story.
"""

import base64
import json
import re

from harness import run
from pod_signer import key_request

VARIANTS = ["kubectl-1.32", "kubectl-sid"]

TEMPLATE = {"metadata": {"labels": {"app": "story"}}, "spec": {"containers": [{"name": "main", "image": "nginx"}]}}
WORKLOAD = {"selector": {"matchLabels": {"app": "story"}}, "template": TEMPLATE}
JOB = {"template": {"spec": {"restartPolicy": "Never", "containers": [{"name": "main", "image": "busybox"}]}}}
WEBHOOK = {"name": "story.example.com", "admissionReviewVersions": ["v1"], "sideEffects": "None",
           "clientConfig": {"url": "https://story.example.com/"}}  # without rules it hears of nothing
STORAGE = {"accessModes": ["ReadWriteOnce"], "storageClassName": "none"}

# plural: (apiVersion, kind, namespaced, the object's own fields, heads of its columns)
KINDS = {
    "configmaps": ("v1", "ConfigMap", True, {"data": {"a": "b"}}, "NAME DATA AGE"),
    "endpoints": ("v1", "Endpoints", True, {"subsets": [{"addresses": [{"ip": "10.1.0.1"}], "ports": [{"port": 80}]}]},
                  "NAME ENDPOINTS AGE"),
    "limitranges": ("v1", "LimitRange", True, {"spec": {"limits": [{"type": "Container", "max": {"cpu": "2"}}]}},
                    "NAME CREATED AT"),
    "namespaces": ("v1", "Namespace", False, {}, "NAME STATUS AGE"),
    "nodes": ("v1", "Node", False, {}, "NAME STATUS ROLES AGE VERSION INTERNAL-IP EXTERNAL-IP OS-IMAGE KERNEL-VERSION "
              "CONTAINER-RUNTIME"),
    "persistentvolumeclaims": ("v1", "PersistentVolumeClaim", True,
                               {"spec": {**STORAGE, "resources": {"requests": {"storage": "1Gi"}}}},
                               "NAME STATUS VOLUME CAPACITY ACCESS MODES STORAGECLASS VOLUMEATTRIBUTESCLASS AGE VOLUMEMODE"),
    "persistentvolumes": ("v1", "PersistentVolume", False,
                          {"spec": {**STORAGE, "capacity": {"storage": "1Gi"}, "hostPath": {"path": "/data"}}},
                          "NAME CAPACITY ACCESS MODES RECLAIM POLICY STATUS CLAIM STORAGECLASS VOLUMEATTRIBUTESCLASS REASON "
                          "AGE VOLUMEMODE"),
    "pods": ("v1", "Pod", True, {"spec": {**TEMPLATE["spec"], "schedulingGates": [{"name": "example.com/never"}]}},
             "NAME READY STATUS RESTARTS AGE IP NODE NOMINATED NODE READINESS GATES"),
    "podtemplates": ("v1", "PodTemplate", True, {"template": TEMPLATE}, "NAME CONTAINERS IMAGES POD LABELS"),
    "replicationcontrollers": ("v1", "ReplicationController", True,
                               {"spec": {"replicas": 0, "selector": {"app": "story"}, "template": TEMPLATE}},
                               "NAME DESIRED CURRENT READY AGE CONTAINERS IMAGES SELECTOR"),
    "resourcequotas": ("v1", "ResourceQuota", True, {"spec": {"hard": {"pods": "100"}}}, "NAME REQUEST LIMIT AGE"),
    "secrets": ("v1", "Secret", True, {"stringData": {"a": "b"}}, "NAME TYPE DATA AGE"),
    "serviceaccounts": ("v1", "ServiceAccount", True, {}, "NAME AGE"),
    "services": ("v1", "Service", True, {"spec": {"ports": [{"port": 80}]}},
                 "NAME TYPE CLUSTER-IP EXTERNAL-IP PORT(S) AGE SELECTOR"),
    "controllerrevisions.apps": ("apps/v1", "ControllerRevision", True, {"revision": 1, "data": {"a": "b"}},
                                 "NAME CONTROLLER REVISION AGE"),
    "daemonsets.apps": ("apps/v1", "DaemonSet", True, {"spec": WORKLOAD},
                        "NAME DESIRED CURRENT READY UP-TO-DATE AVAILABLE NODE SELECTOR AGE CONTAINERS IMAGES SELECTOR"),
    "deployments.apps": ("apps/v1", "Deployment", True, {"spec": {**WORKLOAD, "replicas": 0}},
                         "NAME READY UP-TO-DATE AVAILABLE AGE CONTAINERS IMAGES SELECTOR"),
    "replicasets.apps": ("apps/v1", "ReplicaSet", True, {"spec": {**WORKLOAD, "replicas": 0}},
                         "NAME DESIRED CURRENT READY AGE CONTAINERS IMAGES SELECTOR"),
    "statefulsets.apps": ("apps/v1", "StatefulSet", True, {"spec": {**WORKLOAD, "serviceName": "story"}},
                          "NAME READY AGE CONTAINERS IMAGES"),
    "horizontalpodautoscalers.autoscaling": (
        "autoscaling/v2", "HorizontalPodAutoscaler", True,
        {"spec": {"maxReplicas": 3, "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "story"}}},
        "NAME REFERENCE TARGETS MINPODS MAXPODS REPLICAS AGE"),
    "cronjobs.batch": ("batch/v1", "CronJob", True, {"spec": {"schedule": "0 3 * * *", "jobTemplate": {"spec": JOB}}},
                       "NAME SCHEDULE TIMEZONE SUSPEND ACTIVE LAST SCHEDULE AGE CONTAINERS IMAGES SELECTOR"),
    "jobs.batch": ("batch/v1", "Job", True, {"spec": JOB},
                   "NAME STATUS COMPLETIONS DURATION AGE CONTAINERS IMAGES SELECTOR"),
    "certificatesigningrequests.certificates.k8s.io": (
        "certificates.k8s.io/v1", "CertificateSigningRequest", False,
        {"spec": {"signerName": "example.com/story", "usages": ["client auth"]}},
        "NAME AGE SIGNERNAME REQUESTOR REQUESTEDDURATION CONDITION"),
    "clustertrustbundles.certificates.k8s.io": ("certificates.k8s.io/v1", "ClusterTrustBundle", False, {"spec": {}}, "NAME SIGNERNAME"),
    "podcertificaterequests.certificates.k8s.io": (
        "certificates.k8s.io/v1", "PodCertificateRequest", True,
        {"spec": {"signerName": "example.com/story", "podName": "story", "podUID": "1", "serviceAccountName": "default",
                  "serviceAccountUID": "2", "nodeName": "story", "nodeUID": "3"}},
        "NAME PODNAME SERVICEACCOUNTNAME NODENAME SIGNERNAME STATE UNVERIFIEDUSERANNOTATIONS"),
    "storageversionmigrations.storagemigration.k8s.io": (
        "storagemigration.k8s.io/v1", "StorageVersionMigration", False,
        {"spec": {"resource": {"group": "example.com", "resource": "nothings"}}}, "NAME RESOURCE STATUS"),
    "devicetaintrules.resource.k8s.io": (
        "resource.k8s.io/v1", "DeviceTaintRule", False,
        {"spec": {"deviceSelector": {"driver": "nothing.example.com"}, "taint": {"key": "hot", "effect": "NoSchedule"}}},
        "NAME KEY VALUE EFFECT TIMEADDED AGE"),
    "leases.coordination.k8s.io": ("coordination.k8s.io/v1", "Lease", True, {"spec": {"holderIdentity": "me"}},
                                   "NAME HOLDER AGE"),
    "endpointslices.discovery.k8s.io": (
        "discovery.k8s.io/v1", "EndpointSlice", True,
        {"addressType": "IPv4", "endpoints": [{"addresses": ["10.1.0.1"]}], "ports": [{"name": "", "port": 80}]},
        "NAME ADDRESSTYPE PORTS ENDPOINTS AGE"),
    "ingressclasses.networking.k8s.io": ("networking.k8s.io/v1", "IngressClass", False,
                                         {"spec": {"controller": "example.com/story"}}, "NAME CONTROLLER PARAMETERS AGE"),
    "ingresses.networking.k8s.io": (
        "networking.k8s.io/v1", "Ingress", True,
        {"spec": {"defaultBackend": {"service": {"name": "story", "port": {"number": 80}}}}},
        "NAME CLASS HOSTS ADDRESS PORTS AGE"),
    "ipaddresses.networking.k8s.io": (
        "networking.k8s.io/v1", "IPAddress", False,
        {"spec": {"parentRef": {"resource": "services", "namespace": "default", "name": "story"}}}, "NAME PARENTREF"),
    "networkpolicies.networking.k8s.io": ("networking.k8s.io/v1", "NetworkPolicy", True, {"spec": {"podSelector": {}}},
                                          "NAME POD-SELECTOR AGE"),
    "servicecidrs.networking.k8s.io": ("networking.k8s.io/v1", "ServiceCIDR", False, {"spec": {"cidrs": ["10.200.0.0/24"]}},
                                       "NAME CIDRS AGE"),
    "customresourcedefinitions.apiextensions.k8s.io": (
        "apiextensions.k8s.io/v1", "CustomResourceDefinition", False,
        {"spec": {"group": "example.com", "scope": "Namespaced", "names": {"plural": "stories", "kind": "Story"},
                  "versions": [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": {"type": "object"}}}]}},
        "NAME SCOPE VERSIONS CREATED AT GROUP KIND SHORTNAMES ESTABLISHED"),
    "mutatingadmissionpolicies.admissionregistration.k8s.io": (
        "admissionregistration.k8s.io/v1", "MutatingAdmissionPolicy", False,
        {"spec": {"reinvocationPolicy": "Never", "mutations": [
            {"patchType": "ApplyConfiguration", "applyConfiguration": {
                "expression": "Object{metadata: Object.metadata{labels: {'story': 'yes'}}}"}}],
                  "matchConstraints": {"resourceRules": [
                      {"apiGroups": ["example.com"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["stories"]}]}}},
        "NAME MUTATIONS PARAMKIND AGE"),
    "mutatingadmissionpolicybindings.admissionregistration.k8s.io": (
        "admissionregistration.k8s.io/v1", "MutatingAdmissionPolicyBinding", False, {"spec": {"policyName": "story"}},
        "NAME POLICYNAME PARAMREF AGE"),
    "mutatingwebhookconfigurations.admissionregistration.k8s.io": (
        "admissionregistration.k8s.io/v1", "MutatingWebhookConfiguration", False, {"webhooks": [WEBHOOK]}, "NAME WEBHOOKS AGE"),
    "validatingadmissionpolicies.admissionregistration.k8s.io": (
        "admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicy", False,
        {"spec": {"validations": [{"expression": "true"}], "matchConstraints": {"resourceRules": [
            {"apiGroups": ["example.com"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["stories"]}]}}},
        "NAME VALIDATIONS PARAMKIND AGE"),
    "validatingadmissionpolicybindings.admissionregistration.k8s.io": (
        "admissionregistration.k8s.io/v1", "ValidatingAdmissionPolicyBinding", False,
        {"spec": {"policyName": "story", "validationActions": ["Deny"]}}, "NAME POLICYNAME PARAMREF AGE"),
    "validatingwebhookconfigurations.admissionregistration.k8s.io": (
        "admissionregistration.k8s.io/v1", "ValidatingWebhookConfiguration", False, {"webhooks": [WEBHOOK]}, "NAME WEBHOOKS AGE"),
    "apiservices.apiregistration.k8s.io": (
        "apiregistration.k8s.io/v1", "APIService", False,
        {"spec": {"group": "story.example.com", "version": "v1", "groupPriorityMinimum": 100, "versionPriority": 100}},
        "NAME SERVICE AVAILABLE AGE"),
    "runtimeclasses.node.k8s.io": ("node.k8s.io/v1", "RuntimeClass", False, {"handler": "story"}, "NAME HANDLER AGE"),
    "poddisruptionbudgets.policy": ("policy/v1", "PodDisruptionBudget", True,
                                    {"spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "story"}}}},
                                    "NAME MIN AVAILABLE MAX UNAVAILABLE ALLOWED DISRUPTIONS AGE"),
    "clusterrolebindings.rbac.authorization.k8s.io": (
        "rbac.authorization.k8s.io/v1", "ClusterRoleBinding", False,
        {"roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "story"},
         "subjects": [{"apiGroup": "rbac.authorization.k8s.io", "kind": "User", "name": "jane"}]},
        "NAME ROLE AGE USERS GROUPS SERVICEACCOUNTS"),
    "clusterroles.rbac.authorization.k8s.io": (
        "rbac.authorization.k8s.io/v1", "ClusterRole", False,
        {"rules": [{"apiGroups": [""], "resources": ["nodes"], "verbs": ["get"]}]}, "NAME CREATED AT"),
    "rolebindings.rbac.authorization.k8s.io": (
        "rbac.authorization.k8s.io/v1", "RoleBinding", True,
        {"roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "story"},
         "subjects": [{"kind": "ServiceAccount", "namespace": "default", "name": "default"}]},
        "NAME ROLE AGE USERS GROUPS SERVICEACCOUNTS"),
    "roles.rbac.authorization.k8s.io": (
        "rbac.authorization.k8s.io/v1", "Role", True,
        {"rules": [{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]}, "NAME CREATED AT"),
    "deviceclasses.resource.k8s.io": ("resource.k8s.io/v1", "DeviceClass", False, {"spec": {}}, "NAME AGE"),
    "resourceclaims.resource.k8s.io": (
        "resource.k8s.io/v1", "ResourceClaim", True,
        {"spec": {"devices": {"requests": [{"name": "one", "exactly": {"deviceClassName": "story"}}]}}}, "NAME STATE AGE"),
    "resourceclaimtemplates.resource.k8s.io": (
        "resource.k8s.io/v1", "ResourceClaimTemplate", True,
        {"spec": {"spec": {"devices": {"requests": [{"name": "one", "exactly": {"deviceClassName": "story"}}]}}}}, "NAME AGE"),
    "resourceslices.resource.k8s.io": (
        "resource.k8s.io/v1", "ResourceSlice", False,
        {"spec": {"driver": "example.com", "nodeName": "story",
                  "pool": {"name": "one", "generation": 1, "resourceSliceCount": 1}}}, "NAME NODE DRIVER POOL AGE"),
    "flowschemas.flowcontrol.apiserver.k8s.io": (
        "flowcontrol.apiserver.k8s.io/v1", "FlowSchema", False,
        {"spec": {"priorityLevelConfiguration": {"name": "workload-low"}, "matchingPrecedence": 9999,
                  "rules": [{"subjects": [{"kind": "User", "user": {"name": "story"}}],
                             "nonResourceRules": [{"verbs": ["get"], "nonResourceURLs": ["/story"]}]}]}},
        "NAME PRIORITYLEVEL MATCHINGPRECEDENCE DISTINGUISHERMETHOD AGE MISSINGPL"),
    "prioritylevelconfigurations.flowcontrol.apiserver.k8s.io": (
        "flowcontrol.apiserver.k8s.io/v1", "PriorityLevelConfiguration", False,
        {"spec": {"type": "Limited", "limited": {"nominalConcurrencyShares": 1, "limitResponse": {"type": "Reject"}}}},
        "NAME TYPE NOMINALCONCURRENCYSHARES QUEUES HANDSIZE QUEUELENGTHLIMIT AGE"),
    "priorityclasses.scheduling.k8s.io": ("scheduling.k8s.io/v1", "PriorityClass", False, {"value": 10},
                                          "NAME VALUE GLOBAL-DEFAULT AGE PREEMPTIONPOLICY"),
    "csidrivers.storage.k8s.io": ("storage.k8s.io/v1", "CSIDriver", False, {"spec": {}},
                                  "NAME ATTACHREQUIRED PODINFOONMOUNT STORAGECAPACITY TOKENREQUESTS REQUIRESREPUBLISH MODES AGE"),
    "csinodes.storage.k8s.io": ("storage.k8s.io/v1", "CSINode", False, {"spec": {"drivers": []}}, "NAME DRIVERS AGE"),
    "csistoragecapacities.storage.k8s.io": ("storage.k8s.io/v1", "CSIStorageCapacity", True,
                                            {"storageClassName": "story", "capacity": "1Gi"}, "NAME CREATED AT"),
    "storageclasses.storage.k8s.io": ("storage.k8s.io/v1", "StorageClass", False, {"provisioner": "example.com/story"},
                                      "NAME PROVISIONER RECLAIMPOLICY VOLUMEBINDINGMODE ALLOWVOLUMEEXPANSION AGE"),
    "volumeattachments.storage.k8s.io": (
        "storage.k8s.io/v1", "VolumeAttachment", False,
        {"spec": {"attacher": "example.com", "nodeName": "story", "source": {"persistentVolumeName": "story"}}},
        "NAME ATTACHER PV NODE ATTACHED AGE"),
    "volumeattributesclasses.storage.k8s.io": ("storage.k8s.io/v1", "VolumeAttributesClass", False,
                                               {"driverName": "example.com", "parameters": {"a": "b"}}, "NAME DRIVERNAME AGE"),
}
# Made and read by other stories, or by nobody's hand.
ELSEWHERE = {"bindings", "componentstatuses", "events", "events.events.k8s.io",
             "nodes.metrics.k8s.io", "pods.metrics.k8s.io",
             # Questions, which nobody keeps: story access.
             "tokenreviews.authentication.k8s.io", "selfsubjectreviews.authentication.k8s.io",
             *(f"{name}.authorization.k8s.io" for name in ("localsubjectaccessreviews", "selfsubjectaccessreviews",
                                                           "selfsubjectrulesreviews", "subjectaccessreviews"))}
NEWER = {"IPAddress", "ServiceCIDR", "VolumeAttributesClass"}  # kubectl 1.32 describes them by a beta version that 1.36 has no more
HOLDS_NAMES = {"ipaddresses.networking.k8s.io": "10.200.0.77",  # whose name is a value
               "apiservices.apiregistration.k8s.io": "v1.story.example.com",
               "customresourcedefinitions.apiextensions.k8s.io": "stories.example.com"}


def signing_request(name):
    """What a CertificateSigningRequest carries: PEM, once more in base64."""
    made = run(["openssl", "req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout",
                "/dev/null", "-subj", f"/CN={name}"])
    return base64.b64encode(made.out.encode()).decode()


def manifests(namespace):
    """(plural, object) of all kinds."""
    for plural, (version, kind, namespaced, fields, _) in KINDS.items():
        item = {"apiVersion": version, "kind": kind, "metadata": {"name": HOLDS_NAMES.get(plural, namespace)},
                **json.loads(json.dumps(fields))}
        if kind == "CertificateSigningRequest":
            item["spec"]["request"] = signing_request("story")
        if kind == "ClusterTrustBundle":
            item["spec"]["trustBundle"] = run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "/dev/null", "-subj", "/CN=story",
                                               "-addext", "basicConstraints=critical,CA:true", "-config", "/dev/null"]).out
        if kind == "PodCertificateRequest":
            item["spec"]["stubPKCS10Request"] = key_request()
        if kind == "Namespace":
            item["metadata"]["name"] += "-other"
        if namespaced:
            item["metadata"]["namespace"] = namespace
        yield plural, item


def test_every_kind_is_here(t):
    listed = set(t.kubectl("api-resources", "-o", "name").out.split())
    assert listed - ELSEWHERE == set(KINDS), sorted((listed - ELSEWHERE) ^ set(KINDS))


def test_life_of_every_kind(t):
    namespace = t.namespace()
    items = dict(manifests(namespace))
    path = t.write("kinds.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": list(items.values())}))
    made = t.kubectl("create", "-f", path).out.splitlines()
    assert len(made) == len(items) and all(line.endswith(" created") for line in made), made
    t.cleanups.callback(t.kubectl, "delete", "--ignore-not-found", "--wait=false", "-f", path, check=False)

    for plural, item in items.items():
        wide = t.kubectl("get", plural, item["metadata"]["name"], "-n", namespace, "-o", "wide").out.splitlines()
        assert wide[0].split() == KINDS[plural][4].split(), f"{plural}: {wide[0]}"
        assert wide[1].split()[0] == item["metadata"]["name"], wide

    known = [item for item in items.values() if t.kubectl_name != "kubectl-1.32" or item["kind"] not in NEWER]
    told = t.kubectl("describe", "-f", t.write("known.json", json.dumps({"apiVersion": "v1", "kind": "List", "items": known})),
                     timeout=120).out
    assert len(re.findall(r"^Name: ", told, re.MULTILINE)) >= len(known), told
    t.kubectl("label", "-f", path, "story=told")
    t.kubectl("annotate", "-f", path, "example.com/story=told")
    editor = t.write("edit.sh", "#!/bin/sh\nsed -i 's/story: told/story: edited/' \"$1\"\n")
    editor.chmod(0o755)
    t.kubectl("edit", "-n", namespace, "-f", path, env={"KUBE_EDITOR": str(editor)}, timeout=120)
    edited = t.kubectl("get", "-f", path, "-o", "json").json()["items"]
    wrong = [e["kind"] for e in edited if e["metadata"]["labels"].get("story") != "edited"]
    assert not wrong, wrong

    gone = t.kubectl("delete", "-f", path, "--wait=false").out.splitlines()
    assert len(gone) == len(items), gone
    t.eventually("nothing is left", lambda: not t.kubectl("get", "-f", path, "--ignore-not-found", "-o", "name").out.strip(), 30)


def test_autoscaler_in_both_versions(t):
    """What kubectl writes as autoscaling/v1 is read as v2, and back, without a loss."""
    namespace = t.namespace()
    old = {"apiVersion": "autoscaling/v1", "kind": "HorizontalPodAutoscaler", "metadata": {"name": "web"},
           "spec": {"maxReplicas": 5, "targetCPUUtilizationPercentage": 60,
                    "scaleTargetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"}}}
    api = t.api()
    root = "/apis/autoscaling/{}/namespaces/" + namespace + "/horizontalpodautoscalers"
    status, answer = api.request("POST", root.format("v1"), old)
    assert status == 201 and answer["spec"]["targetCPUUtilizationPercentage"] == 60, answer
    status, new = api.get(root.format("v2") + "/web")
    assert new["spec"]["metrics"] == [
        {"type": "Resource", "resource": {"name": "cpu", "target": {"type": "Utilization", "averageUtilization": 60}}}], new
    memory = {"type": "Resource", "resource": {"name": "memory", "target": {"type": "AverageValue", "averageValue": "1Gi"}}}
    new["spec"]["metrics"].append(memory)
    del new["metadata"]["resourceVersion"]  # the controller writes, too
    status, new = api.request("PUT", root.format("v2") + "/web", new)
    assert status == 200, new
    status, answer = api.get(root.format("v1") + "/web")
    assert answer["spec"]["targetCPUUtilizationPercentage"] == 60, answer
    del answer["metadata"]["resourceVersion"]
    status, _ = api.request("PUT", root.format("v1") + "/web", answer)
    assert status == 200
    status, new = api.get(root.format("v2") + "/web")
    assert memory in new["spec"]["metrics"] and len(new["spec"]["metrics"]) == 2, new


def test_certificate_request_is_approved(t):
    name = t.namespace()
    request = {"apiVersion": "certificates.k8s.io/v1", "kind": "CertificateSigningRequest", "metadata": {"name": name},
               "spec": {"request": signing_request("jane"), "signerName": "example.com/story", "usages": ["client auth"],
                        "username": "somebody else"}}
    t.kubectl("create", "-f", t.write("request.json", json.dumps(request)))
    t.cleanups.callback(t.kubectl, "delete", "csr", name, check=False)
    kept = t.kubectl("get", "csr", name, "-o", "json").json()
    assert kept["spec"]["username"] == "kubernetes-admin" and "system:masters" in kept["spec"]["groups"], kept
    t.kubectl("certificate", "approve", name)
    assert t.kubectl("get", "csr", name, "--no-headers").out.split()[-1] == "Approved"
