apiVersion: v2
name: mneme
description: A replicated memory store for AI agents
type: application
version: 0.8.0
appVersion: "0.8.0"
# Each pod reads its node id from the label apps.kubernetes.io/pod-index, and the ordinals must start at 1.
kubeVersion: ">=1.28.0-0"
