{{/* An account for files/api.sh. Takes a dict with root, the suffix of the name, and optionally hooks. */}}
{{- define "recoverkv.account" -}}
{{- $name := include "recoverkv.name" .root -}}
{{- $metadata := include "recoverkv.metadata" (list .root .suffix) -}}
{{- if .hooks -}}
{{- $metadata = printf "%s\n%s" $metadata (include "recoverkv.hook" (dict "hooks" .hooks "weight" -1)) -}}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata: {{- $metadata | nindent 2 }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- $metadata | nindent 2 }}
rules:
  - apiGroups: [""]
    resources: [secrets]
    resourceNames:
      - {{ $name }}-state
      {{- with include "recoverkv.generatedSecret" .root }}
      - {{ . }}
      {{- end }}
    verbs: [get, patch]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range until 9 }}
      - {{ $name }}-{{ . }}
      {{- end }}
    verbs: [get, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- $metadata | nindent 2 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}{{ .suffix }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}{{ .suffix }}, namespace: {{ .root.Release.Namespace | quote }}}
{{- end }}

{{/* The name of the Secret with the generated shared secret. Empty if the user provides one. */}}
{{- define "recoverkv.generatedSecret" -}}
{{- if not .Values.sharedSecret.existingSecret }}{{ include "recoverkv.name" . }}-shared{{ end -}}
{{- end }}

{{/* The variables that files/api.sh reads. */}}
{{- define "recoverkv.apiVariables" -}}
- name: NAMESPACE
  value: {{ .Release.Namespace | quote }}
- name: STATEFUL_SET
  value: {{ include "recoverkv.name" . }}
- name: SHARED_SECRET
  value: {{ include "recoverkv.generatedSecret" . | quote }}
{{- end }}

{{/* The volume that it expects at /api. */}}
{{- define "recoverkv.apiVolume" -}}
- name: api
  projected:
    defaultMode: 0440
    sources:
      - serviceAccountToken: {path: token}
      - configMap:
          name: kube-root-ca.crt
          items: [{key: ca.crt, path: ca.crt}]
{{- end }}
