apiVersion: v2
name: mneme
description: A replicated memory store for AI agents
type: application
version: 0.2.0
appVersion: "0.2.0"
# A pod learns its number from the label apps.kubernetes.io/pod-index, and the numbers begin with 1.
kubeVersion: ">=1.28.0-0"
