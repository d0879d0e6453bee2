{{- include "kvorum.object" (list . "placementJob") }}

{{/*
A JSON list with the arguments of one command for each rule. A change is rejected if existing keys would have to change their
shard, so no key may pass through a placement that it does not keep. Rules are therefore set from the most specific one, and then
removed from the least specific one.
*/}}
{{- define "kvorum.placementCommands" -}}
{{- $commands := dict -}}
{{- $scopes := dict -}}
{{- range $at, $rule := .Values.placement -}}
{{- $prefix := $rule.prefix | default "" -}}
{{- $bytes := hasPrefix "base64:" $prefix | ternary (trimPrefix "base64:" $prefix | b64dec) $prefix -}}
{{- if gt (len $bytes) 256 }}{{ fail (printf "placement[%d].prefix: set at most 256 bytes" $at) }}{{ end -}}
{{- $args := list "shard" "place" $rule.mode -}}
{{- $database := "" -}}
{{- if hasKey $rule "database" -}}
{{- $database = int $rule.database | toString -}}
{{- $args = append $args (print "--database=" $database) -}}
{{- end -}}
{{- /* Kubernetes expands $(NAME) in arguments, and reads $$ as $. */ -}}
{{- with $prefix }}{{ $args = append $args (print "--prefix=" (replace "$" "$$" .)) }}{{ end -}}
{{- $scope := print $database "/" $bytes -}}
{{- if hasKey $scopes $scope -}}
{{- fail (printf "placement[%d] covers the same keys as placement[%d]: set only one of them" $at (get $scopes $scope)) -}}
{{- end -}}
{{- $_ := set $scopes $scope $at -}}
{{- $specificity := add (mul 2 (len $bytes)) (empty $database | ternary 0 1) -}}
{{- $rank := eq $rule.mode "none" | ternary (add 1000 $specificity) (sub 999 $specificity) -}}
{{- $_ := set $commands (printf "%04d-%04d" $rank $at) $args -}}
{{- end -}}
{{- $ordered := list -}}
{{- range keys $commands | sortAlpha }}{{ $ordered = append $ordered (get $commands .) }}{{ end -}}
{{- toJson $ordered -}}
{{- end }}

{{/*
Sets the rules before any shard is added. Setting a rule twice changes nothing. A rejected rule ends the job at once, but a login
is repeated, because the nodes may still be starting. A restore brings the rules of the backup.
*/}}
{{- define "kvorum.placementJob" }}
{{- $wait := dict "name" "KVORUM_WAIT" "value" (print (include "kvorum.reshardingDeadline" .) "s") }}
{{- $steps := list }}
{{- range $at, $args := include "kvorum.placementCommands" . | fromJsonArray }}
{{- $steps = append $steps (dict "name" (print "place-" $at) "args" $args "env" (list $wait)) }}
{{- end }}
{{- if and $steps (include "kvorum.isRunning" .) (not (include "kvorum.skipsResharding" .)) }}
{{- $rules := list (dict "action" "FailJob" "onExitCodes" (dict "operator" "In" "values" (list 2 5))) }}
{{- if include "kvorum.logsIn" . }}
{{- $rules = prepend $rules (dict "action" "Count" "onExitCodes" (dict "containerName" "login" "operator" "NotIn" "values" (list 0))) }}
{{- end }}
{{- include "kvorum.reshardingJob" (dict "root" . "name" "placement" "weight" -3 "backoffLimit" 20 "rules" $rules
  "restartPolicy" "Never" "count" 1 "steps" $steps) }}
{{- end }}
{{- end }}
