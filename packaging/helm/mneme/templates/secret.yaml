{{- if not .Values.existingKeySecret }}
{{- $name := include "mneme.keySecret" . }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "mneme.labels" . | nindent 4 }}
  annotations:
    # The volumes survive `helm uninstall`, so the key that gives access to their data must be kept too.
    helm.sh/resource-policy: keep
data:
  key: {{ lookup "v1" "Secret" .Release.Namespace $name | dig "data" "key" (randAlphaNum 48 | b64enc) | quote }}
{{- end }}
