{{- $monitor := .Values.serviceMonitor | default dict }}
{{- if $monitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "mneme.name" . }}
  labels: {{- include "mneme.strings" (merge (include "mneme.labels" . | fromYaml) ($monitor.labels | default dict)) | nindent 4 }}
spec:
  # The alert rules expect job="mneme".
  jobLabel: app.kubernetes.io/name
  # The headless service also lists the pods that are not ready.
  selector:
    matchLabels: {{- include "mneme.selector" . | nindent 6 }}
      app.kubernetes.io/component: nodes
  endpoints:
    - port: http
      path: /metrics
      scheme: {{ include "mneme.scheme" . }}
      interval: {{ $monitor.interval | default "30s" }}
      authorization:
        credentials:
          name: {{ $monitor.keySecret | default (include "mneme.keySecret" .) }}
          key: key
      {{- if .Values.tlsSecret }}
      {{- /* Every node's certificate names localhost. */}}
      {{- $tls := dict "ca" (dict "secret" (dict "name" .Values.tlsSecret "key" "ca.crt")) "serverName" "localhost" }}
      tlsConfig: {{- toYaml (mergeOverwrite $tls ($monitor.tlsConfig | default dict)) | nindent 8 }}
      {{- end }}
{{- end }}
