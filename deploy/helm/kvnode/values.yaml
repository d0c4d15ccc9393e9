# The guide is docs/operate/kubernetes.md, and docs/reference/chart.md has the exact rules.

# The number of nodes: 3, 5 or 7, or 1 for a node without failover.
replicaCount: 3

# Each pod's LEADER_PRIORITY, from 0 to 100, in the order of the pods' numbers. With [10, 5, 0], pod
# 0 leads whenever it is healthy, and pod 2 only if it must. A pod that is not listed has priority 1.
leaderPriorities: []

image:
  # The published chart names the published image. In a clone, name the image that you built.
  repository: kvnode
  # The default is the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

auth:
  # Whether clients need the password. Without it, any pod of the cluster has full access, unless
  # networkPolicy keeps it out. The nodes always need the peer secret.
  enabled: true
  # A Secret with the password and the peer secret. By default, the chart generates one.
  # Set this with `helm template` and Argo CD, which can't read the generated Secret.
  existingSecret: ""
  # The names of their keys in existingSecret.
  passwordKey: password
  peerSecretKey: peer-secret

# The Service for clients.
service:
  # NodePort and LoadBalancer open both ports to clients outside the cluster, and need auth.enabled.
  type: ClusterIP
  annotations: {}

tls:
  # A Secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. It turns TLS on.
  existingSecret: ""
  # Use only ca.crt. This is the first step of enabling TLS in a running group.
  trustOnly: false

# Settings of the nodes, such as `EVICTION: lru`; see docs/reference/settings.md.
# An IPv6 cluster needs `HOST: "::"`.
env: {}

# Every node holds all data in memory, and MAX_MEMORY defaults to 70% of the limit.
# Kubernetes sets the memory request to the limit.
resources:
  requests:
    cpu: 250m
  limits:
    memory: 512Mi

# Each node's volume. Neither `helm uninstall` nor a lower replicaCount deletes it.
persistence:
  size: 10Gi
  # The default is the cluster's default class.
  storageClass: ""

# Labels for the claims of the nodes, the backups and the archive. A StatefulSet can't change
# them later.
claimLabels: {}

backup:
  enabled: false
  schedule: "0 3 * * *"
  timeZone: UTC
  # Each run deletes the backups that are older than keepDays, but never the newest keepLast, nor
  # the newest that has keys.
  keepDays: 14
  keepLast: 3
  # A PersistentVolumeClaim for the backups. By default, the chart creates one, and never deletes it.
  existingClaim: ""
  size: 10Gi
  storageClass: ""

# An archive of every change, for `kvnode undo` and `kvnode restore --at`.
archive:
  enabled: false
  # How far back it reaches.
  keep: 7d
  # s3://BUCKET/PREFIX, or a directory on the claim, which is mounted at /archive.
  destination: /archive
  # For S3: a Secret with S3_ACCESS_KEY_ID, S3_SECRET_ACCESS_KEY, and S3_REGION or S3_ENDPOINT.
  existingSecret: ""
  # Without S3: a PersistentVolumeClaim. By default, the chart creates one, and never deletes it.
  existingClaim: ""
  size: 10Gi
  storageClass: ""
  # This leaves room for an undo beside the writer.
  memoryLimit: 1Gi

# A PodMonitor, and a PrometheusRule with the alerts. Both need the Prometheus Operator.
podMonitor:
  enabled: false
  # The labels by which your Prometheus selects both.
  labels: {}

networkPolicy:
  enabled: false
  # Who may connect, besides the release's own pods. The default is every pod of the namespace.
  from:
    - podSelector: {}

# The chart adds the labelSelector. The pods share a machine only if there are too few machines.
topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    # Otherwise a tainted machine counts as empty, and no other machine gets a second pod.
    nodeTaintsPolicy: Honor
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: ScheduleAnyway
affinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

podAnnotations: {}
# Only for the pods of Jobs and of `helm test`, such as `linkerd.io/inject: disabled`.
jobPodAnnotations: {}
podLabels: {}
# On OpenShift, set the three IDs to "", which omits them; see docs/operate/kubernetes-platforms.md.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10001
  runAsGroup: 10001
  fsGroup: 10001
  seccompProfile:
    type: RuntimeDefault

nameOverride: ""
fullnameOverride: ""
