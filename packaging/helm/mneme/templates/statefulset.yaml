{{- $embedding := .Values.embedding | default dict }}
{{- $name := include "mneme.name" . }}
{{- $domain := include "mneme.domain" . }}
{{- $restore := .Values.restore | default dict }}
{{- $site := .Values.site | default dict }}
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
  # A pod is ready once it has caught up. This also gives a replacement time to become a voter before the next pod stops.
  minReadySeconds: 15
  selector:
    matchLabels: {{- include "mneme.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "mneme.strings" (merge (include "mneme.labels" . | fromYaml) (.Values.podLabels | default dict)) | nindent 8 }}
      annotations: {{- include "mneme.strings" .Values.podAnnotations | nindent 8 }}
    spec:
      {{- include "mneme.podSettings" . | nindent 6 }}
      terminationGracePeriodSeconds: 60
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{- toYaml (merge (deepCopy .) (ternary dict (dict "labelSelector" (dict "matchLabels" (include "mneme.selector" $ | fromYaml))) (hasKey . "labelSelector"))) | nindent 10 }}
        {{- end }}
      {{- end }}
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
      {{- with .Values.initContainers }}
      initContainers: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: mneme
          image: {{ include "mneme.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          args:
            - serve
            - --data-dir={{ include "mneme.dataDirectory" . }}
            - --host=0.0.0.0
            - --api-key-file=/etc/mneme/key/key
            - --raft-host=0.0.0.0
            - --probe-port=9079
            - --shutdown-delay=5
            - --node-id=$(POD_NUMBER)
            {{- range $index := until (int .Values.nodes) }}
            - --peer={{ add1 $index }}={{ $name }}-{{ add1 $index }}.{{ $domain }}:9177
            {{- end }}
            - --discover={{ include "mneme.endpoints" . }}
            {{- if .Values.replaceLostNodes }}
            - --if-lost=replace
            {{- end }}
            {{- with $restore.file }}
            - {{ printf "--restore-from=%s" . | quote }}
            {{- end }}
            {{- if .Values.tlsSecret }}
            - --certs=/etc/mneme/certs/node-$(POD_NUMBER)
            {{- else if .Values.networkPolicy }}
            - --allow-plain=nodes
            {{- else if not (regexMatch "--allow-plain" (join " " .Values.extraArgs)) }}
            {{- fail "without networkPolicy, any pod could join and get all data: set tlsSecret, or add --allow-plain=nodes to extraArgs" }}
            {{- end }}
            {{- with $site.region }}
            - --region={{ . }}
            {{- end }}
            {{- if $site.zoneLabel }}
            - --zone
            - $(POD_ZONE)
            {{- end }}
            {{- with $site.seeds }}
            - {{ printf "--seeds=%s" (join "," .) | quote }}
            {{- end }}
            {{- with $site.advertiseUrl }}
            - {{ printf "--advertise-url=%s" . | quote }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - name: POD_NUMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- with $site.zoneLabel }}
            - name: POD_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ . }}']
            {{- end }}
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
            {{- with $embedding.endpoint }}
            - name: MNEME_EMBEDDING_ENDPOINT
              value: {{ quote . }}
            {{- end }}
            {{- if $embedding.keySecret }}
            {{- $_ := required "embedding.keySecret needs embedding.endpoint, the URL that gets the key" $embedding.endpoint }}
            - name: MNEME_EMBEDDING_KEY_FILE
              value: /etc/mneme/embedding/key
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- with .Values.extraEnvFrom }}
          envFrom: {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - name: http
              containerPort: 9077
            - name: raft
              containerPort: 9177
            - name: probe
              containerPort: 9079
          # The probe port needs neither a key nor a certificate. It opens after the node has joined and replayed its
          # log, which may take hours.
          startupProbe:
            httpGet: {path: /livez, port: probe}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 17280
          # A removed node closes its ports. It must be deleted before this probe restarts it, or it would join again.
          livenessProbe:
            httpGet: {path: /livez, port: probe}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          readinessProbe:
            httpGet: {path: "/readyz?allow_busy=true", port: probe}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 2
          resources: {{- toYaml .Values.resources | nindent 12 }}
          securityContext: {{- include "mneme.containerSecurity" . | nindent 12 }}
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
            {{- if $embedding.keySecret }}
            - name: embedding-key
              mountPath: /etc/mneme/embedding
              readOnly: true
            {{- end }}
            {{- if $restore.volume }}
            - name: restore
              mountPath: /restore
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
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
        {{- with $embedding.keySecret }}
        - name: embedding-key
          secret:
            secretName: {{ quote . }}
            defaultMode: 0440
        {{- end }}
        {{- with $restore.volume }}
        - name: restore
          {{- toYaml . | nindent 10 }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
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
