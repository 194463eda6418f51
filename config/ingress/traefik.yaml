# Traefik on every board, as the default IngressClass, at one address of [services] load-balancer-pool. See docs/how-to/ingress.md.
# With [ingress] controller = traefik, the boards apply this themselves.
apiVersion: v1
kind: Namespace
metadata:
  name: ingress
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: traefik
  namespace: ingress
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: traefik
rules:
- apiGroups: [""]
  resources: [configmaps, namespaces, nodes, secrets, services]
  verbs: [get, list, watch]
- apiGroups: [discovery.k8s.io]
  resources: [endpointslices]
  verbs: [list, watch]
- apiGroups: [networking.k8s.io]
  resources: [ingressclasses, ingresses]
  verbs: [get, list, watch]
- apiGroups: [networking.k8s.io]
  resources: [ingresses/status]
  verbs: [update]
- apiGroups: [gateway.networking.k8s.io]
  resources: [backendtlspolicies, gatewayclasses, gateways, grpcroutes, httproutes, referencegrants, tlsroutes]
  verbs: [get, list, watch]
- apiGroups: [gateway.networking.k8s.io]
  resources: [backendtlspolicies/status, gatewayclasses/status, gateways/status, grpcroutes/status, httproutes/status, tlsroutes/status]
  verbs: [update]
- apiGroups: [traefik.io]
  resources: [ingressroutes, ingressroutetcps, ingressrouteudps, middlewares, middlewaretcps, serverstransports, serverstransporttcps,
              tlsoptions, tlsstores, traefikservices]
  verbs: [get, list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: traefik
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: traefik
subjects:
- kind: ServiceAccount
  name: traefik
  namespace: ingress
---
apiVersion: networking.k8s.io/v1
kind: IngressClass
metadata:
  name: traefik
  annotations:
    ingressclass.kubernetes.io/is-default-class: "true"
spec:
  controller: traefik.io/ingress-controller
---
apiVersion: v1
kind: Service
metadata:
  name: traefik
  namespace: ingress
spec:
  type: LoadBalancer
  # loadBalancerIP: 192.168.1.200
  # Applications see the client's own address.
  externalTrafficPolicy: Local
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: traefik
  ports:
  - {name: web, port: 80, targetPort: web}
  - {name: websecure, port: 443, targetPort: websecure}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: traefik
  namespace: ingress
  annotations:
    # The boards turn on Traefik's own kinds once they are defined, and annotate the Services that it must not reach by a cluster IP.
    tripod.dev/adapt-traefik: "true"
spec:
  # The new pod comes first, so an update leaves no gap and does not wait for a board that is off.
  updateStrategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: traefik
  template:
    metadata:
      labels:
        app.kubernetes.io/name: traefik
    spec:
      serviceAccountName: traefik
      priorityClassName: system-cluster-critical
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
        sysctls:
        - {name: net.ipv4.ip_unprivileged_port_start, value: "80"}
      containers:
      - name: traefik
        image: docker.io/library/traefik:v3.7.1
        # Settings are variables, not arguments: gateway.yaml adds some by a ConfigMap, and Traefik reads only one of the two.
        command: [traefik]
        envFrom:
        - configMapRef: {name: traefik-gateway, optional: true}
        env:
        - {name: TRAEFIK_ENTRYPOINTS_WEB_ADDRESS, value: ":80"}
        - {name: TRAEFIK_ENTRYPOINTS_WEBSECURE_ADDRESS, value: ":443"}
        - {name: TRAEFIK_ENTRYPOINTS_WEBSECURE_HTTP_TLS, value: "true"}
        # The default ends every upload after 60 s.
        - {name: TRAEFIK_ENTRYPOINTS_WEB_TRANSPORT_RESPONDINGTIMEOUTS_READTIMEOUT, value: 12h}
        - {name: TRAEFIK_ENTRYPOINTS_WEBSECURE_TRANSPORT_RESPONDINGTIMEOUTS_READTIMEOUT, value: 12h}
        - {name: TRAEFIK_ENTRYPOINTS_PING_ADDRESS, value: ":8082"}
        - {name: TRAEFIK_PING_ENTRYPOINT, value: ping}
        - {name: TRAEFIK_GLOBAL_CHECKNEWVERSION, value: "false"}
        - {name: TRAEFIK_PROVIDERS_KUBERNETESINGRESS_INGRESSENDPOINT_PUBLISHEDSERVICE, value: ingress/traefik}
        - {name: TRAEFIK_PROVIDERS_KUBERNETESINGRESS_ALLOWEXTERNALNAMESERVICES, value: "true"}
        # These two keep requests away from the pods of a dead board: see docs/reference/ingress.md.
        - {name: TRAEFIK_PROVIDERS_KUBERNETESINGRESS_NATIVELBBYDEFAULT, value: "true"}
        - {name: TRAEFIK_SERVERSTRANSPORT_MAXIDLECONNSPERHOST, value: "-1"}
        ports:
        - {name: web, containerPort: 80}
        - {name: websecure, containerPort: 443}
        - {name: ping, containerPort: 8082}
        readinessProbe:
          httpGet: {path: /ping, port: ping}
          periodSeconds: 5
          timeoutSeconds: 3
        resources:
          requests: {cpu: 20m, memory: 48Mi}
          limits: {memory: 256Mi}
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: {drop: [ALL]}
