# A web server whose pages outlive a board (docs/first-application.md).
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: notes}
spec:
  selector:
    matchLabels: {app: notes}
  template:
    metadata:
      labels: {app: notes}
    spec:
      terminationGracePeriodSeconds: 2
      securityContext: {runAsUser: 1000}
      containers:
      - name: httpd
        image: busybox:1.37
        command: [httpd, -f, -h, /data]
        volumeMounts:
        - {name: data, mountPath: /data}
  volumeClaimTemplates:
  - metadata: {name: data}
    spec:
      storageClassName: replicated
      accessModes: [ReadWriteOnce]
      resources:
        requests: {storage: 64Mi}
---
apiVersion: v1
kind: Service
metadata: {name: notes}
spec:
  selector: {app: notes}
  ports:
  - port: 80
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: notes}
spec:
  rules:
  - host: notes.home.arpa
    http:
      paths:
      - path: /
        pathType: Prefix
        backend:
          service: {name: notes, port: {number: 80}}
