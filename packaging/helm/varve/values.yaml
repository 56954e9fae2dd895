# docs/manual/install.md#kubernetes explains how to use these values. The names in the comments are those of the release
# `varve`. A release `kv` has objects such as `kv-varve`.

# No image is published. Build it from packaging/Dockerfile, and push it to your registry.
image:
  repository: varve
  # Default: the appVersion of the chart.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# The number of nodes. Run `varve cluster remove` before you lower it, and with shards `varve cluster drain` before that.
replicas: 3

shards:
  # Divides the keys among the nodes. Keep it true afterwards: false does not undo that, but drops the zones.
  # A node's zone is its pod's label topology.kubernetes.io/zone, which Kubernetes 1.35 and later copy from the machine.
  # Without that label, each machine counts as a zone.
  enabled: false
  # How many nodes hold each shard: 3 or 5. Later changes have no effect.
  replicas: 3

# Lets pod 0 create the cluster, once all pods have answered that their volumes are empty.
bootstrap: true

# The Secret with the keys `cluster-secret` and `first-admin`. Default: the name of the client service.
# The chart cannot generate it: each `helm template` would make new secrets, and the nodes would refuse each other.
secretName: ""

# The --memory of a node, in MiB or GiB. Its container requests twice as much, and has that as its limit.
memory: 1GiB

# The processor time that a node requests. There is no limit, because throttling delays heartbeats.
cpu: 500m

# The volume of each node. Kubernetes refuses changes to these values after the installation.
storage:
  size: 10Gi
  # Default: the default storage class.
  className: ""

tls:
  # A Secret with the keys `tls.crt`, `tls.key` and `ca.crt`. With it, all ports use TLS.
  secretName: ""

resp:
  # Also serves Redis clients, on port 6379. The pods, such as varve-0.varve-nodes.NAMESPACE.svc, are the sentinels.
  enabled: false

# The service for clients.
service:
  type: ClusterIP
  annotations: {}

# If this has names, such as that of an ingress, the nodes refuse HTTP requests for other host names. Addresses,
# localhost and the names of the services and pods are allowed as well.
allowedHosts: []

# How long a pod keeps serving before it gets SIGTERM, so that services and load balancers can drop it first. The node
# then has 60 s to stop. 0 means no pause.
preStopSeconds: 10

# Further options of `varve server`, such as --compression=zstd.
extraArgs: []
# Further environment variables of the nodes, in the form of a container's `env`.
env: []

# The user and groups of all pods. fsGroup gives them access to volumes and Secrets. "" leaves a field out: do that with
# all three on OpenShift, which assigns its own. Keep them once the volumes have data.
# The pods meet the Pod Security level `restricted`, and have a read-only root.
podSecurityContext:
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001

podAnnotations: {}
# Also for the backup pod.
nodeSelector: {}
tolerations: []
# Default: the nodes prefer different machines and zones.
affinity: {}
# The service account of the nodes. They need one only to restore from a bucket with a role.
serviceAccountName: ""

backup:
  # s3://BUCKET/PREFIX, or /backup/NAME for a directory on a volume. Empty means no backup.
  repository: ""
  # The Secret whose key `secret` has the secret of the backup user. Default: the client service's name and "-backup".
  secretName: ""
  # The time between two backups. The log is archived all the time.
  every: 24h
  # Every moment of this period stays restorable, and older backups are deleted. Empty deletes nothing.
  # Give months in days, such as 180d: the unit m means minutes.
  keep: 30d
  # The incarnation that a restore has printed.
  accept: ""
  # A Secret whose key `key` has the output of `varve secret`. With it, the repository is encrypted.
  encryptionSecretName: ""
  s3:
    # The URL of a store other than Amazon S3.
    endpoint: ""
    # A Secret with AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and, if needed, AWS_REGION.
    secretName: ""
  # An existing claim for /backup. Default: the chart creates one from `storage`, and never deletes it.
  claimName: ""
  storage:
    size: 50Gi
    className: ""
    accessMode: ReadWriteOnce
  serviceAccountName: ""
  # Further options of `varve backup run`.
  extraArgs: []
  # The heap of the command is at most 320 MiB.
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
    limits:
      memory: 1Gi

restore:
  # A repository, in the form of backup.repository. Pod 0 restores it if its volume is empty. With shards, each pod does.
  # Empty it when the restore is done. Until then, with shards, change neither `replicas` nor another value here.
  # A pod 0 that loses its volume before that restores again, and fails with "holds the data of a single node". The
  # other nodes keep the data: empty this value, and delete the claim data-varve-0 and the pod.
  from: ""
  # With shards: a word that no earlier restore has used, such as the date.
  id: ""
  # A time with its zone, a revision, the name of a backup, or latest. With shards, it cannot be a relative time.
  to: latest
  # keep, extend or drop: what happens to keys with a deadline.
  deadlines: keep
  # Deletes the users of the backup, so that `first-admin` creates the only one. Then create the user `backup` and its
  # Secret again.
  dropUsers: false
  # Restores the users as they were. By default, users, secrets and rights that were removed later stay removed.
  oldUsers: false
  # The next three values mean the same as under `backup`. If `from` is backup.repository, they default to those.
  encryptionSecretName: ""
  s3:
    endpoint: ""
    secretName: ""
  claimName: ""
