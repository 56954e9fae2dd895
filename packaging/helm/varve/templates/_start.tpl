{{/* With --reuse-values, the values of an older chart lack `shards`. */}}
{{- define "varve.sharded" -}}
{{ if (.Values.shards | default dict).enabled }}true{{ end }}
{{- end }}

{{/* The script that starts a node. Its arguments are those of `varve`. */}}
{{- define "varve.start" -}}
{{- if or .Values.bootstrap .Values.restore.from -}}
# Only pod 0 may found the cluster, once all pods have answered. Pods that are added later only join.
[[ $POD != *-0 ]] || set -- "$@" --bootstrap={{ int .Values.replicas }}
{{ end -}}
{{- if include "varve.sharded" . -}}
{{- $replicas := .Values.shards.replicas | default 3 | int -}}
{{- if and (lt (int .Values.replicas) $replicas) (not .Values.restore.from) -}}
{{- fail (printf "Each shard is on %d nodes, but replicas is %d. Raise replicas." $replicas (int .Values.replicas)) -}}
{{- end -}}
# Pod 0 enables shards as soon as enough nodes have joined. The secret of its own node works whatever the users are.
server=$BASHPID
[[ $POD != *-0 ]] || while sleep 5 && kill -0 "$server"; do
  export VARVE_URL={{ include "varve.scheme" . }}://$POD.{{ include "varve.nodesHost" . }}:8080
  {{- if .Values.tls.secretName }} VARVE_TLS_CA=/tls/ca.crt{{ end }}
  export VARVE_SECRET=$(tail -n 1 /data/admin-secret)
  [[ $(varve cluster status -o json) == *'"sharded":true'* ]] && break
  varve shards enable --yes --replicas={{ $replicas }} && break
done &
set -- "$@" --zone="${ZONE:-$MACHINE}"
{{ end -}}
exec varve "$@"
{{- end }}

{{/* The arguments with which each pod restores its part of the shards. */}}
{{- define "varve.restoreNodes" -}}
{{- $nodes := list -}}
{{- range until (int .Values.replicas) -}}
{{- $nodes = append $nodes (printf "%s-%d" (include "varve.name" $) .) -}}
{{- end -}}
- --nodes={{ join "," $nodes }}
- --node-id=$(POD)
- --restore-id={{ required "With shards, restore.id must be a word that no earlier restore has used." .Values.restore.id }}
{{- end }}
