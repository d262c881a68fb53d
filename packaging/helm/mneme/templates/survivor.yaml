{{- $name := include "mneme.name" . }}
{{- $restore := .Values.restore | default dict }}
{{- if $restore.fromPod }}
{{- $source := printf "/var/lib/mneme/%s" ($restore.fromDirectory | default "data") }}
{{- if eq $source (include "mneme.dataDirectory" .) }}
{{- fail "restore.fromPod needs a new storage.directory, because the old directories must never run again" }}
{{- end }}
# Forces a new cluster from one stopped pod's directory. The other pods then start empty and join it.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-survivor
  labels: {{- include "mneme.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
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
        - name: survivor
          image: {{ include "mneme.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - restore
            - --from={{ $source }}
            - --data-dir={{ include "mneme.dataDirectory" . }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "mneme.containerSecurity" . | nindent 12 }}
          volumeMounts: {{- include "mneme.clientMounts" . | nindent 12 }}
            - name: data
              mountPath: /var/lib/mneme
      volumes: {{- include "mneme.clientVolumes" . | nindent 8 }}
        - name: data
          persistentVolumeClaim:
            claimName: data-{{ $name }}-{{ $restore.fromPod }}
{{- end }}
