{{/* The configuration of all nodes. It does not depend on replicaCount, so scaling restarts no pod. */}}
{{- define "recoverkv.nodeConf" -}}
{{- $tls := ternary "off" "on" (empty .Values.tls.existingSecret) -}}
recoverkv {
  node = ${NODE}
  data = "/data"
  # Not the pod's DNS name, which may not resolve in its first seconds.
  bind.host = {{ .Values.listenHost | quote }}
  tls {
    mode = {{ $tls }}
    {{- if .Values.tls.existingSecret }}
    authority = ${RECOVERKV_CACERT}
    certificate = ${RECOVERKV_CERT}
    key = ${RECOVERKV_KEY}
    client-certificates = {{ .Values.tls.clientCertificates }}
    {{- end }}
  }
  http {
    enabled = on
    host = {{ .Values.listenHost | quote }}
    tls = {{ $tls }}
  }
  {{- if .Values.etcd.enabled }}
  etcd {
    enabled = on
    host = {{ .Values.listenHost | quote }}
    tls = {{ $tls }}
  }
  {{- end }}
}
{{ .Values.config }}
{{- end }}
