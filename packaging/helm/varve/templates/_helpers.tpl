{{/* The name of the StatefulSet and of the client service. The names of the other objects begin with it. */}}
{{- define "varve.name" -}}
{{- $name := ternary .Release.Name (printf "%s-varve" .Release.Name) (contains "varve" .Release.Name) -}}
{{- if not (regexMatch "^[a-z][-a-z0-9]{0,51}$" $name) -}}
{{- fail (printf "The service name %s must begin with a letter, and have no dot and at most 52 characters. Choose another release name." $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* The DNS name of the headless service. It resolves to all nodes, and POD.NAME resolves to one. */}}
{{- define "varve.nodesHost" -}}
{{ include "varve.name" . }}-nodes.{{ .Release.Namespace }}.svc
{{- end }}

{{- define "varve.scheme" -}}
{{ if .Values.tls.secretName }}https{{ else }}http{{ end }}
{{- end }}

{{/* The URLs of all nodes, separated by commas. */}}
{{- define "varve.nodeUrls" -}}
{{- range $i := until (int .Values.replicas) -}}
{{ if $i }},{{ end }}{{ include "varve.scheme" $ }}://{{ include "varve.name" $ }}-{{ $i }}.{{ include "varve.nodesHost" $ }}:8080
{{- end -}}
{{- end }}

{{/* Takes (list ROOT COMPONENT). Selectors cannot change, so they have no version. */}}
{{- define "varve.selector" -}}
app.kubernetes.io/name: varve
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Takes (list ROOT COMPONENT). */}}
{{- define "varve.labels" -}}
{{ include "varve.selector" . }}
app.kubernetes.io/version: {{ (first .).Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ (first .).Release.Service }}
{{- end }}

{{/* The fields that all pods share. */}}
{{- define "varve.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
securityContext:
  runAsNonRoot: true
  {{- /* With --reuse-values, Helm ignores the defaults of values that the installed chart lacks. */}}
  {{- range $field := list "runAsUser" "runAsGroup" "fsGroup" }}
  {{- $id := dig $field 10001 ($.Values.podSecurityContext | default dict) }}
  {{- if not (kindIs "string" $id) }}
  {{ $field }}: {{ int64 $id }}
  {{- end }}
  {{- end }}
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{/* The fields that all containers share. */}}
{{- define "varve.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
{{- end }}

{{/* The page cache counts against the limit of a container, so the limit is twice --memory. */}}
{{- define "varve.nodeResources" -}}
{{- $memory := printf "%d%s" (mul 2 (regexFind "^[0-9]+" .Values.memory)) (regexFind "[MG]i" .Values.memory) -}}
resources:
  requests:
    cpu: {{ .Values.cpu | quote }}
    memory: {{ $memory }}
  limits:
    memory: {{ $memory }}
{{- end }}

{{/*
Takes (list VOLUME SECRET KEY...). Varve refuses secret files that everybody can read, which is Kubernetes' default.
A pod does not start if one of the keys is missing, and its events name the key.
*/}}
{{- define "varve.secretVolume" -}}
- name: {{ index . 0 }}
  secret:
    secretName: {{ index . 1 | quote }}
    defaultMode: 0440
    items:
      {{- range slice . 2 }}
      - {key: {{ . }}, path: {{ . }}}
      {{- end }}
{{- end }}
