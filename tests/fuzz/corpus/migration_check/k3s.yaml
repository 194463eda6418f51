apiVersion: apps/v1
kind: Deployment
metadata: {name: notes, namespace: home}
spec:
  template:
    spec:
      nodeSelector:
        node-role.kubernetes.io/control-plane: "true"
      securityContext:
        sysctls: [{name: net.ipv4.ip_forward, value: "1"}]
      containers:
      - name: notes
        image: example.org/notes:1
        env: [{name: PROXIES, value: 10.42.0.0/16}]
      volumes:
      - {name: photos, hostPath: {path: /srv/photos}}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes, namespace: home}
spec: {storageClassName: longhorn, resources: {requests: {storage: 1Gi}}}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: notes, namespace: home}
spec: {ingressClassName: traefik}
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: longhorn, namespace: flux-system}
spec: {chart: {spec: {chart: longhorn}}}
