{{- $members := list }}
{{- range $i := until (int .Values.replicaCount) }}
{{- $host := printf "%s-%d.%s" (include "recoverkv.name" $) $i (include "recoverkv.peerDomain" $) }}
{{- $members = append $members (printf "node%d@%s:4051" $i $host) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "recoverkv.metadata" (list . "") | nindent 2 }}
data:
  members: {{ toJson $members | quote }}
  node.conf: |
    {{- include "recoverkv.nodeConf" . | trim | nindent 4 }}
  start.sh: |
    {{- .Files.Get "files/start.sh" | trim | nindent 4 }}
  {{- if (.Values.archive).restoring }}
  restore.sh: {{ include "recoverkv.restoreScript" . | quote }}
  receive.sh: {{ .Files.Get "files/receive.sh" | quote }}
  {{- end }}
