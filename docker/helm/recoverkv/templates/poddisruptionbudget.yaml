{{- if .Values.podDisruptionBudget.enabled }}
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  {{- include "recoverkv.metadata" (list . "") | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    {{- if .Values.spareCount }}
    {{- include "recoverkv.poolSelector" . | nindent 4 }}
    {{- else }}
    matchLabels: {{- include "recoverkv.selector" . | nindent 6 }}
    {{- end }}
{{- end }}
