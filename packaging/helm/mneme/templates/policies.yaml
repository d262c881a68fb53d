apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "mneme.name" . }}
  labels: {{- include "mneme.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "mneme.selector" . | nindent 6 }}
{{- if .Values.networkPolicy }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "mneme.name" . }}
  labels: {{- include "mneme.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "mneme.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - port: 9077
        - port: 9079
    - ports:
        - port: 9177
      from:
        - podSelector:
            matchLabels: {{- include "mneme.selector" . | nindent 14 }}
{{- end }}
