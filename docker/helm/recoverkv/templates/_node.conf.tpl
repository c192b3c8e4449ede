{{/* The configuration of all nodes. It does not depend on replicaCount, so scaling restarts no pod. */}}
{{- define "recoverkv.nodeConf" -}}
{{- $tls := include "recoverkv.tls" . | default "off" -}}
recoverkv {
  node = ${NODE}
  data = "/data"
  # Not the pod's DNS name, which may not resolve in its first seconds.
  bind.host = {{ .Values.listenHost | quote }}
  tls {
    mode = {{ $tls }}
    {{- if eq $tls "on" }}
    authority = ${RECOVERKV_CACERT}
    certificate = ${RECOVERKV_CERT}
    key = ${RECOVERKV_KEY}
    client-certificates = {{ .Values.tls.clientCertificates }}
    {{- end }}
  }
  {{- if (.Values.auth).enabled }}
  auth.initial-root = admin
  {{- end }}
  http {
    enabled = on
    host = {{ .Values.listenHost | quote }}
    tls = {{ $tls }}
  }
  {{- if (.Values.archive).url }}
  archive {
    url = {{ .Values.archive.url | quote }}
    key-file = ${RECOVERKV_ARCHIVE_KEY_FILE}
    retention = {{ .Values.archive.retention | default "7d" | quote }}
    s3.endpoint = {{ .Values.archive.endpoint | default "" | quote }}
    s3.region = {{ .Values.archive.region | default "" | quote }}
    {{- if .Values.archive.metadataCredentials }}
    s3.metadata-credentials = on
    {{- end }}
  }
  {{- end }}
  {{- if .Values.etcd.enabled }}
  etcd {
    enabled = on
    {{- with .Values.etcd.spaceDomain }}
    space-domain = {{ . | quote }}
    {{- end }}
    host = {{ .Values.listenHost | quote }}
    tls = {{ $tls }}
  }
  {{- end }}
}
{{ .Values.config }}
{{- end }}
