# A page of notes that outlives a board (docs/tutorial.md).
# It has no login, so everybody in your network can read it and write to it.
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
        readinessProbe:
          tcpSocket: {port: 80}
          initialDelaySeconds: 2
          periodSeconds: 3
        resources:
          requests: {cpu: 10m, memory: 8Mi}
          limits: {memory: 32Mi}
        volumeMounts:
        - {name: data, mountPath: /data}
        - {name: program, mountPath: /data/cgi-bin}
      volumes:
      - name: program
        configMap: {name: notes, defaultMode: 0555}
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
  - host: notes.local
    http: &routes
      paths:
      - path: /
        pathType: Prefix
        backend:
          service: {name: notes, port: {number: 80}}
  - host: notes.home.arpa
    http: *routes
---
apiVersion: v1
kind: ConfigMap
metadata: {name: notes}
data:
  index.cgi: |
    #!/bin/sh -e
    if [ "$REQUEST_METHOD" = POST ]; then
      form=$(head -c "$CONTENT_LENGTH" | cut -c -4000)
      note=$(httpd -d "${form#note=}" | sed 's/&/\&amp;/g; s/</\&lt;/g')
      printf '<li>%s</li>\n' "$note" >> /data/notes.html
      sync -f /data
      printf 'Status: 303 See Other\r\nLocation: /\r\n\r\n'
      exit
    fi
    printf 'Content-Type: text/html; charset=utf-8\r\nCache-Control: no-store\r\n\r\n'
    echo '<!doctype html><html lang="en"><title>Notes</title>
      <meta name="viewport" content="width=device-width">
      <body style="font-family: sans-serif; max-width: 30em; margin: 2em auto; padding: 1em">
      <h1>Notes</h1><form method="post" action="/cgi-bin/index.cgi">
      <label for="note">New note</label> <input id="note" name="note" maxlength="400" required>
      <button>Save</button></form><ul>'
    [ ! -e /data/notes.html ] || cat /data/notes.html
    echo '</ul>'
