# See docs/operate/kubernetes.md.

# The number of nodes, 1 to 9. An upgrade or a sync that changes it adds or removes the members. Do not use
# `kubectl scale`. If the cluster is down, the members are removed once it is back, and removing half of the pods or
# more is normally refused. To shrink a cluster that has never started, uninstall it and delete its claims.
replicaCount: 3

# Further nodes, 0 to 9, which host key spaces but are not members. Lowering either count moves the replicas first,
# or is refused. An upgrade does not restart these pods: delete them one at a time. (Two rolling updates could stop two
# replicas of one space.) The replicas cannot be checked while the default space is down. If `pool list` shows a pod as
# drained after an abandoned or quickly reversed change, run `pool undrain`.
spareCount: 0

# No image is published. Build docker/Dockerfile and push it to your registry.
image:
  repository: recoverkv
  # Empty means the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# The name of the StatefulSet and of the client service. Empty means RELEASE-recoverkv. The nodes' addresses contain it
# and clusterDomain, so neither can change after the installation.
fullnameOverride: ""
clusterDomain: cluster.local

# The address that all ports listen on. Use "::" if the pods have IPv6 addresses.
listenHost: 0.0.0.0

# The longest time for which the cluster's DNS serves an old answer. A new pod is not ready before it has passed.
dnsCacheSeconds: 30

# The chart needs TLS and auth.enabled, or one of these choices.
insecure:
  # No TLS and no users: whoever can reach the pods can read and write all keys.
  withoutTls: false
  # TLS, but the chart does not enable authentication. Until you do, every client that TLS admits may do everything.
  withoutAuth: false

# Set existingSecret or certManager. An upgrade cannot switch TLS on or off.
tls:
  # A Secret with files from `recoverkv certs`: authority.pem, admin.pem, admin.key, and nodeN.pem and nodeN.key for
  # each pod, from node0. A spare needs spareN.pem and spareN.key, for the host
  # NAME-spare-N.NAME-spare-peers.NAMESPACE.svc.cluster.local. Every pod can read the whole Secret.
  existingSecret: ""
  # The pods trust the ca.crt of all these Secrets, so the CA can be renewed with a new key. Clients need both CAs until
  # all certificates are renewed. Delete the Secrets of removed nodes, which keep an old CA trusted. New connections of
  # a renewed node can fail for a minute or two, until every kubelet has updated its pod's files.
  certManager:
    # Use one Secret in cert-manager's format for each certificate: NAME-admin-tls, and NAME-nodeN-tls from node0.
    enabled: false
    # The issuer of the chart's Certificates, such as {kind: Issuer, name: recoverkv}. Empty means your own.
    # The issuer must write ca.crt. Your own Certificates must meet the requirements of docs/operate/security.md, and
    # name the hosts of the pod and of the client service.
    issuerRef: {}
  # "optional" admits clients without a certificate.
  clientCertificates: required

auth:
  # Enable authentication, with the certificate "admin" as a user with the role root. It needs TLS. In a cluster that
  # has had users or roles, enable it yourself: an installation or upgrade fails while it is disabled.
  enabled: false

sharedSecret:
  # A Secret whose key "secret" has the text by which the nodes authenticate each other. Empty means a generated one.
  existingSecret: ""

etcd:
  # Serve etcd's API on port 2379.
  enabled: false
  # With kv.example.com, the host name NAME.kv.example.com selects the key space NAME.
  spaceDomain: ""
  # The ports of key spaces (`space create --etcd-port`) that the client service exposes.
  spacePorts: []

# Continuous backup (see docs/operate/backup.md).
archive:
  # s3://BUCKET/PREFIX. Empty means no archive.
  url: ""
  # The URL of an S3-compatible store. Empty means AWS.
  endpoint: ""
  region: ""
  retention: 7d
  # A Secret whose key "keys" is a file from `recoverkv archive keygen`. Its key "credentials" is a file in the format of
  # ~/.aws/credentials, unless roleArn, metadataCredentials or AWS's variables in extraEnv replace it.
  existingSecret: ""
  # The key in that Secret with the certificate of the store's private CA. Pods read it when they start.
  caKey: ""
  # A role to assume with a token of the pods' service account (web identity).
  roleArn: ""
  # Use the machine's role, or EKS Pod Identity.
  metadataCredentials: false
  # The pods run no nodes, and wait for the commands of "Restore from the archive" in the manual.
  restoring: false

# More environment variables of the nodes, as in a container's `env`.
extraEnv: []

# More settings for all nodes, in HOCON (see docs/reference/configuration.md). A change restarts the pods one at a time.
config: ""

# Each pod has a volume. Kubernetes does not allow these values to change after the installation.
persistence:
  size: 8Gi
  # Empty means the default storage class.
  storageClass: ""

# A node allows its data about 40% of the memory limit. It has no CPU limit, because a throttled node delays all writes.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

# "required" never puts two pods on one machine. "preferred" does so if there are too few machines.
podAntiAffinity: required
nodeAffinity: {}
nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
podAnnotations: {}

podDisruptionBudget:
  # Lets evictions take one pod at a time.
  enabled: true

# 1654 is the user of the image. With these values, the pods meet the "restricted" Pod Security Standard.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 1654
  runAsGroup: 1654
  fsGroup: 1654
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
