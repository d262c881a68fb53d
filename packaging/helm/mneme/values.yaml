image:
  # The repository to which you pushed the image. There is no public image.
  repository: ""
  # Defaults to the chart's appVersion. The tag VERSION-model includes the embedding model.
  tag: ""
  pullPolicy: IfNotPresent
  pullSecrets: []

# Three nodes tolerate one failure, and five tolerate two. To change this number later, set `founded` first.
nodes: 3

# Set this once the cluster has bootstrapped. A pod with an empty volume then joins as a new member instead of trying to
# bootstrap again. This is required to add a node, or to replace a node whose volume was lost.
founded: false

# An existing Secret with the administrator's key under `key`. By default, the chart creates and keeps RELEASE-key.
# Set this for tools that only render templates, such as Argo CD, which would otherwise generate a new key each time.
existingKeySecret: ""

# Enables TLS for clients and between nodes: a Secret with ca.crt, plus node-N.crt and node-N.key for each pod N.
tlsSecret: ""

storage:
  # Allow 2.5 times the size of the data.
  size: 10Gi
  className: ""

service:
  type: ClusterIP
  port: 9077

# Restricts the Raft port to the cluster's own pods. Without TLS, that port accepts unauthenticated connections.
networkPolicy: true

# Additional flags for `mneme serve`, such as --allow-host=memory.example.org.
extraArgs: []

resources:
  requests:
    cpu: 250m
    memory: 512Mi

podAnnotations: {}
nodeSelector: {}
tolerations: []
# By default, the pods prefer to run on different machines.
affinity: {}
