{{- $index := .Values.index | default dict }}
{{- if $index.enabled }}
{{- $name := printf "%s-index" (include "mneme.name" .) }}
{{- /* These labels must not match the selector of the nodes. */}}
{{- $selector := dict "app.kubernetes.io/name" "mneme-index" "app.kubernetes.io/instance" .Release.Name }}
{{- $repository := required "say where you have pushed the image: --set image.repository=REGISTRY/mneme" .Values.image.repository }}
{{- $monitor := .Values.serviceMonitor | default dict }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "mneme.labels" . | nindent 4 }}
spec:
  replicas: {{ $index.replicas | default 2 | int }}
  selector:
    matchLabels: {{- include "mneme.strings" $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- include "mneme.strings" (merge (dict) $selector (.Values.podLabels | default dict)) | nindent 8 }}
    spec:
      {{- include "mneme.podSettings" . | nindent 6 }}
      containers:
        - name: index
          image: {{ printf "%s:%s" $repository ($index.tag | default (printf "%s-index" .Chart.AppVersion)) | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args: [run, "--metrics=0.0.0.0:9277"]
          env:
            {{- include "mneme.clientEnv" (dict "Values" .Values "Release" .Release "clientKeySecret" $index.keySecret) | nindent 12 }}
            - name: MNEME_INDEX_NAME
              value: {{ $index.name | default "" | quote }}
            - name: MNEME_INDEX_POSTGRES
              valueFrom:
                secretKeyRef:
                  name: {{ required "name a Secret with the database's URL under `url`: --set index.postgresSecret=NAME" $index.postgresSecret | quote }}
                  key: url
            {{- with $index.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: metrics, containerPort: 9277}
          livenessProbe:
            httpGet: {path: /health, port: metrics}
            timeoutSeconds: 10
            failureThreshold: 6
          resources: {{- toYaml ($index.resources | default dict) | nindent 12 }}
          securityContext: {{- include "mneme.containerSecurity" . | nindent 12 }}
          volumeMounts:
            {{- include "mneme.clientMounts" . | nindent 12 }}
            {{- with $index.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "mneme.clientVolumes" . | nindent 8 }}
        {{- with $index.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- if $monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{- include "mneme.strings" (merge (include "mneme.labels" . | fromYaml) ($monitor.labels | default dict)) | nindent 4 }}
spec:
  # The alert rules expect job="mneme-index".
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels: {{- include "mneme.strings" $selector | nindent 6 }}
  podMetricsEndpoints:
    - port: metrics
      path: /metrics
      interval: {{ $monitor.interval | default "30s" }}
{{- end }}
{{- end }}
