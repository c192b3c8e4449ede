apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "recoverkv.metadata" (list . "") | nindent 2 }}
data:
  node.conf: |
    {{- include "recoverkv.nodeConf" . | trim | nindent 4 }}
  start.sh: |
    {{- .Files.Get "files/start.sh" | trim | nindent 4 }}
