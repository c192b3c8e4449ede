{{/* 52 characters leave space for the suffixes that Kubernetes and this chart add. */}}
{{- define "recoverkv.name" -}}
{{- $default := ternary .Release.Name (printf "%s-recoverkv" .Release.Name) (contains "recoverkv" .Release.Name) -}}
{{- .Values.fullnameOverride | default $default | trunc 52 | trimSuffix "-" -}}
{{- end }}

{{/* The DNS domain of the pods. */}}
{{- define "recoverkv.peerDomain" -}}
{{ include "recoverkv.setName" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* The address of the client service. */}}
{{- define "recoverkv.service" -}}
{{ include "recoverkv.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}:4051
{{- end }}

{{- define "recoverkv.releaseLabels" -}}
app.kubernetes.io/name: recoverkv
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The component keeps the pods of hooks out of the services and the disruption budget. */}}
{{- define "recoverkv.selector" -}}
{{ include "recoverkv.releaseLabels" . }}
app.kubernetes.io/component: {{ .Role | default "node" }}
{{- end }}

{{/* The label selector of members and spares together. */}}
{{- define "recoverkv.poolSelector" -}}
matchLabels: {{- include "recoverkv.releaseLabels" . | nindent 2 }}
matchExpressions:
  - {key: app.kubernetes.io/component, operator: In, values: [node, spare]}
{{- end }}

{{/* The pods that a pod keeps away from. That of a member does not depend on spareCount, so scaling restarts none. */}}
{{- define "recoverkv.avoided" -}}
{{- if eq .Role "spare" -}}
{{ include "recoverkv.poolSelector" . }}
{{- else -}}
matchLabels: {{- include "recoverkv.selector" . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The name of the StatefulSet of .Role, which is "node" (the default) or "spare". */}}
{{- define "recoverkv.setName" -}}
{{- if eq (.Role | default "node") "spare" -}}
{{ include "recoverkv.name" . | trunc 46 | trimSuffix "-" }}-spare
{{- else -}}
{{ include "recoverkv.name" . }}
{{- end }}
{{- end }}

{{/* The metadata of a resource. Takes the root context and the suffix of the name. */}}
{{- define "recoverkv.metadata" -}}
{{- $root := index . 0 -}}
name: {{ include "recoverkv.setName" $root }}{{ index . 1 }}
namespace: {{ $root.Release.Namespace | quote }}
labels:
  {{- include "recoverkv.releaseLabels" $root | nindent 2 }}
  app.kubernetes.io/version: {{ $root.Chart.AppVersion | quote }}
  app.kubernetes.io/managed-by: {{ $root.Release.Service }}
  helm.sh/chart: {{ printf "%s-%s" $root.Chart.Name $root.Chart.Version | replace "+" "_" }}
{{- end }}

{{/* What the pods of nodes and hooks have in common. */}}
{{- define "recoverkv.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- range $key := list "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- with index $.Values $key }}
{{ $key }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{/* What their containers have in common. */}}
{{- define "recoverkv.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{- toYaml .Values.securityContext | nindent 2 }}
{{- end }}

{{/* The command that runs a script. Unlike a file of the ConfigMap, it does not change under a running pod. */}}
{{- define "recoverkv.script" -}}
- sh
- -c
- |
  {{- trim . | nindent 2 }}
{{- end }}

{{- define "recoverkv.scriptResources" -}}
requests: {cpu: 100m, memory: 256Mi}
limits: {memory: 256Mi}
{{- end }}

{{/* The variables with a pod's ordinal and the id of its node. */}}
{{- define "recoverkv.nodeVariables" -}}
- name: POD_INDEX
  valueFrom:
    fieldRef:
      fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
- name: NODE
  value: {{ .Role }}$(POD_INDEX)
{{- end }}
