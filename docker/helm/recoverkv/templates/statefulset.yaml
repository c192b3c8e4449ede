{{- define "recoverkv.statefulSet" }}
{{- $isSpare := eq .Role "spare" }}
{{- $isRestoring := (.Values.archive).restoring }}
{{- if and $isRestoring .Release.IsUpgrade }}
{{- fail "archive.restoring would stop the nodes, so it is only for a new installation" }}
{{- end }}
{{- $set := include "recoverkv.setName" . }}
{{- $name := include "recoverkv.name" . }}
{{- $tls := include "recoverkv.tls" . }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty $tls) }}
{{- $dnsCacheSeconds := ternary .Values.dnsCacheSeconds 30 (hasKey .Values "dnsCacheSeconds") }}
{{- $prepare := print (.Files.Get "files/api.sh") "\n" (.Files.Get "files/prepare.sh") }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "recoverkv.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ ternary .Values.spareCount .Values.replicaCount $isSpare }}
  serviceName: {{ $set }}-peers
  {{- if $isSpare }}
  # Two rolling updates at once could stop two replicas of a key space.
  updateStrategy: {type: OnDelete}
  {{- end }}
  # No pod is ready before all have started, or later a majority. Updates still take one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "recoverkv.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "recoverkv.selector" . | nindent 8 }}
      annotations:
        kubectl.kubernetes.io/default-container: recoverkv
        checksum/config: {{ print (include "recoverkv.nodeConf" .) (.Files.Get "files/start.sh") | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "recoverkv.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                {{- include "recoverkv.avoided" . | nindent 16 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  {{- include "recoverkv.avoided" $ | nindent 18 }}
            {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if not (or $isSpare $isRestoring) }}
      initContainers:
        - name: prepare
          {{- include "recoverkv.container" . | nindent 10 }}
          command: {{- include "recoverkv.script" $prepare | nindent 12 }}
          env:
            {{- include "recoverkv.nodeVariables" . | nindent 12 }}
            - name: REVISION
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['controller-revision-hash']
            {{- include "recoverkv.apiVariables" . | nindent 12 }}
            - name: MEMBERS
              valueFrom:
                configMapKeyRef: {name: {{ $name }}, key: members}
            - name: DNS_CACHE_SECONDS
              value: {{ $dnsCacheSeconds | quote }}
          resources: {{- include "recoverkv.scriptResources" . | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: api, mountPath: /api, readOnly: true}
      {{- end }}
      containers:
        - name: recoverkv
          {{- include "recoverkv.container" . | nindent 10 }}
          {{- if $isRestoring }}
          command: [sh, -c, "trap exit TERM; sleep infinity & wait"]
          {{- else if $isSpare }}
          command: {{- include "recoverkv.script" (.Files.Get "files/spare.sh") | nindent 12 }}
          {{- else }}
          command: [sh, /etc/recoverkv/start.sh]
          {{- end }}
          env:
            {{- if $isSpare }}
            - {name: DNS_CACHE_SECONDS, value: {{ $dnsCacheSeconds | quote }}}
            {{- end }}
            {{- include "recoverkv.nodeVariables" . | nindent 12 }}
            - name: ADDRESS
              value: {{ $set }}-$(POD_INDEX).{{ include "recoverkv.peerDomain" . }}:4051
            - name: SERVICE
              value: {{ include "recoverkv.service" . }}
            - name: READY_URL
              value: {{ lower $scheme }}://127.0.0.1:14061/readyz{{ if $isSpare }}?spare{{ end }}
            - name: RECOVERKV_SECRET
              valueFrom:
                secretKeyRef:
                  name: {{ or .Values.sharedSecret.existingSecret (include "recoverkv.generatedSecret" .) | quote }}
                  key: secret
                  {{- if $isRestoring }}
                  optional: true
                  {{- end }}
            # For commands that run with `kubectl exec`.
            - name: RECOVERKV_CONTACT
              value: $(ADDRESS),$(SERVICE)
            {{- if $tls }}
            {{- include "recoverkv.tlsVariables" (list . "$(NODE)") | nindent 12 }}
            {{- end }}
            {{- if (.Values.archive).url }}
            {{- include "recoverkv.archiveVariables" .Values.archive | nindent 12 }}
            {{- end }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: recoverkv, containerPort: 4051}
            - {name: monitoring, containerPort: 14061}
            {{- if .Values.etcd.enabled }}
            - {name: etcd, containerPort: 2379}
            {{- end }}
          {{- if $isRestoring }}
          readinessProbe:
            exec: {command: [test, -w, /data]}
          {{- else }}
          # A node is live while it loads its data or catches up, so it needs no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: monitoring, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A node is ready while it serves, in-sync or not, once it has its replicas of key spaces. An election is over
          # before three probes have failed.
          readinessProbe:
            exec:
              command: {{- include "recoverkv.script" (.Files.Get "files/ready.sh") | nindent 16 }}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/recoverkv, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if $tls }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
            {{- if (.Values.archive).url }}
            - {name: archive, mountPath: /archive, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        - name: tmp
          emptyDir: {}
        {{- include "recoverkv.apiVolume" . | nindent 8 }}
        {{- if $tls }}
        - name: tls
          {{- include "recoverkv.tlsVolume" . | nindent 10 }}
        {{- end }}
        {{- if (.Values.archive).url }}
        - name: archive
          projected:
            sources:
              - secret:
                  name: {{ required "archive.url needs archive.existingSecret" .Values.archive.existingSecret | quote }}
              {{- if .Values.archive.roleArn }}
              - serviceAccountToken: {audience: sts.amazonaws.com, expirationSeconds: 3600, path: token}
              {{- end }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size }}
{{- end }}
{{- include "recoverkv.statefulSet" (set (pick $ "Values" "Release" "Chart" "Files") "Role" "node") }}
{{- if .Values.spareCount }}
---
{{- include "recoverkv.statefulSet" (set (pick $ "Values" "Release" "Chart" "Files") "Role" "spare") }}
{{- end }}
