{{/* A hook that runs a script as a client of the cluster. Takes a dict with root, name, hooks and script. */}}
{{- define "recoverkv.job" -}}
{{- $values := .root.Values -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "recoverkv.metadata" (list .root (printf "-%s" .name)) | nindent 2 }}
  annotations:
    helm.sh/hook: {{ .hooks }}
    # A job that has failed stays, for its log.
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 3600
  template:
    metadata:
      labels:
        {{- include "recoverkv.releaseLabels" .root | nindent 8 }}
        app.kubernetes.io/component: hook
    spec:
      restartPolicy: Never
      {{- include "recoverkv.pod" .root | nindent 6 }}
      {{- with $values.nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: {{ .name }}
          {{- include "recoverkv.container" .root | nindent 10 }}
          command:
            - sh
            - -c
            - |
              {{- .script | trim | nindent 14 }}
          env:
            - name: REPLICAS
              value: {{ $values.replicaCount | quote }}
            {{- $running := lookup "apps/v1" "StatefulSet" .root.Release.Namespace (include "recoverkv.name" .root) }}
            - name: CURRENT_REPLICAS
              value: {{ dig "spec" "replicas" 0 $running | quote }}
            - name: STATEFUL_SET
              value: {{ include "recoverkv.name" .root }}
            - name: PEER_DOMAIN
              value: {{ include "recoverkv.peerDomain" .root }}
            - name: RECOVERKV_CONTACT
              value: {{ include "recoverkv.service" .root }}
            {{- if $values.tls.existingSecret }}
            {{- include "recoverkv.tlsVariables" "admin" | nindent 12 }}
            {{- end }}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if $values.tls.existingSecret }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- with $values.tls.existingSecret }}
        - name: tls
          secret:
            secretName: {{ . | quote }}
            defaultMode: 0440
            items:
              {{- range list "authority.pem" "admin.pem" "admin.key" }}
              - {key: {{ . }}, path: {{ . }}}
              {{- end }}
        {{- end }}
{{- end }}
