{{- $old := lookup "v1" "Secret" .Release.Namespace "login" }}
apiVersion: v1
kind: Secret
metadata: {name: login}
data:
  password: {{ dig "data" "password" (randAlphaNum 20 | b64enc) $old }}
---
apiVersion: v1
kind: Service
metadata: {name: postgres}
spec: {type: LoadBalancer, selector: {app: postgres}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: postgres}
spec:
  serviceName: postgres
  selector: {matchLabels: {app: postgres}}
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}
  template:
    metadata: {labels: {app: postgres}}
    spec:
      nodeSelector: {node-role.kubernetes.io/control-plane: "true"}
      securityContext: {runAsUser: 65534}
      containers:
      - name: postgres
        image: {{ .Values.registry }}/postgres:1
        command: [sh, -c, {{ printf "%s -c cluster_name=%s" .Values.start .Values.edition | quote }}]
        volumeMounts: [{name: data, mountPath: /data}]
        readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: local-path, accessModes: [ReadWriteOnce], resources: {requests: {storage: 200Mi}}}
