{{/* The variables by which a node and `recoverkv` read the archive's secrets. */}}
{{- define "recoverkv.archiveVariables" -}}
- {name: RECOVERKV_ARCHIVE_KEY_FILE, value: /archive/keys}
{{- if and .roleArn .metadataCredentials }}
{{- fail "set either archive.roleArn or archive.metadataCredentials, not both" }}
{{- else if .roleArn }}
- {name: AWS_ROLE_ARN, value: {{ .roleArn | quote }}}
- {name: AWS_WEB_IDENTITY_TOKEN_FILE, value: /archive/token}
{{- else if not .metadataCredentials }}
- {name: AWS_SHARED_CREDENTIALS_FILE, value: /archive/credentials}
{{- end }}
{{- with .caKey }}
- {name: SSL_CERT_FILE, value: /archive/{{ . }}}
{{- end }}
{{- end }}

{{/* The script that restores the data directories of all pods. Its arguments are further options. */}}
{{- define "recoverkv.restoreScript" -}}
{{- $archive := .Values.archive }}
{{- $words := list (required "archive.restoring needs archive.url" $archive.url) "/tmp/restored" }}
{{- range $role, $count := dict "node" .Values.replicaCount "spare" .Values.spareCount }}
{{- $set := set (pick $ "Values" "Release" "Chart" "Files") "Role" $role }}
{{- $nodes := list }}
{{- range $i := until (int $count) }}
{{- $host := printf "%s-%d.%s" (include "recoverkv.setName" $set) $i (include "recoverkv.peerDomain" $set) }}
{{- $nodes = append $nodes (printf "%s%d@%s:4051" $role $i $host) }}
{{- end }}
{{- with $nodes }}{{ $words = append $words (printf "--%ss=%s" $role (join "," .)) }}{{ end }}
{{- end }}
{{- with $archive.endpoint }}{{ $words = append $words (print "--s3-endpoint=" .) }}{{ end }}
{{- with $archive.region }}{{ $words = append $words (print "--s3-region=" .) }}{{ end }}
{{- if $archive.metadataCredentials }}{{ $words = append $words "--s3-metadata-credentials" }}{{ end -}}
exec recoverkv pool restore {{ range $words }}{{ replace "'" `'\''` . | squote }} {{ end }}"$@"
{{- end }}
