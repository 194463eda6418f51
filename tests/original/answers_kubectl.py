"""kubectl with the same arguments for both, and what it prints."""

import concurrent.futures
import json
import re

import original
import same
from harness import run

BOARDS = 1
OVERRIDES = same.ALONE

# A word that begins with @ is a file of below.
BEGIN = """apply -f @all|apply -f @all|apply --server-side -f @maps|diff -f @all
get all|get all -o wide|get cm,secret,ing,netpol,pdb,hpa,pvc,quota,limits,role,rolebinding -o wide --show-labels|get ns|get pc
api-versions|get --raw /readyz|get apiservices v1. v1.apps|get servicecidr,sc,csr,pv,crd|get nope|get cm/nope|get cm -o name --sort-by=.metadata.name"""
OBJECTS = """cm/conf secret/sec deploy/web svc/web svc/ports job/job cj/cj sts/ss ing/ing netpol/np pdb/pdb hpa/hpa pvc/pvc pod/pod quota/rq limits/lr
sa/robot role/r rolebinding/rb ns/home clusterrolebinding/cluster-admin pc/system-node-critical cm/nope""".split()
RIGHTS = """auth can-i --list|auth can-i --list --as=eve|auth can-i get pods --as=eve|auth can-i create nope|auth can-i get /logs --as=eve
auth whoami --as=ann --as-group=x|explain nope|explain pods.nope"""
DEEDS = """rollout status deploy/web --timeout=1s|rollout history deploy/web|rollout restart deploy/web|rollout pause deploy/web|rollout resume deploy/web
rollout undo deploy/web|scale deploy/web --replicas=3|get deploy/web --subresource=scale|autoscale deploy/web --max=3 --name=h2|set image deploy/web c=x:2
set env deploy/web A=c|expose deploy/web --name=w2 --port=8 --cluster-ip=10.96.5.7|create job j2 --from=cj/cj
run p2 --image=x --dry-run=server -o name|label pod/pod x=y|label pod/pod x=z|annotate pod/pod x=y|taint node n1 a=b:NoSchedule|cordon n1|uncordon n1
drain n1 --force --dry-run=server|patch deploy/web --subresource=scale --type=merge -p {"spec":{"replicas":1}}|logs pod/none|exec none -- ls
wait --for=condition=Ready pod/pod --timeout=1s|create configmap conf --from-literal=a=b|create configmap new --from-literal=a=b|events|get events
create clusterrole x --verb=get --resource=nope|certificate approve nope|create token robot --duration=1s|create token nope
delete cm/conf|delete cm/conf|delete cm --all|delete deploy,sts,job,cj --all --wait=false|delete pod/pod --grace-period=0 --force --wait=false"""

ALL = r"""
{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"conf","labels":{"app":"web"}},"data":{"a":"1","b":"two\nlines\n"},"binaryData":{"z":"AAECAw=="}}
{"kind":"Secret","apiVersion":"v1","metadata":{"name":"sec"},"stringData":{"user":"admin"}}
{"kind":"Deployment","apiVersion":"apps/v1","metadata":{"name":"web","labels":{"app":"web"}},"spec":{"replicas":2,"selector":{"matchLabels":{"app":"web"}},
 "template":{"metadata":{"labels":{"app":"web"}},"spec":{"containers":[{"name":"c","image":"nginx:1","ports":[{"containerPort":80,"name":"http"}],
 "env":[{"name":"A","value":"b"},{"name":"S","valueFrom":{"secretKeyRef":{"name":"sec","key":"user"}}}],"resources":{"requests":{"cpu":"100m"}},
 "livenessProbe":{"httpGet":{"path":"/","port":"http"}},"volumeMounts":[{"name":"v","mountPath":"/v"}]}],"volumes":[{"name":"v","configMap":{"name":"conf"}}]}}}}
{"kind":"Service","apiVersion":"v1","metadata":{"name":"web"},"spec":{"selector":{"app":"web"},"ports":[{"port":80,"targetPort":"http"}],"clusterIP":"10.96.5.5"}}
{"kind":"Service","apiVersion":"v1","metadata":{"name":"ports"},"spec":{"type":"NodePort","clusterIP":"10.96.5.6","selector":{"app":"web"},
 "ports":[{"port":80,"nodePort":31234,"name":"a"},{"port":81,"nodePort":31235,"name":"b","protocol":"UDP"}]}}
{"kind":"Job","apiVersion":"batch/v1","metadata":{"name":"job"},"spec":{"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"i"}]}}}}
{"kind":"CronJob","apiVersion":"batch/v1","metadata":{"name":"cj"},"spec":{"schedule":"*/5 * * * *","jobTemplate":{"spec":{"template":{"spec":{
 "restartPolicy":"OnFailure","containers":[{"name":"c","image":"i"}]}}}}}}
{"kind":"StatefulSet","apiVersion":"apps/v1","metadata":{"name":"ss"},"spec":{"serviceName":"web","selector":{"matchLabels":{"app":"ss"}},
 "template":{"metadata":{"labels":{"app":"ss"}},"spec":{"containers":[{"name":"c","image":"i"}]}}}}
{"kind":"Ingress","apiVersion":"networking.k8s.io/v1","metadata":{"name":"ing"},"spec":{"ingressClassName":"x","tls":[{"hosts":["a.b"],"secretName":"t"}],
 "rules":[{"host":"a.b","http":{"paths":[{"path":"/","pathType":"Prefix","backend":{"service":{"name":"web","port":{"number":80}}}}]}}]}}
{"kind":"NetworkPolicy","apiVersion":"networking.k8s.io/v1","metadata":{"name":"np"},"spec":{"podSelector":{},"policyTypes":["Ingress","Egress"],
 "ingress":[{"from":[{"podSelector":{"matchLabels":{"a":"b"}}}],"ports":[{"port":80}]}]}}
{"kind":"PodDisruptionBudget","apiVersion":"policy/v1","metadata":{"name":"pdb"},"spec":{"minAvailable":1,"selector":{"matchLabels":{"app":"web"}}}}
{"kind":"HorizontalPodAutoscaler","apiVersion":"autoscaling/v2","metadata":{"name":"hpa"},"spec":{"maxReplicas":4,
 "scaleTargetRef":{"apiVersion":"apps/v1","kind":"Deployment","name":"web"}}}
{"kind":"PersistentVolumeClaim","apiVersion":"v1","metadata":{"name":"pvc"},"spec":{"accessModes":["ReadWriteOnce"],"storageClassName":"",
 "resources":{"requests":{"storage":"1Gi"}}}}
{"kind":"Pod","apiVersion":"v1","metadata":{"name":"pod","labels":{"app":"web"}},"spec":{"nodeName":"n1","containers":[{"name":"c","image":"nginx:1"}],
 "initContainers":[{"name":"i","image":"x"}]}}
{"kind":"ResourceQuota","apiVersion":"v1","metadata":{"name":"rq"},"spec":{"hard":{"count/jobs.batch":"5"}}}
{"kind":"LimitRange","apiVersion":"v1","metadata":{"name":"lr"},"spec":{"limits":[{"type":"Container","max":{"cpu":"4"}}]}}
{"kind":"Role","apiVersion":"rbac.authorization.k8s.io/v1","metadata":{"name":"r"},"rules":[{"apiGroups":[""],"resources":["pods"],"verbs":["get"]}]}
{"kind":"RoleBinding","apiVersion":"rbac.authorization.k8s.io/v1","metadata":{"name":"rb"},"subjects":[{"kind":"ServiceAccount","name":"robot"}],
 "roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"r"}}
"""

# What has another value each time, in what is printed.
VOLATILE = [(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}", "<uid>"), (r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ?", "<time>"), (r"\b(\d+[dhms])+\b", "<age>"),
            (r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d [+-]\d{4}", "<time>"), (r"\w{3}, \d\d \w{3} \d{4} [0-9:]+ [+-]\d{4}", "<time>"), (r"kube-api-access-\w{5}", "kube-api-access"), (r"(Resource Version: +)\d+", r"\1<rv>"),
            (r"\b[EIW]\d{4} [0-9:.]+ +\d+", "<log>"), (r"/tmp/\S+", "<file>"), (r"[ \t]+", " ")]


def files(t):
    objects = [json.loads(text) for text in re.split(r"\n(?=\{)", ALL.strip())]
    texts = {"all": objects, "maps": [o for o in objects if o["kind"] in ("ConfigMap", "Secret")]}
    return {f"@{name}": t.write(f"{name}.json", json.dumps({"kind": "List", "apiVersion": "v1", "items": items})) for name, items in texts.items()}


def test_what_kubectl_prints(t):
    pair = same.Pair(t)
    kubectl, given = t.client("kubectl-sid"), files(t)
    for path, body in [("namespaces", {"metadata": {"name": "home"}}), ("namespaces/home/serviceaccounts", {"metadata": {"name": "default"}}),
                       ("namespaces/home/serviceaccounts", {"metadata": {"name": "robot"}}), ("nodes", {"metadata": {"name": "n1"}})]:
        pair.both("POST", f"/api/v1/{path}", body)
    servers = {"ours": t.cluster.board(1).kubeconfig, "real": t.folder / "original.conf"}
    t.cluster.write_kubeconfig(servers["real"], f"https://{pair.address}:{original.API_PORT}")

    def printed(side, words):
        done = run([kubectl, "--kubeconfig", servers[side], "--cache-dir", t.folder / f"cache-{side}", "-n", "home", *words], check=False)
        text = f"{done.out}\nstderr: {done.err}\nexit code {done.code}".replace(pair.address, "ADDRESS")
        for pattern, put in VOLATILE:
            text = re.sub(pattern, put, text)
        return text.splitlines()

    commands = [*BEGIN.replace("\n", "|").split("|"), *(f"describe {name}" for name in OBJECTS), *RIGHTS.replace("\n", "|").split("|"),
                *DEEDS.replace("\n", "|").split("|")]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        for command in commands:
            words = [given.get(word, word) for word in command.split()]
            pair.compare(f"kubectl {command}", *pool.map(lambda side, words=words: printed(side, words), ("ours", "real")))
    pair.report()
