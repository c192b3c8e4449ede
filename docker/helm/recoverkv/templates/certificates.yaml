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
{{- range $i := until (int $.Values.replicaCount) }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "recoverkv.metadata" (list $ (printf "-node%d" $i)) | nindent 2 }}
spec:
  secretName: {{ $name }}-node{{ $i }}-tls
  issuerRef: {{- toYaml $issuer | nindent 4 }}
  commonName: node{{ $i }}
  uris: ["recoverkv://node/node{{ $i }}"]
  dnsNames:
    - {{ $name }}-{{ $i }}.{{ include "recoverkv.peerDomain" $ }}
    - {{ include "recoverkv.service" $ | trimSuffix ":4051" }}
  privateKey: {algorithm: ECDSA}
  usages: [digital signature, server auth, client auth]
{{- end }}
{{- end }}
