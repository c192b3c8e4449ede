{{- $name := include "recoverkv.name" . }}
{{- $scheme := ternary "HTTP" "HTTPS" (empty .Values.tls.existingSecret) }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "recoverkv.metadata" (list . "") | nindent 2 }}
spec:
  replicas: {{ .Values.replicaCount }}
  serviceName: {{ $name }}-peers
  # No pod is ready before all have started, or later a majority. Updates still take one pod at a time.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "recoverkv.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- include "recoverkv.selector" . | nindent 8 }}
      annotations:
        checksum/config: {{ print (include "recoverkv.nodeConf" .) (.Files.Get "files/start.sh") | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "recoverkv.pod" . | nindent 6 }}
      affinity:
        {{- with .Values.nodeAffinity }}
        nodeAffinity: {{- toYaml . | nindent 10 }}
        {{- end }}
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {{- include "recoverkv.selector" . | nindent 18 }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {{- include "recoverkv.selector" $ | nindent 20 }}
            {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: recoverkv
          {{- include "recoverkv.container" . | nindent 10 }}
          command: [sh, /etc/recoverkv/start.sh]
          env:
            - name: POD_INDEX
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            - name: NODE
              value: node$(POD_INDEX)
            - name: ADDRESS
              value: {{ $name }}-$(POD_INDEX).{{ include "recoverkv.peerDomain" . }}:4051
            - name: SERVICE
              value: {{ include "recoverkv.service" . }}
            - name: INITIAL_MEMBERS
              valueFrom:
                configMapKeyRef: {name: {{ $name }}-bootstrap, key: members, optional: true}
            - name: RECOVERKV_SECRET
              valueFrom:
                secretKeyRef:
                  name: {{ .Values.sharedSecret.existingSecret | default (printf "%s-shared" $name) | quote }}
                  key: secret
            # For commands that run with `kubectl exec`.
            - name: RECOVERKV_CONTACT
              value: $(ADDRESS),$(SERVICE)
            {{- if .Values.tls.existingSecret }}
            {{- include "recoverkv.tlsVariables" "$(NODE)" | nindent 12 }}
            {{- end }}
          ports:
            - {name: recoverkv, containerPort: 4051}
            - {name: monitoring, containerPort: 14061}
            {{- if .Values.etcd.enabled }}
            - {name: etcd, containerPort: 2379}
            {{- end }}
          # A node is live while it loads its data or catches up, so it needs no startup probe.
          livenessProbe:
            httpGet: {path: /livez, port: monitoring, scheme: {{ $scheme }}}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # A node is ready while it serves, in-sync or not. An election is over before three probes have failed.
          readinessProbe:
            httpGet: {path: /readyz, port: monitoring, scheme: {{ $scheme }}}
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 3
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: config, mountPath: /etc/recoverkv, readOnly: true}
            - {name: tmp, mountPath: /tmp}
            {{- if .Values.tls.existingSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - name: config
          configMap:
            name: {{ $name }}
        - name: tmp
          emptyDir: {}
        {{- with .Values.tls.existingSecret }}
        - name: tls
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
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
