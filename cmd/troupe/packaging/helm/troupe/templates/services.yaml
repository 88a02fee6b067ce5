{{- $name := include "troupe.name" . }}
# The names of the pods. They exist before the nodes are ready, since these wait for each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels:
    {{- include "troupe.labels" . | nindent 4 }}
    app.kubernetes.io/component: nodes
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: nats, port: 4222, targetPort: nats}
    - {name: http, port: 8080, targetPort: http}
    - {name: peer, port: 9093, targetPort: peer}
    - {name: routes, port: 6222, targetPort: routes}
---
# Where clients in the cluster begin. Kafka clients learn the names of the pods there.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
spec:
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: nats, port: 4222, targetPort: nats}
{{- if ne .Values.http.service "none" }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-http
  labels: {{- include "troupe.labels" . | nindent 4 }}
  {{- with .Values.http.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.http.service }}
  # Consumers of the REST API stay with the node that has them.
  sessionAffinity: ClientIP
  selector: {{- include "troupe.selector" . | nindent 4 }}
  ports:
    - {name: http, port: 8080, targetPort: http{{ if include "troupe.httpsOnly" . }}, appProtocol: https{{ end }}}
{{- end }}
{{- if and .Values.http.ingress.host .Values.http.ingress.pinConsumers }}
---
# The one node to which the ingress sends all requests of REST consumers
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-consumers
  labels: {{- include "troupe.labels" . | nindent 4 }}
  {{- with .Values.http.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ eq .Values.http.service "ClusterIP" | ternary "ClusterIP" "NodePort" }}
  selector:
    {{- include "troupe.selector" . | nindent 4 }}
    apps.kubernetes.io/pod-index: "0"
  ports:
    - {name: http, port: 8080, targetPort: http{{ if include "troupe.httpsOnly" . }}, appProtocol: https{{ end }}}
{{- end }}
