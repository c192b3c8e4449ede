{{- if not (.Values.archive).restoring }}
{{- /* Argo CD runs the hooks of installations and upgrades at every sync, so each is safe to repeat. */}}
{{- $hooks := "post-install,post-upgrade,post-rollback" }}
{{- $script := .Files.Get "files/wait.sh" }}
{{ include "recoverkv.job" (dict "root" . "name" "wait" "hooks" $hooks "weight" 0 "script" $script) }}
---
{{- /* The account is a hook too, because the job may run before any other resource of this chart exists. */}}
{{- $hooks = "pre-upgrade,pre-rollback,post-upgrade,post-rollback" }}
{{ include "recoverkv.account" (dict "root" . "suffix" "-scale" "hooks" $hooks) }}
---
{{- $script = print (.Files.Get "files/api.sh") "\n" (.Files.Get "files/scale.sh") }}
{{ include "recoverkv.job" (dict "root" . "name" "scale" "hooks" $hooks "weight" 1 "script" $script "api" true) }}
{{- end }}
