{{/*
How a container reaches a backup repository. "varve.backupRepository" and "varve.restoreRepository" describe one as
YAML, and the other templates take that description.
*/}}

{{- define "varve.backupRepository" -}}
{{- $backup := .Values.backup -}}
location: {{ $backup.repository | quote }}
encryptionSecretName: {{ $backup.encryptionSecretName | quote }}
{{- if hasPrefix "/" $backup.repository }}
claimName: {{ $backup.claimName | default (printf "%s-backup" (include "varve.name" .)) | quote }}
{{- else }}
endpoint: {{ $backup.s3.endpoint | quote }}
keysSecretName: {{ $backup.s3.secretName | quote }}
{{- end }}
{{- end }}

{{- define "varve.restoreRepository" -}}
{{- $restore := .Values.restore -}}
{{- $same := ternary (include "varve.backupRepository" . | fromYaml) dict (eq $restore.from .Values.backup.repository) -}}
location: {{ $restore.from | quote }}
readOnly: true
encryptionSecretName: {{ $restore.encryptionSecretName | default $same.encryptionSecretName | default "" | quote }}
{{- if hasPrefix "/" $restore.from }}
claimName: {{ $restore.claimName | default $same.claimName | required "restore.from is a directory, so restore.claimName must name the claim that has it." | quote }}
{{- else }}
endpoint: {{ $restore.s3.endpoint | default $same.endpoint | default "" | quote }}
keysSecretName: {{ $restore.s3.secretName | default $same.keysSecretName | default "" | quote }}
{{- end }}
{{- end }}

{{- define "varve.repositoryArguments" -}}
- {{ .location | quote }}
{{- with .endpoint }}
- {{ printf "--s3-endpoint=%s" . | quote }}
{{- end }}
{{- if .encryptionSecretName }}
- --encryption-key-file=/encryption/key
{{- end }}
{{- end }}

{{/* The last fields of the container. More volume mounts may follow. */}}
{{- define "varve.repositoryAccess" -}}
{{- with .keysSecretName -}}
envFrom:
  - secretRef:
      name: {{ quote . }}
{{ end -}}
volumeMounts:
  - {name: tmp, mountPath: /tmp}
  {{- if .claimName }}
  - {name: repository, mountPath: /backup{{ if .readOnly }}, readOnly: true{{ end }}}
  {{- end }}
  {{- if .encryptionSecretName }}
  - {name: encryption, mountPath: /encryption, readOnly: true}
  {{- end }}
{{- end }}

{{- define "varve.repositoryVolumes" -}}
{{- if .claimName }}
- name: repository
  persistentVolumeClaim:
    claimName: {{ .claimName | quote }}
    {{- if .readOnly }}
    readOnly: true
    {{- end }}
{{- end }}
{{- with .encryptionSecretName }}
{{ include "varve.secretVolume" (list "encryption" . "key") }}
{{- end }}
{{- end }}
