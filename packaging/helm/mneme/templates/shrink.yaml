{{- $name := include "mneme.name" . }}
{{- $nodes := int .Values.nodes }}
{{- $replicas := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 9 | int }}
{{- if and .Release.IsUpgrade (gt $replicas $nodes) }}
# Removes the members of the pods that are about to be deleted, while they can still vote. It runs again afterwards, in
# case one of them restarted and joined in between.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-shrink
  labels: {{- include "mneme.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,post-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 4
  template:
    metadata:
      labels: {{- include "mneme.jobLabels" . | nindent 8 }}
    spec:
      {{- include "mneme.podSettings" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: shrink
          image: {{ include "mneme.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - cluster
            - remove
            {{- range $number := untilStep (add1 $nodes | int) 10 1 }}
            - --at={{ $name }}-{{ $number }}.{{ include "mneme.domain" $ }}:9177
            {{- end }}
          env: {{- include "mneme.clientEnv" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "mneme.containerSecurity" . | nindent 12 }}
          volumeMounts: {{- include "mneme.clientMounts" . | nindent 12 }}
      volumes: {{- include "mneme.clientVolumes" . | nindent 8 }}
{{- end }}
