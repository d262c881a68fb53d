# The service for clients. Any node can handle any request.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mneme.name" . }}
  labels: {{- include "mneme.labels" . | nindent 4 }}
  annotations: {{- include "mneme.strings" .Values.service.annotations | nindent 4 }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "mneme.selector" . | nindent 4 }}
  ports:
    - name: http
      port: {{ .Values.service.port }}
      targetPort: http
---
# A headless service that gives each pod a DNS name, even before the pod is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mneme.name" . }}-nodes
  labels: {{- include "mneme.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "mneme.selector" . | nindent 4 }}
  ports:
    - name: http
      port: 9077
    - name: raft
      port: 9177
