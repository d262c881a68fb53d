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

{{/* `helm upgrade --reuse-values` does not supply the defaults of new values, so templates must allow their absence. */}}
{{- define "mneme.dataDirectory" -}}
/var/lib/mneme/{{ .Values.storage.directory | default "data" }}
{{- end -}}

{{- define "mneme.image" -}}
{{ required "say where you have pushed the image: --set image.repository=REGISTRY/mneme" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end -}}

{{/* A map of labels or annotations. `--set` makes numbers and booleans of values that Kubernetes wants as strings. */}}
{{- define "mneme.strings" -}}
{{- $strings := dict -}}
{{- range $name, $value := . }}{{ $_ := set $strings $name (toString $value) }}{{ end -}}
{{ toYaml $strings }}
{{- end -}}

{{/* The labels of a job's pods, which must not match the selector of the services. */}}
{{- define "mneme.jobLabels" -}}
{{ include "mneme.strings" (merge (dict "app.kubernetes.io/name" "mneme-job" "app.kubernetes.io/instance" .Release.Name) (.Values.podLabels | default dict)) }}
{{- end -}}

{{- define "mneme.podSecurity" -}}
{{- $defaults := dict "runAsNonRoot" true "runAsUser" 65532 "runAsGroup" 65532 "fsGroup" 65532 "fsGroupChangePolicy" "OnRootMismatch" "seccompProfile" (dict "type" "RuntimeDefault") -}}
{{ toYaml (mergeOverwrite $defaults (.Values.podSecurityContext | default dict)) }}
{{- end -}}

{{- define "mneme.containerSecurity" -}}
{{- $defaults := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) -}}
{{ toYaml (mergeOverwrite $defaults (.Values.securityContext | default dict)) }}
{{- end -}}

{{/* The fields that the pods of the nodes and of jobs share. */}}
{{- define "mneme.podSettings" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 2 }}
nodeSelector: {{- include "mneme.strings" .Values.nodeSelector | nindent 2 }}
tolerations: {{- toYaml .Values.tolerations | nindent 2 }}
securityContext: {{- include "mneme.podSecurity" . | nindent 2 }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- end -}}

{{/* The variables, mounts and volumes with which a job calls the cluster: as its administrator, or with `clientKeySecret`. */}}
{{- define "mneme.clientEnv" -}}
- name: MNEME_ENDPOINTS
  value: {{ include "mneme.endpoints" . }}
- name: MNEME_API_KEY
  valueFrom:
    secretKeyRef:
      name: {{ .clientKeySecret | default (include "mneme.keySecret" .) }}
      key: key
{{- if .Values.tlsSecret }}
- name: MNEME_CERTS
  value: /etc/mneme/certs
{{- end }}
{{- end -}}

{{- define "mneme.clientMounts" -}}
- name: scratch
  mountPath: /tmp
{{- if .Values.tlsSecret }}
- name: certs
  mountPath: /etc/mneme/certs
  readOnly: true
{{- end }}
{{- end -}}

{{- define "mneme.clientVolumes" -}}
- name: scratch
  emptyDir: {}
{{- if .Values.tlsSecret }}
- name: certs
  secret:
    secretName: {{ .Values.tlsSecret }}
    defaultMode: 0440
    items:
      - {key: ca.crt, path: ca.crt}
      - {key: node-1.crt, path: tls.crt}
      - {key: node-1.key, path: tls.key}
{{- end }}
{{- end -}}
