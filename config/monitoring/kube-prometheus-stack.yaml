# Values for the chart kube-prometheus-stack. The chart looks for these four components in pods of their own, and alerts when it finds none.
# On a board they are one process with the API server, whose /metrics has their series, too.
kubeControllerManager: {enabled: false}
kubeScheduler: {enabled: false}
kubeProxy: {enabled: false}
kubeEtcd: {enabled: false}
# Unless you have installed CoreDNS.
coreDns: {enabled: false}
