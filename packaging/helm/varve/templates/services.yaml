{{- $node := list . "node" -}}
apiVersion: v1
kind: Service
metadata:
  name: {{ include "varve.name" . }}
  labels: {{- include "varve.labels" $node | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "varve.selector" $node | nindent 4 }}
  ports:
    - {name: http, port: 8080, targetPort: http}
    {{- if .Values.resp.enabled }}
    - {name: resp, port: 6379, targetPort: resp}
    {{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "varve.name" . }}-nodes
  labels: {{- include "varve.labels" $node | nindent 4 }}
spec:
  clusterIP: None
  # The nodes must find each other before they can be ready.
  publishNotReadyAddresses: true
  selector: {{- include "varve.selector" $node | nindent 4 }}
  ports:
    - {name: http, port: 8080, targetPort: http}
    - {name: raft, port: 7080, targetPort: raft}
    {{- if .Values.resp.enabled }}
    - {name: resp, port: 6379, targetPort: resp}
    {{- end }}
