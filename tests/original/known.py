"""What differs between the two servers and stays so: a pattern of `KIND REQUEST PLACE KUBERNETES TRIPOD`, and why."""

KNOWN = [
    # tripod is Kubernetes 1.36, the other one 1.34
    (r"extendedResourceName|preferredHolder|nodeAllocatableUpdatePeriodSeconds|scaleUp.tolerance|rollingUpdate.maxUnavailable|"
     r"hostnameOverride|allocationTimestamp|containers\[\].restartPolicy",
     "fields that are in use since"),
    (r"^HorizontalPodAutoscaler .*(must be greater than (0|or equal to 1)|must be set and greater than 0)", "other words since"),
    (r"^EndpointSlice .*must be an? (valid )?IP", "other words since"),
    (r"DNS-1035 label", "names of services may begin with a digit since"),
    (r'supported values: "Recursive"', "volumes may be relabelled by mount options since"),
    (r"^ServiceAccount table ", "the column of secrets is gone since"),
    # Kubernetes is at odds with itself
    (r"^ControllerRevision ", "it compares data byte by byte, and so refuses to label what was written with blanks"),
    (r"^CSINode ", "it stores an empty list as none, and then sees a change"),
    (r"^IPAddress table ", "it has a cell more than columns"),
    (r"^StatefulSet .*spec.selector . Invalid value: DOCUMENT", "it says nothing more"),
    (r"^PersistentVolumeClaim .*must match dataSourceRef", "it quotes the claim where it means the field"),
    (r"^PriorityLevelConfiguration .*spec.type", "a missing type is an unsupported one"),
    (r"^ServiceCIDR .*spec.cidrs", "no ranges are a change before they are a mistake"),
    (r' code "?500 ', "it fails with 500 where a client has made a mistake"),
    (r"cephFS|deprecatedTopology", "its names for fields change with the place"),
    # On purpose
    (r"is invalid patch . Invalid value", "a patch that makes a value of the wrong type is refused by 400, as such a replacement is"),
    (r"^Lease .*cannot parse", "a time may do without its fractions"),
    (r"^Secret .*(warnings|secret contents redacted)", "nobody looks into certificates; why a text is no JSON, each parser says in its words"),
    (r"deprecated.daemonset.template.generation|^DaemonSet status .*f:metadata", "an annotation that nobody reads any more"),
    (r"^(CSIDriver|DeviceClass) .*metadata.generation", "it counts from 1, as that of others"),
    (r"^CertificateSigningRequest .*(spec.extra|managedFields)", "what the server fills in has an owner, and is no digest of a certificate"),
    (r"^(CustomResourceDefinition|FlowSchema) .*(managedFields|conditions|table)", "what the server finds out has no owner"),
    (r"^ClusterRole .*(answer.rules|managedFields)", "the API server itself gathers the rules of others, where Kubernetes has a controller"),
    (r"^Namespace delete .*preconditions", "a precondition is told in the same words as for other kinds"),
    (r"^Node .*(configSource|externalID)", "fields that kubelets wrote long ago"),
    (r"^HorizontalPodAutoscaler .*at least one Policy|^NetworkPolicy .*generation|f:endpoints", "an empty list is none"),
    (r"^ServiceAccount .*managedFields", "a list without names is a list"),
    (r"imagePullPolicy", "an image whose name nobody can read has no tag"),
    (r"^CustomResourceDefinition delete", "a definition goes with its objects, which may be at once"),
    (r" status \d+ answer.metadata", "who may change the status of a kind may change its labels, or may not, for some kinds"),
    (r"^Job delete .*warnings", "who is refused hears why, and no more"),
    (r"parse numeric part", "an amount is read from its other end"),
    (r"^ResourceQuota .*scope", "an unknown scope is complained of in other words, and the same one may not come twice"),
    (r"clientConfig", "where the service of a webhook lacks several things, another one is named"),
    (r"^Service .*(failed to allocate|dual-stack|RequireDualStack|spec.ipFamil|spec.clusterIPs)",
     "addresses are looked for last, and are of IPv4"),
    # Not done yet
    (r"^(EndpointSlice|PersistentVolume) .*warnings", "nobody is warned of volumes and endpoints that Kubernetes has given up"),
    (r"Overhead", "an overhead without a class is refused before it is looked at"),
    (r"volumeAttributesClassName", "nor is the empty name of a class"),
]
