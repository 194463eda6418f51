# Gateway API for the Traefik of traefik.yaml. Its definitions must be installed first: see docs/how-to/ingress.md.
apiVersion: v1
kind: ConfigMap
metadata:
  name: traefik-gateway
  namespace: ingress
data:
  TRAEFIK_PROVIDERS_KUBERNETESGATEWAY_NATIVELBBYDEFAULT: "true"
  TRAEFIK_PROVIDERS_KUBERNETESGATEWAY_STATUSADDRESS_SERVICE_NAME: traefik
  TRAEFIK_PROVIDERS_KUBERNETESGATEWAY_STATUSADDRESS_SERVICE_NAMESPACE: ingress
---
apiVersion: gateway.networking.k8s.io/v1
kind: GatewayClass
metadata:
  name: traefik
spec:
  controllerName: traefik.io/gateway-controller
---
# Routes of all namespaces may name it: parentRefs: [{name: home, namespace: ingress}]
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata:
  name: home
  namespace: ingress
spec:
  gatewayClassName: traefik
  listeners:
  - name: web
    protocol: HTTP
    port: 80
    allowedRoutes:
      namespaces: {from: All}
  # With a certificate in the Secret ingress/home-tls:
  # - name: websecure
  #   protocol: HTTPS
  #   port: 443
  #   tls:
  #     certificateRefs: [{name: home-tls}]
  #   allowedRoutes:
  #     namespaces: {from: All}
