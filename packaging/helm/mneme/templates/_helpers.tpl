{{/* The name is truncated to leave space for the suffixes that Kubernetes adds to the labels of a StatefulSet. */}}
{{- define "mneme.name" -}}
{{- ternary .Release.Name (printf "%s-mneme" .Release.Name) (contains "mneme" .Release.Name) | trunc 50 | trimSuffix "-" -}}
{{- end -}}

{{- define "mneme.selector" -}}
app.kubernetes.io/name: mneme
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{- define "mneme.labels" -}}
{{ include "mneme.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
{{- end -}}

{{/* The DNS suffix of a pod's address. The resolver's search list adds the domain of the Kubernetes cluster. */}}
{{- define "mneme.domain" -}}
{{ include "mneme.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end -}}

{{- define "mneme.keySecret" -}}
{{ .Values.existingKeySecret | default (printf "%s-key" (include "mneme.name" .)) }}
{{- end -}}

{{- define "mneme.scheme" -}}
{{ ternary "https" "http" (ne .Values.tlsSecret "") }}
{{- end -}}

{{- define "mneme.endpoints" -}}
{{- range $index := until (int .Values.nodes) -}}
{{ if $index }},{{ end }}{{ include "mneme.scheme" $ }}://{{ include "mneme.name" $ }}-{{ add1 $index }}.{{ include "mneme.domain" $ }}:9077
{{- end -}}
{{- end -}}
