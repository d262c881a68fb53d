image:
  # The repository to which you pushed the image. There is no public image.
  repository: ""
  # Defaults to the chart's appVersion. The tag VERSION-model includes the embedding model.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Three nodes tolerate one failure, and five tolerate two. `helm upgrade` adds and removes members to match.
nodes: 3

# Lets a pod with an empty volume replace the member at its own address. Otherwise it waits until you remove that member.
replaceLostNodes: false

# A CronJob that makes a backup, verifies it and removes the oldest ones.
backup:
  enabled: false
  schedule: "0 3 * * *"
  keep: 14
  # A backup that has not finished after this time is stopped, so that the next one can start.
  deadlineSeconds: 21600
  # The volume for the backups. By default, the chart creates the claim RELEASE-backups, and keeps it after an uninstall.
  volume: {}
  # Allow `keep` + 2 times the size of the data.
  size: 50Gi
  className: ""

# Runs mneme-index, which keeps a copy of the memories in PostgreSQL. `serviceMonitor` covers its pods too.
index:
  enabled: false
  # A Secret with the database's URL, including its password, under `url`.
  postgresSecret: ""
  # A Secret with a key that may `read`, under `key`. Its grants decide what is copied. Defaults to the administrator's key.
  keySecret: ""
  # The cluster's name in the tables. By default it is derived from the cluster's own.
  name: ""
  # One instance does the work, and another takes over within a second.
  replicas: 2
  # A tag in `image.repository`. Defaults to VERSION-index, where VERSION is the chart's appVersion.
  tag: ""
  resources:
    requests:
      cpu: 100m
      memory: 256Mi
  # For example PGSSLROOTCERT, with the volume that holds the database's certificate authority.
  extraEnv: []
  extraVolumes: []
  extraVolumeMounts: []

# Clear these values again once the restored cluster runs.
restore:
  # A new cluster starts from this backup file, which every pod must be able to read. `volume` is mounted at /restore.
  file: ""
  # For example {persistentVolumeClaim: {claimName: backups}}.
  volume: {}
  # After the loss of a majority: the number of the surviving pod, and the `storage.directory` that it has used so far.
  fromPod: 0
  fromDirectory: data

# An existing Secret with the administrator's key under `key`. By default, the chart creates and keeps RELEASE-key.
# Set this for tools that only render templates, such as Argo CD, which would otherwise generate a new key each time.
existingKeySecret: ""

# Enables TLS for clients and between nodes: a Secret with ca.crt, plus node-N.crt and node-N.key for each pod N.
# Create them with `mneme certs create --spare-ids 20`, so that they stay valid when a pod is replaced.
tlsSecret: ""

# Permits an external embedding model, which `mneme model use NAME --endpoint URL` then chooses.
embedding:
  # The URL of its OpenAI-compatible API.
  endpoint: ""
  # A Secret whose entry `key` is the key of that API. A changed key needs no restart.
  keySecret: ""

site:
  # The region of all pods of this release.
  region: ""
  # A label of each pod that holds its zone, such as topology.kubernetes.io/zone if Kubernetes copies it from the machine.
  zoneLabel: ""
  # In a fleet: nodes of any shards as NAME:PORT, from which the pods learn the addresses of all.
  seeds: []
  # In a fleet: the URL at which other shards reach pod $(POD_NUMBER). Set it if they are in another Kubernetes cluster.
  advertiseUrl: ""

storage:
  # Allow 2.5 times the size of the data.
  size: 10Gi
  className: ""
  # The data directory on each volume.
  directory: data

service:
  type: ClusterIP
  port: 9077
  annotations: {}

# For the Prometheus Operator.
serviceMonitor:
  enabled: false
  interval: 30s
  labels: {}
  # A Secret with a key that may `monitor`, under `key`. Defaults to the administrator's key.
  keySecret: ""
  # Merged into the TLS settings, for example `cert` and `keySecret` if the nodes require a client certificate.
  tlsConfig: {}

# Restricts the Raft port to the cluster's own pods. If false, the nodes need tlsSecret.
networkPolicy: true

# Additional flags for `mneme serve`, such as --allow-host=memory.example.org.
extraArgs: []
# These are added to the nodes' pods, in the form that Kubernetes uses. The pod's own volumes are `data` and `scratch`.
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
initContainers: []

# Enough for 100,000 short memories. For more, see "Memory" in docs/operations/running.md.
resources:
  requests:
    cpu: 250m
    memory: 768Mi

podLabels: {}
podAnnotations: {}
priorityClassName: ""
serviceAccountName: ""
# Merged into the defaults, which run as user 65532 without privileges.
podSecurityContext: {}
securityContext: {}
topologySpreadConstraints: []
nodeSelector: {}
tolerations: []
# By default, the pods prefer to run on different machines.
affinity: {}
