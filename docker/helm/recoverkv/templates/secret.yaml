{{- if not .Values.sharedSecret.existingSecret }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace (printf "%s-shared" (include "recoverkv.name" .)) }}
apiVersion: v1
kind: Secret
metadata:
  {{- include "recoverkv.metadata" (list . "-shared") | nindent 2 }}
data:
  secret: {{ dig "data" "secret" (randAlphaNum 32 | b64enc) $existing | quote }}
{{- end }}
