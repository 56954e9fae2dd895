{{- $name := include "varve.name" . -}}
{{- $node := list . "node" -}}
{{- $sharded := include "varve.sharded" . -}}
{{- $restore := and .Values.restore.from (include "varve.restoreRepository" . | fromYaml) -}}
{{- $pause := hasKey .Values "preStopSeconds" | ternary .Values.preStopSeconds 10 | int -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "varve.labels" $node | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ int .Values.replicas }}
  # No pod is ready without a majority, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "varve.selector" $node | nindent 6 }}
  template:
    metadata:
      labels: {{- include "varve.labels" $node | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "varve.pod" . | nindent 6 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      # The preStop hook counts against this period.
      terminationGracePeriodSeconds: {{ add $pause 60 }}
      affinity:
        {{- if .Values.affinity }}
        {{- toYaml .Values.affinity | nindent 8 }}
        {{- else }}
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ . }}
                labelSelector:
                  matchLabels: {{- include "varve.selector" $node | nindent 20 }}
            {{- end }}
        {{- end }}
      {{- if $restore }}
      initContainers:
        - name: restore
          {{- include "varve.container" . | nindent 10 }}
          {{- include "varve.nodeResources" . | nindent 10 }}
          {{- if not $sharded }}
          # Only pod 0 restores. The others copy the data from it.
          command: [bash, -c, '[[ $POD != *-0 ]] || exec varve "$@"', varve]
          {{- end }}
          args:
            - restore
            {{- include "varve.repositoryArguments" $restore | nindent 12 }}
            - --data=/data
            - --if-empty
            - {{ printf "--to=%s" .Values.restore.to | quote }}
            - --deadlines={{ .Values.restore.deadlines }}
            {{- if and .Values.restore.dropUsers .Values.restore.oldUsers }}
            {{- fail "Set only one of restore.dropUsers and restore.oldUsers." }}
            {{- end }}
            {{- if .Values.restore.dropUsers }}
            - --drop-users
            {{- end }}
            {{- if .Values.restore.oldUsers }}
            - --old-users
            {{- end }}
            {{- if $sharded }}
            {{- include "varve.restoreNodes" . | nindent 12 }}
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
          {{- include "varve.repositoryAccess" $restore | nindent 10 }}
            - {name: data, mountPath: /data}
      {{- end }}
      containers:
        - name: varve
          {{- include "varve.container" . | nindent 10 }}
          {{- include "varve.nodeResources" . | nindent 10 }}
          {{- if or .Values.bootstrap $restore $sharded }}
          command:
            - bash
            - -c
            - |
              {{- include "varve.start" . | nindent 14 }}
            - varve
          {{- end }}
          args:
            - server
            - --node-id=$(POD)
            - --data=/data
            - --http=0.0.0.0:8080
            - --advertise-http=$(POD).{{ include "varve.nodesHost" . }}:8080
            # An IPv6 address needs the brackets, and an IPv4 address may have them.
            - --raft=[$(POD_IP)]:7080
            - --peers={{ include "varve.nodesHost" . }}:7080
            - --memory={{ .Values.memory }}
            - --cluster-secret-file=/secrets/cluster-secret
            - --first-admin-file=/secrets/first-admin
            {{- if .Values.tls.secretName }}
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            - --raft-tls-cert=/tls/tls.crt
            - --raft-tls-key=/tls/tls.key
            - --raft-tls-ca=/tls/ca.crt
            {{- else }}
            - --insecure
            {{- end }}
            {{- if .Values.resp.enabled }}
            - --resp=0.0.0.0:6379
            - --advertise-resp=$(POD).{{ include "varve.nodesHost" . }}:6379
            {{- end }}
            {{- with .Values.allowedHosts }}
            {{- $hosts := . }}
            {{- $name := include "varve.name" $ }}
            {{- $namespace := $.Release.Namespace }}
            {{- range $service := list $name (printf "%s-nodes" $name) (printf "$(POD).%s-nodes" $name) }}
            {{- $hosts = append $hosts $service }}
            {{- range list "" ".svc" ".svc.cluster.local" }}
            {{- $hosts = append $hosts (printf "%s.%s%s" $service $namespace .) }}
            {{- end }}
            {{- end }}
            - --allowed-hosts={{ join "," $hosts }}
            {{- end }}
            {{- range .Values.extraArgs }}
            - {{ quote . }}
            {{- end }}
          env:
            - {name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
            {{- if $sharded }}
            # Empty unless Kubernetes copies the label from the machine, as it does from version 1.35 on.
            - {name: ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
            - {name: MACHINE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
            {{- with .Values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8080}
            - {name: raft, containerPort: 7080}
            {{- if .Values.resp.enabled }}
            - {name: resp, containerPort: 6379}
            {{- end }}
          {{- if $pause }}
          # A node refuses requests from SIGTERM on, so it must have left the service by then. This runs the image's
          # sleep, because the sleep action needs Kubernetes 1.30.
          lifecycle:
            preStop:
              exec:
                command: [sleep, "{{ $pause }}"]
          {{- end }}
          # Connections wait up to 5 s while the store opens.
          livenessProbe:
            httpGet: {path: /livez, port: http, scheme: {{ include "varve.scheme" . | upper }}}
            timeoutSeconds: 10
            periodSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: {{ include "varve.scheme" . | upper }}}
            timeoutSeconds: 2
            periodSeconds: 2
            failureThreshold: 3
          # No subPath: it would hide renewed certificates.
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
            - {name: secrets, mountPath: /secrets, readOnly: true}
            {{- if .Values.tls.secretName }}
            - {name: tls, mountPath: /tls, readOnly: true}
            {{- end }}
      volumes:
        # zstd unpacks its library here.
        - {name: tmp, emptyDir: {}}
        {{- include "varve.secretVolume" (list "secrets" (.Values.secretName | default $name) "cluster-secret" "first-admin") | nindent 8 }}
        {{- with .Values.tls.secretName }}
        {{- include "varve.secretVolume" (list "tls" . "tls.crt" "tls.key" "ca.crt") | nindent 8 }}
        {{- end }}
        {{- if $restore }}
        {{- include "varve.repositoryVolumes" $restore | trim | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "varve.labels" $node | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "varve.selector" $node | nindent 6 }}
