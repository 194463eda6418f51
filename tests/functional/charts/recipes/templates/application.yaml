{{- $old := lookup "v1" "Secret" .Release.Namespace "recipes" }}
{{- $new := genSelfSignedCertWithKey "recipes" nil (list (printf "recipes.%s.svc" .Release.Namespace)) 30 (genPrivateKey "ecdsa") }}
{{- $certificate := dig "data" "tls.crt" (b64enc $new.Cert) $old }}
apiVersion: v1
kind: Secret
metadata: {name: recipes}
data:
  server.py: {{ .Files.Get "server.py" | b64enc }}
  tls.crt: {{ $certificate }}
  tls.key: {{ dig "data" "tls.key" (b64enc $new.Key) $old }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes}
spec: {storageClassName: longhorn, accessModes: [ReadWriteOnce], resources: {requests: {storage: 50Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: recipes}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: recipes}}
  template:
    metadata: {labels: {app: recipes}}
    spec:
      securityContext: {runAsUser: 1000}
      containers:
      - name: server
        image: {{ .Values.registry }}/python:1
        command: [python3.13, /app/server.py]
        env: [{name: EDITION, value: {{ .Values.edition }}}]
        volumeMounts: [{name: data, mountPath: /data}, {name: app, mountPath: /app}]
        readinessProbe: {tcpSocket: {port: 8080}, periodSeconds: 1}
      volumes:
      - {name: data, persistentVolumeClaim: {claimName: notes}}
      - {name: app, secret: {secretName: recipes}}
---
apiVersion: v1
kind: Service
metadata: {name: recipes}
spec: {selector: {app: recipes}, ports: [{name: http, port: 8080}, {name: webhook, port: 8443}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: recipes
  annotations: {traefik.ingress.kubernetes.io/router.entrypoints: web}
spec:
  ingressClassName: traefik
  rules:
  - host: recipes.home.arpa
    http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: recipes, port: {name: http}}}}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: recipes}
webhooks:
- name: recipes.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  rules: [{apiGroups: [example.com], apiVersions: [v1], resources: [recipes], operations: [CREATE, UPDATE]}]
  clientConfig:
    caBundle: {{ $certificate }}
    service: {name: recipes, namespace: {{ .Release.Namespace }}, port: 8443}
