# tripod upgrade notes
#
# One row for each item under "Before the update" in docs/reference/upgrade-notes.md.
# firmware/operations/updates/notes/README.md has the format. Keep the first and the last line.

- version: 0.4.0
  id: firewall-6445
  title: Debian machines with a firewall
  change: The boards use TCP port 6445 among each other, and pods ask for names at port 53.
  remedy: Let the boards reach each other on TCP port 6445, and let pods reach port 53.
  check: &debian-machines
    lists: [boards]
    match: object.status.model == ''
    unchecked: A machine's firewall cannot be seen from outside.

- version: 0.4.0
  id: self-made-certificates
  title: Servers with self-made certificates
  change: >-
    A server's certificate is refused if its host name is only in the common name, if its chain
    violates a CA's constraints, or if it has a Brainpool key or a negative serial number.
  remedy: Issue a new certificate, with the host name as a subject alternative name.
  unchecked: The certificates of other servers are not examined.
  check:
    lists:
      - boards
      - /apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations
      - /apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations
    match: >-
      object.kind == 'Board'
        ? object.settings.filter(name, name.matches(
            '^(outgoing|registries|backup|alerts)[.].*ca-file$|oidc-ca-file$|webhook-config-file$'))
        : object.?webhooks.orValue([]).filter(hook, has(hook.clientConfig.caBundle))
            .map(hook, hook.name)

- version: 0.4.0
  id: lower-case-user
  title: Images whose configuration spells "user" in lower case
  change: The next container of such an image runs as the named user, and no longer as root.
  remedy: Make that user the owner of the files in the pod's volumes, or set runAsUser to 0.
  unchecked: The boards do not report the configurations of their images.

- version: 0.4.0
  id: malformed-images
  title: Malformed images
  change: >-
    An image with a wrong size, a value of the wrong type or an unknown media type can no longer be
    pulled or imported. A stored image stays usable.
  remedy: Build such an image again, with a tool whose images containerd accepts.
  unchecked: The images in registries and archives are not examined.

- version: 0.4.0
  id: hostname-override
  title: Pods with both hostnameOverride and subdomain
  change: The pod's hosts file loses the name with the subdomain.
  remedy: If a program needs the full name, write the full name into hostnameOverride.
  check:
    lists:
      - /api/v1/pods
      - /apis/apps/v1/deployments
      - /apis/apps/v1/statefulsets
      - /apis/apps/v1/daemonsets
      - /apis/batch/v1/cronjobs
    match: >-
      !(object.?status.?phase.orValue('') in ['Succeeded', 'Failed']) &&
      [object.spec.?jobTemplate.orValue(object)].map(owner, owner.spec.?template.orValue(owner).spec)
        .exists(pod, pod.?hostnameOverride.orValue('') != '' && pod.?subdomain.orValue('') != '' &&
                     !pod.?setHostnameAsFQDN.orValue(false))

- version: 0.4.0
  id: rancher-provisioner
  title: Users of Rancher's local-path-provisioner
  change: >-
    tripod itself creates the volumes for classes of rancher.io/local-path, unless it finds that
    provisioner in the cluster.
  remedy: >-
    If the provisioner runs as a bare pod or outside the cluster, annotate its classes with
    tripod.dev/external-provisioner=true.
  check:
    lists: [/apis/storage.k8s.io/v1/storageclasses]
    match: >-
      object.provisioner == 'rancher.io/local-path' &&
      object.metadata.?annotations[?'tripod.dev/external-provisioner'].orValue('') != 'true'
    unchecked: It is not known where the provisioner runs.

- version: 0.4.0
  id: rancher-manifest
  title: Clusters where a tool such as Flux keeps trying to apply that provisioner's manifest
  change: >-
    The manifest of Rancher's local-path-provisioner is now accepted, and replaces the class
    local-path. Backups do not contain the files of that provisioner's volumes.
  remedy: Remove the manifest from the tool.
  unchecked: A manifest that was refused is not stored in the cluster.

# The check follows firmware/network/policies/api_access.cpp. It leaves out a member whose port 6444
# the rule allows already.
- version: 0.4.0
  id: egress-opens-api
  title: NetworkPolicies that must block the API
  change: An egress rule that allows port 443, port 6443 or all ports may also allow the API.
  remedy: To prevent that, give the rule an ipBlock with the boards' addresses under except.
  check:
    lists: [/apis/networking.k8s.io/v1/networkpolicies]
    related: [boards, /api/v1/namespaces/default/services]
    match: >-
      'Egress' in object.spec.?policyTypes.orValue([]) &&
      [{
        'members': dyn(related.filter(b, b.kind == 'Board' && b.role == 'member').map(b, b.address)),
        'service': dyn(related.filter(s, s.kind == 'Service' && s.metadata.name == 'kubernetes')
          .map(s, s.spec.clusterIP)),
        'virtual': dyn(related.map(b, b.?settings[?'balancer.virtual-ip'].orValue('').split('/')[0])
          .filter(text, isIP(text)))
      }].exists(api, object.spec.?egress.orValue([]).exists(rule,
        [[443, 6443, 6444].filter(n, size(rule.?ports.orValue([])) == 0 || rule.ports.exists(p,
          p.?protocol.orValue('TCP') == 'TCP' && (!has(p.port) ||
            type(p.port) == int && p.port <= n && n <= p.?endPort.orValue(p.port))))
        ].exists(ports, (443 in ports || 6443 in ports) && (size(rule.?to.orValue([])) == 0
          ? !(6444 in ports)
          : rule.to.filter(peer, has(peer.ipBlock)).map(peer, {
              'range': dyn(cidr(peer.ipBlock.cidr)),
              'holes': dyn(peer.ipBlock.?except.orValue([]).map(text, cidr(text)))
            }).exists(block,
              !block.holes.exists(hole, hole.prefixLength() in [32, 128] &&
                string(hole.ip()) in api.service + api.virtual) &&
              (api.service + (6443 in ports ? api.members + api.virtual :
                              block.range.prefixLength() in [32, 128] ? api.virtual : []))
                .exists(a, block.range.containsIP(a) && !block.holes.exists(h, h.containsIP(a))) &&
              api.members.exists(a, ip(a).family() == block.range.ip().family() &&
                !block.holes.exists(h, h.containsIP(a)) &&
                !(6444 in ports && block.range.containsIP(a))))))))

- version: 0.4.0
  id: volume-in-memory
  title: Cards with a PersistentVolume in memory, for example in /tmp
  change: A pod that could write to such a volume no longer starts. Each reboot emptied the volume.
  remedy: Choose another path, for example below /mnt.
  check:
    lists: [/api/v1/persistentvolumes, boards]
    related: [boards]
    match: >-
      object.kind == 'Board'
        ? dyn(object.settings.filter(name, name == 'controller-manager.local-volume-dir' &&
            object.settings[name].matches('^/+(dev|run|tmp)(/|$)') &&
            related.exists(board, board.status.model != '')))
        : dyn(object.spec.?hostPath.or(object.spec.?local).?path.orValue('')
            .matches('^/+(tmp|run|var/run|dev/shm|etc|usr)(/|$)|^/+(dev/*)?$') &&
          !(object.spec.?hostPath.?type.orValue('') in ['Socket', 'CharDevice', 'BlockDevice']) &&
          related.exists(board, board.status.model != '' &&
            object.spec.?nodeAffinity.?required.?nodeSelectorTerms.orValue([{}]).exists(term,
              term.?matchExpressions.orValue([]).all(e, e.key != 'kubernetes.io/hostname' ||
                e.operator != 'In' || board.metadata.name in e.values))))

- version: 0.4.0
  id: finished-pods
  title: Clusters with more than 1,000 finished pods
  change: The update deletes the oldest finished pods, with their logs, until 1,000 are left.
  remedy: Save the logs and the statuses that you still need.
  check:
    lists: [/api/v1/pods]
    match: object.?status.?phase.orValue('') in ['Succeeded', 'Failed']
    above: 1000

- version: 0.4.0
  id: alert-names
  title: Receivers that match alert names or labels
  change: >-
    A board that answers while its server is down is ServerDown, not BoardGone. BackupOld is sent
    once for the cluster, without the label instance.
  remedy: Let the receiver's rules match ServerDown too, and BackupOld without that label.
  check:
    lists: [boards]
    match: object.settings.filter(name, name == 'alerts.webhook')
    unchecked: The receiver's rules cannot be seen from here.

- version: 0.3.0
  id: firewall-10053
  title: Debian machines with a firewall
  change: Pods ask for names at port 10053.
  remedy: Let pods reach UDP and TCP port 10053.
  check: *debian-machines

- version: 0.3.0
  id: static-pods
  title: Static pods that use a Secret, a ConfigMap, a claim or a service account
  change: Such static pods are stopped.
  remedy: Convert them to ordinary pods or DaemonSets.
  unchecked: The manifests of static pods are not examined.

- version: 0.3.0
  id: dra-status
  title: DRA drivers that write status.devices
  change: Such a driver needs access to resourceclaims/driver, as in Kubernetes 1.36.
  remedy: Grant the driver that access.
  check:
    lists: [/apis/resource.k8s.io/v1/deviceclasses]
    match: 'true'
    unchecked: It is not known what the driver writes.

- version: 0.3.0
  id: version-line
  title: Scripts that parse the version
  change: The line with the version now ends with the commit.
  remedy: Read the second word instead of the last word.
  unchecked: Scripts cannot be seen from here.

- version: 0.3.0
  id: no-lock
  title: Everybody
  change: The boards of 0.2.0 have no lock for management commands.
  remedy: Run only one management command at a time until the update is complete.
  unchecked: Commands on other computers cannot be seen from here.

- version: 0.3.0
  id: fs-group
  title: Second build, pods with fsGroup
  change: fsGroup applies to all files of a volume.
  remedy: To keep the files' modes, set fsGroupChangePolicy to OnRootMismatch.
  unchecked: &early-build The note is only for an early build of 0.2.0, and has no check.

- version: 0.3.0
  id: image-variables
  title: Second build, pods with references such as $(PATH)
  change: A reference no longer expands the image's variables.
  remedy: Define these variables in the pod.
  unchecked: *early-build

- version: 0.3.0
  id: quoted-values
  title: Both builds, settings with quotes or comments
  change: Quotes and comments are no longer a part of a setting's value.
  remedy: Check these values against the table in the upgrade notes.
  unchecked: *early-build
...
