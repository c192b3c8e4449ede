# The pods fill these Secrets (see files/prepare.sh). An upgrade or a sync keeps the keys that they add.
apiVersion: v1
kind: Secret
metadata:
  {{- include "recoverkv.metadata" (list . "-state") | nindent 2 }}
{{- if not .Values.sharedSecret.existingSecret }}
---
apiVersion: v1
kind: Secret
metadata:
  {{- include "recoverkv.metadata" (list . "-shared") | nindent 2 }}
# Without any key here, an upgrade from the chart 0.2.0 would delete all keys.
data:
  generated: {{ b64enc "true" }}
{{- end }}
