{{- range $role := ternary (list "node") (list "node" "spare") (empty .Values.spareCount) }}
{{- with set (pick $ "Values" "Release" "Chart" "Files") "Role" $role }}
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
{{- end }}
{{- end }}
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
    {{- range .Values.etcd.spacePorts }}
    - {name: etcd-{{ . }}, port: {{ . }}}
    {{- end }}
    {{- else if or .Values.etcd.spacePorts .Values.etcd.spaceDomain }}
    {{- fail "etcd.spacePorts and etcd.spaceDomain need etcd.enabled" }}
    {{- end }}
