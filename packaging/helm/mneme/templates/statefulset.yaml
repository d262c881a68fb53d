{{- $name := include "mneme.name" . }}
{{- $domain := include "mneme.domain" . }}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if and $running (not .Values.founded) }}
{{- if not (has (int $running.spec.replicas) (list 0 (int .Values.nodes))) }}
{{- fail "to change the number of nodes of a cluster that has served, also give --set founded=true" }}
{{- end }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "mneme.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.nodes }}
  ordinals:
    start: 1
  # A cluster bootstraps only when all its initial members are running. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  # Gives a restarted node time to catch up before the next one stops.
  minReadySeconds: 15
  selector:
    matchLabels: {{- include "mneme.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "mneme.labels" . | nindent 8 }}
      annotations: {{- toYaml .Values.podAnnotations | nindent 8 }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      imagePullSecrets: {{- toYaml .Values.image.pullSecrets | nindent 8 }}
      nodeSelector: {{- toYaml .Values.nodeSelector | nindent 8 }}
      tolerations: {{- toYaml .Values.tolerations | nindent 8 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {{- include "mneme.selector" . | nindent 20 }}
        {{- end }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: mneme
          image: "{{ required "say where you have pushed the image: --set image.repository=REGISTRY/mneme" .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - serve
            - --data-dir=/var/lib/mneme/data
            - --host=0.0.0.0
            - --require-keys
            - --api-key-file=/etc/mneme/key/key
            - --raft-host=0.0.0.0
            {{- if .Values.founded }}
            - --join={{ include "mneme.endpoints" . }}
            - --advertise={{ $name }}-$(POD_NUMBER).{{ $domain }}:9177
            {{- else }}
            - --node-id=$(POD_NUMBER)
            {{- range $index := until (int .Values.nodes) }}
            - --peer={{ add1 $index }}={{ $name }}-{{ add1 $index }}.{{ $domain }}:9177
            {{- end }}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - --certs=/etc/mneme/certs/node-$(POD_NUMBER)
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NUMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            # The remaining variables are used for joining and by `kubectl exec POD -- mneme …`.
            - name: MNEME_ENDPOINTS
              value: {{ include "mneme.endpoints" . }}
            - name: MNEME_API_KEY
              valueFrom:
                secretKeyRef:
                  name: {{ include "mneme.keySecret" . }}
                  key: key
            {{- if .Values.tlsSecret }}
            - name: MNEME_CERTS
              value: /etc/mneme/certs/node-$(POD_NUMBER)
            {{- end }}
          ports:
            - name: http
              containerPort: 9077
            - name: raft
              containerPort: 9177
          # There is no liveness probe. A node exits by itself after a fatal error, and a node that is replaying a long
          # log must not be killed.
          readinessProbe:
            periodSeconds: 5
            timeoutSeconds: 3
            httpGet:
              path: /api/v1/health
              port: http
              scheme: {{ include "mneme.scheme" . | upper }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/mneme
            # SQLite spills large sorts into files.
            - name: scratch
              mountPath: /tmp
            - name: key
              mountPath: /etc/mneme/key
              readOnly: true
            {{- if .Values.tlsSecret }}
            - name: certs
              mountPath: /etc/mneme/certs
              readOnly: true
            {{- end }}
      volumes:
        - name: scratch
          emptyDir: {}
        - name: key
          secret:
            secretName: {{ include "mneme.keySecret" . }}
            defaultMode: 0440
        {{- if .Values.tlsSecret }}
        - name: certs
          secret:
            secretName: {{ .Values.tlsSecret }}
            defaultMode: 0440
            items:
              {{- range $index := until (int .Values.nodes) }}
              {{- $node := printf "node-%d" (add1 $index) }}
              - {key: ca.crt, path: {{ $node }}/ca.crt}
              - {key: {{ $node }}.crt, path: {{ $node }}/tls.crt}
              - {key: {{ $node }}.key, path: {{ $node }}/tls.key}
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
