{{- with (.Values.tls.certManager).issuerRef }}
{{- $issuer := . }}
{{- $name := include "recoverkv.name" $ }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "recoverkv.metadata" (list $ "-admin") | nindent 2 }}
spec:
  secretName: {{ $name }}-admin-tls
  issuerRef: {{- toYaml $issuer | nindent 4 }}
  commonName: admin
  privateKey: {algorithm: ECDSA}
  usages: [digital signature, client auth]
{{- range $role, $count := dict "node" $.Values.replicaCount "spare" $.Values.spareCount }}
{{- $set := set (pick $ "Values" "Release" "Chart" "Files") "Role" $role }}
{{- range $i := until (int $count) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "recoverkv.metadata" (list $ (printf "-%s%d" $role $i)) | nindent 2 }}
spec:
  secretName: {{ $name }}-{{ $role }}{{ $i }}-tls
  issuerRef: {{- toYaml $issuer | nindent 4 }}
  commonName: {{ $role }}{{ $i }}
  uris: ["recoverkv://node/{{ $role }}{{ $i }}"]
  dnsNames:
    - {{ include "recoverkv.setName" $set }}-{{ $i }}.{{ include "recoverkv.peerDomain" $set }}
    - {{ include "recoverkv.service" $ | trimSuffix ":4051" }}
    {{- with $.Values.etcd.spaceDomain }}
    - "*.{{ . }}"
    {{- end }}
  privateKey: {algorithm: ECDSA}
  usages: [digital signature, server auth, client auth]
{{- end }}
{{- end }}
{{- end }}
