{{- /*
The ConfigMap NAME-bootstrap permits pods to create a cluster (see files/start.sh). It exists from the start of the
installation until the cluster responds. The last two hooks also follow an upgrade, which may repair a failed
installation.
*/}}
{{- $members := list }}
{{- range $i := until (int .Values.replicaCount) }}
{{- $host := printf "%s-%d.%s" (include "recoverkv.name" $) $i (include "recoverkv.peerDomain" $) }}
{{- $members = append $members (printf "node%d@%s:4051" $i $host) }}
{{- end }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "recoverkv.metadata" (list . "-bootstrap") | nindent 2 }}
  annotations:
    helm.sh/hook: pre-install
    helm.sh/hook-delete-policy: before-hook-creation
data:
  members: {{ toJson $members | quote }}
---
{{- $script := "until recoverkv member list; do sleep 1; done" }}
{{ include "recoverkv.job" (dict "root" . "name" "wait" "hooks" "post-install,post-upgrade" "script" $script) }}
---
# Helm deletes the first ConfigMap before it creates this one, and then deletes this one too.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "recoverkv.metadata" (list . "-bootstrap") | nindent 2 }}
  annotations:
    helm.sh/hook: post-install,post-upgrade
    helm.sh/hook-weight: "1"
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
