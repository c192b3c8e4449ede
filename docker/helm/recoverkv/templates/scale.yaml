{{- $script := .Files.Get "files/scale.sh" }}
{{- include "recoverkv.job" (dict "root" . "name" "scale" "hooks" "pre-upgrade,pre-rollback" "script" $script) }}
