{{/*
Not empty if the nodes use TLS. It fails unless the values close the cluster, or say that it is to be open.
`--reuse-values` lacks the values that are newer than the release, and repeats that release's defaults, so a false
auth.enabled is no choice.
*/}}
{{- define "recoverkv.tls" -}}
{{- $certManager := (.Values.tls.certManager).enabled -}}
{{- $auth := (.Values.auth).enabled -}}
{{- $insecure := .Values.insecure | default dict -}}
{{- if and $certManager .Values.tls.existingSecret -}}
{{- fail "set either tls.existingSecret or tls.certManager.enabled, not both" -}}
{{- else if and (.Values.tls.certManager).issuerRef (not $certManager) -}}
{{- fail "tls.certManager.issuerRef needs tls.certManager.enabled" -}}
{{- else if or $certManager .Values.tls.existingSecret -}}
{{- if $insecure.withoutTls -}}
{{- fail "insecure.withoutTls contradicts tls.existingSecret and tls.certManager.enabled" -}}
{{- else if and $auth $insecure.withoutAuth -}}
{{- fail "set either auth.enabled or insecure.withoutAuth, not both" -}}
{{- else if not (or $auth $insecure.withoutAuth) -}}
{{- fail (print "choose whether clients need a user: set auth.enabled=true, or insecure.withoutAuth=true to leave "
  "authentication as it is. In a running cluster, give every client its user before auth.enabled") -}}
{{- end -}}
on
{{- else if $auth -}}
{{- fail "auth.enabled needs TLS: set tls.existingSecret or tls.certManager.enabled" -}}
{{- else if not $insecure.withoutTls -}}
{{- fail (print "the cluster needs TLS and users: set tls.existingSecret or tls.certManager.enabled, and auth.enabled. "
  "To let everybody who can reach the pods read and write all keys, set insecure.withoutTls=true. In an upgrade, "
  "pass the release's values again, or use --reuse-values") -}}
{{- end -}}
{{- end }}

{{/* The name and the items of the Secret with the CA and the certificate "admin". */}}
{{- define "recoverkv.adminSecret" -}}
{{- if .Values.tls.existingSecret -}}
name: {{ .Values.tls.existingSecret | quote }}
items:
  {{- range list "authority.pem" "admin.pem" "admin.key" }}
  - {key: {{ . }}, path: {{ . }}}
  {{- end }}
{{- else -}}
name: {{ include "recoverkv.name" . }}-admin-tls
items:
  - {key: ca.crt, path: authority.pem}
  - {key: ca.crt, path: admin.ca}
  - {key: tls.crt, path: admin.pem}
  - {key: tls.key, path: admin.key}
{{- end }}
{{- end }}

{{/*
The sources of a volume with the CA of each node. When cert-manager has renewed its CA, a Secret gets the new one only
with its own next certificate, so the nodes can have different CAs for weeks.
*/}}
{{- define "recoverkv.authorities" -}}
{{- range $role := list "node" "spare" }}
{{- range $i := until 9 }}
- secret:
    name: {{ include "recoverkv.name" $ }}-{{ $role }}{{ $i }}-tls
    optional: true
    items: [{key: ca.crt, path: {{ $role }}{{ $i }}.ca}]
{{- end }}
{{- end }}
{{- end }}

{{/* The source of /tls in the pods of nodes. It lists all nine nodes, so that scaling restarts no pod. */}}
{{- define "recoverkv.tlsVolume" -}}
{{- if .Values.tls.existingSecret -}}
secret:
  secretName: {{ .Values.tls.existingSecret | quote }}
  defaultMode: 0440
{{- else -}}
projected:
  defaultMode: 0440
  sources:
    - secret: {{- include "recoverkv.adminSecret" . | nindent 8 }}
    {{- include "recoverkv.authorities" . | trim | nindent 4 }}
    {{- range $i := until 9 }}
    - secret:
        name: {{ include "recoverkv.name" $ }}-{{ $.Role }}{{ $i }}-tls
        optional: true
        items:
          - {key: tls.crt, path: {{ $.Role }}{{ $i }}.pem}
          - {key: tls.key, path: {{ $.Role }}{{ $i }}.key}
    {{- end }}
{{- end }}
{{- end }}

{{/* The variables by which `recoverkv` finds a certificate. Takes the root context and the certificate's name. */}}
{{- define "recoverkv.tlsVariables" -}}
{{- $values := (first .).Values -}}
- name: RECOVERKV_CACERT
  value: /tls/{{ if $values.tls.existingSecret }}authority.pem{{ else }}*.ca{{ end }}
- name: RECOVERKV_CERT
  value: /tls/{{ last . }}.pem
- name: RECOVERKV_KEY
  value: /tls/{{ last . }}.key
{{- end }}
