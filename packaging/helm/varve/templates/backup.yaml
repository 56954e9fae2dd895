{{- if .Values.backup.repository -}}
{{- $name := printf "%s-backup" (include "varve.name" .) -}}
{{- $backup := list . "backup" -}}
{{- $repository := include "varve.backupRepository" . | fromYaml -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "varve.labels" $backup | nindent 4 }}
spec:
  # No pod runs while a restore reads the repository: it could prune that backup, or hold the volume.
  replicas: {{ if eq .Values.restore.from .Values.backup.repository }}0{{ else }}1{{ end }}
  strategy:
    type: Recreate
  selector:
    matchLabels: {{- include "varve.selector" $backup | nindent 6 }}
  template:
    metadata:
      labels: {{- include "varve.labels" $backup | nindent 8 }}
    spec:
      {{- include "varve.pod" . | nindent 6 }}
      {{- with .Values.backup.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # After SIGTERM, the command archives the last writes.
      terminationGracePeriodSeconds: 90
      containers:
        - name: backup
          {{- include "varve.container" . | nindent 10 }}
          resources: {{- toYaml .Values.backup.resources | nindent 12 }}
          args:
            - backup
            - run
            {{- include "varve.repositoryArguments" $repository | nindent 12 }}
            - --every={{ .Values.backup.every }}
            {{- with .Values.backup.keep }}
            - --keep={{ . }}
            {{- end }}
            {{- with .Values.backup.accept }}
            - --accept={{ . }}
            {{- end }}
            {{- range .Values.backup.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            # Each node has its own files, so the command needs their names, not that of the client service.
            - {name: VARVE_URL, value: {{ include "varve.nodeUrls" . | quote }}}
            - {name: VARVE_SECRET_FILE, value: /secrets/secret}
            {{- if .Values.tls.secretName }}
            - {name: VARVE_TLS_CA, value: /tls/ca.crt}
            {{- end }}
          {{- include "varve.repositoryAccess" $repository | nindent 10 }}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {}}
        {{- include "varve.secretVolume" (list "secrets" (.Values.backup.secretName | default $name) "secret") | nindent 8 }}
        {{- with .Values.tls.secretName }}
        {{- include "varve.secretVolume" (list "tls" . "ca.crt") | nindent 8 }}
        {{- end }}
        {{- include "varve.repositoryVolumes" $repository | trim | nindent 8 }}
{{- if and $repository.claimName (not .Values.backup.claimName) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "varve.labels" $backup | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec:
  accessModes: [{{ .Values.backup.storage.accessMode }}]
  {{- with .Values.backup.storage.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests:
      storage: {{ .Values.backup.storage.size }}
{{- end }}
{{- end }}
