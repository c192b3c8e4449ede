{{/* The annotations of a hook. Takes a dict with hooks and weight. */}}
{{- define "recoverkv.hook" -}}
annotations:
  helm.sh/hook: {{ .hooks }}
  helm.sh/hook-weight: {{ .weight | quote }}
  # A job that has failed stays, for its log.
  helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
{{- end }}

{{/*
A hook that runs a script as a client of the cluster. Takes a dict with root, name, hooks, weight and script. With api,
it has the account of its own name.
*/}}
{{- define "recoverkv.job" -}}
{{- $values := .root.Values -}}
{{- $name := include "recoverkv.name" .root -}}
{{- $tls := include "recoverkv.tls" .root -}}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "recoverkv.metadata" (list .root (printf "-%s" .name)) | nindent 2 }}
  {{- include "recoverkv.hook" . | nindent 2 }}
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
      {{- if .api }}
      serviceAccountName: {{ $name }}-{{ .name }}
      {{- end }}
      {{- with $values.nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: {{ .name }}
          {{- include "recoverkv.container" .root | nindent 10 }}
          command: {{- include "recoverkv.script" .script | nindent 12 }}
          env:
            - name: REPLICAS
              value: {{ $values.replicaCount | quote }}
            - name: SPARES
              value: {{ $values.spareCount | default 0 | quote }}
            - name: TLS
              value: {{ $tls | default "off" | quote }}
            - name: AUTH
              value: {{ if ($values.auth).enabled }}"on"{{ else }}""{{ end }}
            {{- if .api }}
            {{- include "recoverkv.apiVariables" .root | nindent 12 }}
            {{- end }}
            - name: PEER_DOMAIN
              value: {{ include "recoverkv.peerDomain" .root }}
            - name: RECOVERKV_CONTACT
              value: {{ include "recoverkv.service" .root }}
            {{- if $tls }}
            {{- include "recoverkv.tlsVariables" (list .root "admin") | nindent 12 }}
            {{- end }}
          resources: {{- include "recoverkv.scriptResources" . | nindent 12 }}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            {{- if .api }}
            - {name: api, mountPath: /api, readOnly: true}
            {{- end }}
            {{- if $tls }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if .api }}
        {{- include "recoverkv.apiVolume" .root | nindent 8 }}
        {{- end }}
        {{- if $tls }}
        - name: tls
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  {{- include "recoverkv.adminSecret" .root | nindent 18 }}
                  # cert-manager creates it only after the first hook.
                  optional: {{ empty $values.tls.existingSecret }}
              {{- if not $values.tls.existingSecret }}
              {{- include "recoverkv.authorities" .root | trim | nindent 14 }}
              {{- end }}
        {{- end }}
{{- end }}
