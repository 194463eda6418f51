#include "firmware/migration/dependencies.h"

namespace tripod::migration {
namespace {

// The first row that matches counts, so an exception stands before its rule. tools/docs makes
// docs/reference/migrate-reference.md from this table, with its comments as headings.
constexpr Dependency dependency_table[] = {
    // The distribution
    {.id = "kubernetes",
     .name = "Kubernetes' own objects",
     .verdict = Verdict::replaced,
     .origin = Origin::cluster,
     .kinds = "Node ComponentStatus Event Event.events.k8s.io Lease*.coordination.k8s.io "
              "CSINode.storage.k8s.io CSIStorageCapacity.storage.k8s.io "
              "VolumeAttachment.storage.k8s.io ServiceCIDR.networking.k8s.io "
              "IPAddress.networking.k8s.io ResourceSlice.resource.k8s.io "
              "*Request.certificates.k8s.io *Metrics.metrics.k8s.io *.internal.apiserver.k8s.io",
     .objects = "Namespace//default Namespace//kube-system Namespace//kube-public "
                "Namespace//kube-node-lease Service/default/kubernetes "
                "Endpoint*/default/kubernetes *Role*/system:*@kubernetes.io/bootstrapping=* "
                "ClusterRole*//cluster-admin ClusterRole//admin ClusterRole//edit "
                "ClusterRole//view */kube-system/extension-apiserver-authentication* "
                "Service/kube-system/kube-dns Endpoints/kube-system/kube-dns "
                "EndpointSlice/kube-system/*@kubernetes.io/service-name=kube-dns "
                "ConfigMap/*/kube-root-ca.crt ConfigMap/kube-public/cluster-info "
                "ConfigMap/kube-system/kube-apiserver-legacy-service-account-token-tracking "
                "Secret/kube-system/bootstrap-token-* PriorityClass//system-* "
                "ClusterTrustBundle//kubernetes.io:kube-apiserver-serving:* "
                "APIService/*@kube-aggregator.kubernetes.io/automanaged=* "
                "*@apf.kubernetes.io/autoupdate-spec=true Pod/kube-system/*@tier=control-plane",
     .remedy = "The new cluster makes its own."},
    {.id = "k3s",
     .name = "k3s's own objects",
     .verdict = Verdict::replaced,
     .origin = Origin::cluster,
     .kinds = "*.k3s.cattle.io",
     .objects = "Secret/kube-system/k3s-serving Secret/kube-system/*.node-password.k3s "
                "ConfigMap/kube-system/k3s-etcd-snapshots ConfigMap/kube-system/cluster-dns "
                "StorageClass//local-path",
     .addons = "ccm/*cloud-controller-manager* rolebindings/kube-apiserver-kubelet-admin "
               "rolebindings/system:k3s-controller rolebindings/clustercidrs-node",
     .remedy = "The new cluster does not need them."},
    {.id = "kubeadm",
     .name = "the objects of kubeadm and Talos",
     .verdict = Verdict::replaced,
     .origin = Origin::cluster,
     .objects = "*Role*/kubeadm:* ConfigMap/kube-system/kubeadm-config "
                "ConfigMap/kube-system/kubelet-config* Secret/kube-system/kubeadm-certs "
                "ClusterRoleBinding//system-bootstrap-* ClusterRole*//system:talos-nodes "
                "ConfigMap/kube-system/kubeconfig-in-cluster Service/default/talos "
                "Endpoint*/default/talos",
     .remedy = "The new cluster does not need them."},
    {.id = "tripod",
     .name = "tripod's own objects",
     .verdict = Verdict::replaced,
     .origin = Origin::cluster,
     .objects = "*Role*/tripod:*@kubernetes.io/bootstrapping=* ClusterRoleBinding//tripod:worker:* "
                "CSIDriver//replicated.tripod.dev ConfigMap/kube-system/tripod-quarantine "
                "ConfigMap/kube-system/tripod-local-names "
                "*/kube-system/tripod-local*@tripod.dev/local-certificate=* "
                "Pod/kube-system/*@tripod.dev/claim=* "
                "Pod/kube-system/*@tripod.dev/deleted-claim=*",
     .remedy = "The new cluster makes its own."},
    {.id = "runtimes",
     .name = "k3s's RuntimeClasses",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .objects = "RuntimeClass/*@objectset.rio.cattle.io/owner-name=runtimes",
     .remedy = "Every container runs by crun."},
    {.id = "metrics-server",
     .name = "metrics-server",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "metrics-server metrics-server-a* mirrored-metrics-server",
     .charts = "metrics-server",
     .objects = "ClusterRole//system:aggregated-metrics-reader",
     .addons = "auth-*/metrics-server* metrics-apiservice/*.metrics.k8s.io "
               "metrics-server-*/metrics-server resource-reader/system:metrics-server",
     .remedy = "The metrics API is built in. An installed metrics-server would displace it."},
    {.id = "kured",
     .name = "kured",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "kured",
     .charts = "kured",
     .remedy = "`tripod reboot` drains and reboots the boards in turn."},
    {.id = "system-upgrade",
     .name = "system-upgrade-controller",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "system-upgrade-controller rancher/k3s-upgrade",
     .charts = "system-upgrade-controller",
     .kinds = "*.upgrade.cattle.io",
     .remedy = "`tripod update` updates the boards in turn."},
    {.id = "spegel",
     .name = "Spegel",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "spegel",
     .charts = "spegel",
     .remedy = "The boards share their images with each other."},

    // Ingress
    {.id = "own-traefik",
     .name = "a Traefik of your own",
     .verdict = Verdict::works,
     .images = "traefik",
     .charts = "traefik",
     .remedy = "It moves like any application. Leave `ingress.controller` at `manual`."},
    {.id = "traefik",
     .name = "the bundled Traefik",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "rancher/mirrored-library-traefik rancher/library-traefik",
     .charts = "kube-system/traefik",
     .objects = "HelmChart/kube-system/*@objectset.rio.cattle.io/owner-name=traefik "
                "HelmChart/kube-system/traefik-crd *@tripod.dev/ingress-revision=*",
     .fields = "ingressClassName=traefik kubernetes.io/ingress.class=traefik "
               "traefik.ingress.kubernetes.io/*",
     .remedy = "With `ingress.controller=traefik` and a load balancer pool, the boards run "
               "Traefik 3 in the namespace `ingress`."},
    {.id = "traefik-kinds",
     .name = "Traefik's IngressRoutes and Middlewares",
     .verdict = Verdict::works,
     .kinds = "*.traefik.io",
     .fields = "*=*@kubernetescrd",
     .remedy = "They move with their definitions. On a cluster that you fill from manifests, "
               "install the definitions first."},
    {.id = "traefik-2",
     .name = "objects for Traefik 2",
     .verdict = Verdict::needs_change,
     .kinds = "*.traefik.containo.us",
     .fields = "match=*Headers(* match=*HeadersRegexp(* match=*HostHeader(* match=*{*:*}*",
     .rule = "a rule with several hosts in one `Host()`",
     .remedy = "The built-in Traefik 3 does not read them. Use the apiVersion "
               "`traefik.io/v1alpha1` and the rule syntax of version 3."},
    {.id = "traefik-options",
     .name = "options of the bundled Traefik",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .objects = "HelmChartConfig/kube-system/traefik",
     .fields = "certResolver=* traefik.ingress.kubernetes.io/router.tls.certresolver=*",
     .rule = "a route on another entry point or to the dashboard, or a Middleware with a plugin",
     .remedy = "The built-in Traefik has the entry points `web` and `websecure`, and no "
               "dashboard, plugins or ACME client. Use cert-manager and LoadBalancer Services, "
               "or install Traefik's chart with your values."},
    {.id = "traefik-namespace",
     .name = "references to Traefik in kube-system",
     .verdict = Verdict::needs_change,
     .fields = "*=*traefik.kube-system*",
     .rule = "a NetworkPolicy that admits Traefik from kube-system",
     .remedy = "The built-in Traefik is `traefik.ingress.svc`. A policy must admit the namespace "
               "`ingress`, and may select only the label `app.kubernetes.io/name=traefik`."},

    // Installers
    {.id = "helm-controller",
     .name = "k3s's Helm controller",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "rancher/klipper-helm",
     .objects = "*@objectset.rio.cattle.io/owner-gvk=helm.cattle.io/*",
     .remedy = "The releases that it has installed move, and `helm upgrade` manages them."},
    {.id = "helm-chart",
     .name = "k3s's HelmCharts",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .kinds = "*.helm.cattle.io",
     .remedy = "Nothing reads a HelmChart. Its release moves and keeps running; upgrade it with "
               "Helm, Flux or Argo CD."},
    {.id = "manifests-folder",
     .name = "k3s's folder of manifests",
     .verdict = Verdict::works,
     .fields = "objectset.rio.cattle.io/owner-gvk=k3s.cattle.io/*",
     .remedy = "The objects move, but the files on the server do not. Copy them, and use "
               "`kubectl apply` from now on."},
    {.id = "gitops",
     .name = "Flux and Argo CD",
     .verdict = Verdict::works,
     .images = "fluxcd/* argoproj/argocd",
     .charts = "flux2 flux-operator argo-cd",
     .remedy = "They move like any application. Make every change in your repository too, or "
               "they undo it."},
    {.id = "reinstall",
     .name = "replaced components in Flux or Argo CD",
     .verdict = Verdict::needs_change,
     .rule = "a Kustomization, HelmRelease or Application that applies a left-out object",
     .remedy = "These would install again what the import leaves out. Remove that from your "
               "repository before they sync on tripod."},
    {.id = "dangling",
     .name = "references to what is left out",
     .verdict = Verdict::needs_change,
     .rule = "a `dependsOn` or a route's backend that names a left-out or suspended object",
     .remedy = "Flux would wait for it forever, and a route would lead nowhere. Remove the "
               "reference."},

    // Network
    {.id = "coredns-custom",
     .name = "changes to CoreDNS",
     .verdict = Verdict::replaced,
     .objects = "ConfigMap/kube-system/coredns-custom ConfigMap//coredns-custom",
     .rule = "a Corefile that forwards zones or names hosts",
     .remedy = "The settings `network.dns-forward-zones` and `network.dns-hosts` take their "
               "place."},
    {.id = "coredns-plugins",
     .name = "CoreDNS rules without an equivalent",
     .verdict = Verdict::needs_change,
     .rule = "what cannot be translated into those settings",
     .remedy = "Put these rules on a name server of your own, and forward their zone to it."},
    {.id = "coredns",
     .name = "CoreDNS",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "k8s-dns-node-cache",
     .charts = "kube-system/coredns node-local-dns",
     .objects = "Deployment/kube-system/coredns DaemonSet/kube-system/coredns "
                "ConfigMap/kube-system/coredns",
     .addons = "coredns/coredns",
     .remedy = "Every board answers the DNS queries of its pods."},
    {.id = "kube-proxy",
     .name = "kube-proxy",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "kube-proxy",
     .objects = "*/kube-system/kube-proxy",
     .remedy = "Services are built in."},
    {.id = "flannel",
     .name = "flannel",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "flannel mirrored-flannelcni-flannel",
     .charts = "flannel",
     .remedy = "The pod network is built in. It does not encrypt the traffic between boards."},
    {.id = "vendor-policies",
     .name = "the policies of Cilium and Calico",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .kinds = "Cilium*NetworkPolicy.cilium.io *NetworkPolicy.*projectcalico.org "
              "*NetworkPolicy.policy.networking.k8s.io",
     .remedy = "Their protection is lost, because nothing enforces them. Write them as "
               "NetworkPolicies before you move."},
    {.id = "bgp",
     .name = "BGP",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .kinds = "BGP*.metallb.io CiliumBGP*.cilium.io BGPPeer.*projectcalico.org",
     .remedy = "The boards announce addresses only by ARP and neighbour discovery. Choose a pool "
               "in their own network."},
    {.id = "cilium-proxy",
     .name = "Cilium's ingress and gateways",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .kinds = "CiliumEgressGatewayPolicy.cilium.io",
     .fields = "ingressClassName=cilium gatewayClassName=cilium",
     .remedy = "They end with Cilium. Give Ingresses and Gateways the class of another "
               "controller. There is no egress gateway."},
    {.id = "cilium",
     .name = "Cilium",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "cilium/cilium* cilium/operator* cilium/hubble* cilium/certgen "
               "cilium/clustermesh*",
     .charts = "cilium",
     .kinds = "Cilium*.cilium.io",
     .objects = "ConfigMap/*/cilium-config",
     .fields = "lbipam.cilium.io/* io.cilium/lb-ipam-*",
     .remedy = "The pod network, NetworkPolicies and load balancer addresses are built in, and "
               "Cilium's annotations for an address work. Hubble and encryption are lost."},
    {.id = "calico",
     .name = "Calico",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "calico/* tigera/operator",
     .charts = "tigera-operator",
     .kinds = "*.projectcalico.org *.operator.tigera.io",
     .remedy = "The pod network and NetworkPolicies are built in. They do not encrypt the "
               "traffic between boards."},
    {.id = "other-cni",
     .name = "kube-router, Weave Net and kindnet",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "kube-router weave-kube weave-npc kindnetd",
     .remedy = "The pod network and NetworkPolicies are built in."},
    {.id = "multus",
     .name = "Multus",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .images = "*multus-cni *whereabouts",
     .charts = "*multus whereabouts",
     .kinds = "*.cni.cncf.io",
     .fields = "k8s.v1.cni.cncf.io/networks=*",
     .remedy = "Cards run no CNI plugins, so a pod gets no second interface. Use `hostNetwork`, "
               "and `board.vlans` for a VLAN."},
    {.id = "metallb",
     .name = "MetalLB",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "metallb/* metallb-controller metallb-speaker",
     .charts = "metallb",
     .kinds = "*.metallb.io",
     .objects = "Secret/metallb*/*memberlist Secret/*/metallb-webhook-cert "
                "ConfigMap/metallb-system/config",
     .remedy = "The boards give out the addresses of the load balancer pool. MetalLB's "
               "annotations for a fixed or shared address work."},
    {.id = "kube-vip",
     .name = "kube-vip",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "kube-vip kube-vip-*",
     .charts = "kube-vip kube-vip-cloud-provider",
     .objects = "ConfigMap/kube-system/kubevip",
     .remedy = "`--virtual-ip` gives the API an address, and the load balancer pool serves "
               "Services."},
    {.id = "servicelb",
     .name = "k3s's ServiceLB",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .images = "rancher/klipper-lb",
     .objects = "ServiceAccount/kube-system/svclb",
     .remedy = "The boards give out the addresses of the load balancer pool."},
    {.id = "service-address",
     .name = "LoadBalancer Services at the nodes' addresses",
     .verdict = Verdict::needs_change,
     .rule = "a load balancer address that is a node's",
     .remedy = "Each gets an address of the pool instead. Point your DNS names and port "
               "forwarding there."},
    {.id = "load-balancer-class",
     .name = "the loadBalancerClass of a replaced component",
     .verdict = Verdict::needs_change,
     .fields = "loadBalancerClass=io.cilium/* loadBalancerClass=*metallb* "
               "loadBalancerClass=kube-vip.io/*",
     .remedy = "The boards serve only Services without a class. Remove the field from your "
               "manifests."},
    {.id = "old-ranges",
     .name = "addresses of pods or Services that are written in",
     .verdict = Verdict::needs_change,
     .rule = "an address of the old ranges in any field, ConfigMap or Secret",
     .remedy = "Set the new cluster up with the same ranges, or change these addresses."},
    {.id = "service-ranges",
     .name = "further ranges of Services",
     .verdict = Verdict::needs_change,
     .rule = "an IPv6 range, or a second ServiceCIDR",
     .remedy = "The set-up takes one IPv4 range. Create a ServiceCIDR for each of these before "
               "the import."},
    {.id = "tailscale",
     .name = "Tailscale in pods",
     .verdict = Verdict::not_checked,
     .images = "tailscale/*",
     .charts = "tailscale*",
     .remedy = "Cards have the tun device and iptables that it needs, but it has not been "
               "tested."},

    // Storage
    {.id = "local-path",
     .name = "the local-path provisioner",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .storage = StorageTarget::local,
     .images = "*local-path-provisioner",
     .charts = "local-path-provisioner",
     .objects = "ConfigMap/*/local-path-config",
     .addons = "local-storage/local-path-provisioner*",
     .provisioners = "rancher.io/local-path cluster.local/*local-path*",
     .fields = "storageClass*=local-path",
     .remedy = "The class `local-path` is built in, and serves this provisioner's classes too. "
               "Their parameters have no effect."},
    {.id = "local-path-folder",
     .name = "another folder for local-path volumes",
     .verdict = Verdict::needs_change,
     .rule = "a `local-path-config` with other than the default paths",
     .remedy = "`local-path-config` is not read, and volumes lie on each board's data disk. Make "
               "a second disk the data disk, or set `controller-manager.local-volume-dir`."},
    {.id = "local",
     .name = "tripod's local volumes",
     .verdict = Verdict::works,
     .storage = StorageTarget::local,
     .provisioners = "tripod.dev/local",
     .remedy = "Their files are copied."},
    {.id = "replicated",
     .name = "tripod's replicated volumes",
     .verdict = Verdict::works,
     .storage = StorageTarget::replicated,
     .provisioners = "replicated.tripod.dev",
     .fields = "storageClass*=replicated",
     .remedy = "Their files are copied."},
    {.id = "longhorn",
     .name = "Longhorn",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .storage = StorageTarget::replicated,
     .images = "longhornio/* mirrored-longhornio-*",
     .charts = "longhorn longhorn-crd",
     .kinds = "*.longhorn.io",
     .objects = "*WebhookConfiguration//longhorn-webhook-* Secret/*/longhorn-webhook-* "
                "ConfigMap/*/longhorn-default-* ConfigMap/*/longhorn-storageclass "
                "PriorityClass//longhorn-critical */longhorn-support-bundle",
     .provisioners = "driver.longhorn.io",
     .fields = "storageClass*=longhorn*",
     .remedy = "The files are copied into `replicated` volumes, which reserve their whole size "
               "on two boards. Snapshots, backup jobs, encryption and class parameters do not "
               "move, so schedule tripod's backups."},
    {.id = "buckets",
     .name = "Rook's object stores",
     .verdict = Verdict::needs_change,
     .origin = Origin::component,
     .kinds = "CephObjectStore.ceph.rook.io *.objectbucket.io",
     .remedy = "Buckets are not saved. Copy them with an S3 client before you move."},
    {.id = "rook",
     .name = "Rook",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .storage = StorageTarget::replicated,
     .images = "rook/ceph",
     .charts = "rook-ceph rook-ceph-cluster",
     .kinds = "*.ceph.rook.io",
     .provisioners = "rook*.csi.ceph.com",
     .fields = "storageClass*=rook-ceph* storageClass*=ceph-block",
     .remedy = "The files are copied into `replicated` volumes, which reserve their whole size "
               "on two boards."},
    {.id = "openebs-replicated",
     .name = "OpenEBS's replicated volumes",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .storage = StorageTarget::replicated,
     .provisioners = "io.openebs.csi-mayastor cstor.csi.openebs.io jiva.csi.openebs.io",
     .remedy = "The files are copied into `replicated` volumes."},
    {.id = "openebs",
     .name = "OpenEBS",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .storage = StorageTarget::local,
     .images = "openebs/*",
     .charts = "openebs localpv-provisioner *-localpv",
     .kinds = "*.openebs.io",
     .provisioners = "openebs.io/* *.csi.openebs.io",
     .fields = "storageClass*=openebs*",
     .remedy = "The files of its local volumes are copied into `local-path` volumes."},
    {.id = "hostpath-provisioner",
     .name = "the provisioners of MicroK8s and minikube",
     .verdict = Verdict::replaced,
     .origin = Origin::component,
     .storage = StorageTarget::local,
     .images = "cdkbot/hostpath-provisioner* k8s-minikube/storage-provisioner",
     .provisioners = "microk8s.io/hostpath k8s.io/minikube-hostpath",
     .remedy = "The files are copied into `local-path` volumes."},
    {.id = "iscsi",
     .name = "iSCSI",
     .verdict = Verdict::needs_change,
     .storage = StorageTarget::local,
     .provisioners = "*iscsi* csi.san.synology.com",
     .host_paths = "/etc/iscsi /var/lib/iscsi",
     .remedy = "Cards have no iSCSI daemon. The files are copied into `local-path` volumes; "
               "remove the driver, or use the server's NFS."},
    {.id = "shares",
     .name = "NFS and SMB",
     .verdict = Verdict::works,
     .images = "nfs-subdir-external-provisioner nfs-client-provisioner* nfsplugin smbplugin",
     .charts = "nfs-subdir-external-provisioner csi-driver-nfs csi-driver-smb",
     .provisioners = "*nfs* smb.csi.k8s.io",
     .rule = "a volume that names a server",
     .remedy = "The files stay on their server, which must admit the boards' addresses. Make "
               "sure that the server is none of the boards: a DNS name or a second address does "
               "not show that."},
    {.id = "share-in-cluster",
     .name = "NFS or SMB that the old cluster serves",
     .verdict = Verdict::needs_change,
     .rule = "a share whose server is a node or a Service",
     .remedy = "That server ends with the cluster. The files of claims are copied into "
               "`local-path` volumes; copy all others yourself. Leave the provisioner out with "
               "`tripod import --skip`."},
    {.id = "other-storage",
     .name = "other storage drivers",
     .verdict = Verdict::not_checked,
     .rule = "a claim of any other provisioner",
     .remedy = "The files are copied, and the class stays. If its driver does not run on tripod, "
               "import with `--class OLD=local-path`."},
    {.id = "shared-claim",
     .name = "ReadWriteMany without a file server",
     .verdict = Verdict::needs_change,
     .rule = "such a claim that gets a built-in class",
     .remedy = "One board at a time mounts a built-in volume. The import makes the claim "
               "ReadWriteOnce, so its pods share a board. Change your manifests too, or move the "
               "files to NFS."},
    {.id = "block-claim",
     .name = "block volumes",
     .verdict = Verdict::needs_change,
     .rule = "a claim with `volumeMode: Block`",
     .remedy = "They are not saved, and the built-in classes make none. Use the application's "
               "own backup, and a `local` volume."},
    {.id = "snapshots",
     .name = "VolumeSnapshots",
     .verdict = Verdict::needs_change,
     .images = "snapshot-controller",
     .charts = "snapshot-controller external-snapshotter",
     .kinds = "*.snapshot.storage.k8s.io",
     .fields = "copyMethod=Snapshot",
     .remedy = "Snapshots are not saved, and the built-in classes make none. Use `tripod "
               "backup`, or let your backup tool copy files."},

    // Nodes
    {.id = "runtime-socket",
     .name = "the socket of containerd or Docker",
     .verdict = Verdict::needs_change,
     .fields = "*=/*/containerd.sock",
     .host_paths = "*/run/containerd */run/k3s */run/docker.sock */run/crio /var/lib/containerd",
     .remedy = "The boards have neither. Remove the mount, and turn off what uses it."},
    {.id = "distribution-folder",
     .name = "the folders of k3s and kubeadm",
     .verdict = Verdict::needs_change,
     .host_paths = "/var/lib/rancher /etc/rancher /etc/kubernetes /var/lib/etcd "
                   "/opt/local-path-provisioner /var/lib/longhorn",
     .remedy = "The boards do not have them. Mount the claims themselves, or use `tripod "
               "backup`, which saves volumes and the cluster's state."},
    {.id = "host-services",
     .name = "systemd, D-Bus and CNI plugins",
     .verdict = Verdict::needs_change,
     .host_paths = "*/run/dbus */run/systemd /etc/systemd /lib/systemd /var/log/journal "
                   "/run/log/journal /etc/cni /opt/cni",
     .remedy = "Cards have none of these, and no Bluetooth. Remove the mount."},
    {.id = "second-disk",
     .name = "disks that the host mounts",
     .verdict = Verdict::needs_change,
     .host_paths = "/mnt /media /run/media",
     .words = "ansible.posix.mount",
     .remedy = "Cards have no fstab, so the path would lie on the data disk. Make that disk the "
               "data disk, or name it in a `local` volume by `/dev/disk/by-uuid/`."},
    {.id = "system-paths",
     .name = "devices and system folders",
     .verdict = Verdict::works,
     .host_paths = "/ /dev /proc /sys /run /var/run /var/log /var/lib/kubelet "
                   "/var/lib/docker/containers /lib/modules /usr/lib/modules /usr/bin "
                   "/usr/share/zoneinfo /etc/localtime /etc/timezone /etc/machine-id "
                   "/etc/os-release /etc/hostname /etc/passwd /etc/group /etc/ssl/certs "
                   "/etc/ca-certificates",
     .remedy = "The boards have these paths too. Plug a device into the board that runs its pod."},
    {.id = "host-path",
     .name = "data in host paths",
     .verdict = Verdict::needs_change,
     .rule = "any other `hostPath`, and `/` if it is writable",
     .remedy = "These files are not saved. Move them into a claim before the export, or copy "
               "them yourself. On a card the path starts empty, on the data disk."},
    {.id = "host-programs",
     .name = "programs on the hosts",
     .verdict = Verdict::needs_change,
     .words = "samba smbd tailscaled *vncserver* tigervnc* nfs-kernel-server nut-server "
              "pihole-FTL wg-quick*",
     .rule = "Endpoints or an ExternalName that lead to a node",
     .remedy = "A card runs only pods. Run each program in a pod or on another machine, and copy "
               "its files yourself."},
    {.id = "local-images",
     .name = "images that only the nodes have",
     .verdict = Verdict::needs_change,
     .fields = "imagePullPolicy=Never pullPolicy=Never image=localhost/*",
     .remedy = "They are not saved. Save each with `k3s ctr images export`, and load it with "
               "`tripod image import`."},
    {.id = "loopback-registry",
     .name = "a registry at the nodes' loopback address",
     .verdict = Verdict::needs_change,
     .fields = "image=localhost:* image=127.0.0.1:*",
     .remedy = "A registry that runs on a host is lost with its images, and node ports do not "
               "answer at 127.0.0.1. Push the images to a registry that the boards reach."},
    {.id = "static-pod",
     .name = "static pods",
     .verdict = Verdict::needs_change,
     .rule = "a mirror pod",
     .remedy = "Their files on the node are not saved. Make Deployments of them."},
    {.id = "node-names",
     .name = "names and addresses of nodes that are written in",
     .verdict = Verdict::needs_change,
     .rule = "a selector of `kubernetes.io/hostname`, or a node's name or address in any field",
     .remedy = "`tripod import --node OLD=BOARD` changes the selectors of workloads. Change your "
               "manifests and all other places yourself, or give the boards the old names and "
               "addresses."},
    {.id = "control-plane-label",
     .name = "k3s's value of the control-plane label",
     .verdict = Verdict::needs_change,
     .rule = "a selector that wants the value `true`",
     .remedy = "On tripod the label's value is empty. The import sets it to `true` on the boards "
               "that replace the old servers. Select it with `Exists`, so that the pods also fit "
               "on boards that you add later."},
    {.id = "node-labels",
     .name = "other labels of nodes",
     .verdict = Verdict::needs_change,
     .rule = "a selector of a label that a new board lacks",
     .remedy = "These pods stay Pending until a board has the label. The import copies it from "
               "the old nodes; in all other cases, use `kubectl label node`."},
    {.id = "kubelet-metrics",
     .name = "scraping the kubelets",
     .verdict = Verdict::works,
     .charts = "kube-prometheus-stack",
     .fields = "*=*/metrics/cadvisor*",
     .remedy = "The cluster's CA verifies the kubelets' certificates. For the control plane's "
               "metrics, add the values of `config/monitoring/kube-prometheus-stack.yaml`."},
    {.id = "runtime-class",
     .name = "other container runtimes",
     .verdict = Verdict::needs_change,
     .images = "nvidia/k8s-device-plugin",
     .charts = "nvidia-device-plugin gpu-operator",
     .rule = "a `runtimeClassName` with another handler",
     .remedy = "The only runtime is crun, and cards have no driver for NVIDIA or AMD. Remove "
               "`runtimeClassName`."},
    {.id = "sysctls",
     .name = "unsafe sysctls",
     .verdict = Verdict::needs_change,
     .rule = "a sysctl that a node refuses by default",
     .remedy = "Allow them with the setting `kubelet.allowed-unsafe-sysctls`."},

    // The API
    {.id = "api-version",
     .name = "API versions that are not served",
     .verdict = Verdict::needs_change,
     .rule = "a kind of a built-in group that the API server lacks",
     .remedy = "Convert these objects to a version that current Kubernetes serves, or remove "
               "them."},
    {.id = "unsupported-field",
     .name = "unsupported fields",
     .verdict = Verdict::needs_change,
     .rule = "a field in [the list of unsupported ones](unsupported.md)",
     .remedy = "Change each as its message says."},
    {.id = "namespace-labels",
     .name = "labels of Kubernetes' own namespaces",
     .verdict = Verdict::needs_change,
     .rule = "a label that was added to `default` or `kube-system`",
     .remedy = "The new cluster makes these namespaces itself. Set the labels again with "
               "`kubectl label namespace`, because policies may depend on them."},
};

}  // namespace

std::span<const Dependency> dependencies() {
  return dependency_table;
}

}  // namespace tripod::migration
