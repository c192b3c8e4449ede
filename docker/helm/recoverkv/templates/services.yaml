# Gives each pod its DNS name. A pod becomes ready only after its peers have reached it under that name.
apiVersion: v1
kind: Service
metadata:
  {{- include "recoverkv.metadata" (list . "-peers") | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "recoverkv.selector" . | nindent 4 }}
  ports:
    - {name: recoverkv, port: 4051, targetPort: recoverkv}
    - {name: monitoring, port: 14061, targetPort: monitoring}
---
# The contact point of clients and of joining nodes. It leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata:
  {{- include "recoverkv.metadata" (list . "") | nindent 2 }}
spec:
  selector: {{- include "recoverkv.selector" . | nindent 4 }}
  ports:
    - {name: recoverkv, port: 4051, targetPort: recoverkv}
    {{- if .Values.etcd.enabled }}
    - {name: etcd, port: 2379, targetPort: etcd}
    {{- end }}
