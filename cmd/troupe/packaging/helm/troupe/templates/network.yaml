{{- if .Values.networkPolicy }}
# Whoever reaches the port for other nodes could join the cluster, unless nodes have certificates.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "troupe.name" . }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{- include "troupe.selector" . | nindent 14 }}
    - ports:
        - port: kafka
        - port: nats
        - port: http
        {{- if .Values.external.enabled }}
        - port: external
        {{- end }}
{{- end }}
{{- with .Values.http.ingress }}
{{- if .host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "troupe.name" $ }}
  labels: {{- include "troupe.labels" $ | nindent 4 }}
  {{- $annotations := deepCopy (.annotations | default dict) }}
  {{- /* Controllers send requests straight to the pods, past the service's session affinity, which REST consumers need. */}}
  {{- $annotations = merge $annotations (dict "nginx.ingress.kubernetes.io/upstream-hash-by" "$remote_addr") }}
  {{- if include "troupe.httpsOnly" $ }}
  {{- $annotations = merge $annotations (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") }}
  {{- end }}
  annotations: {{- toYaml $annotations | nindent 4 }}
spec:
  {{- with .className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with .tlsSecret }}
  tls:
    - hosts: [{{ $.Values.http.ingress.host }}]
      secretName: {{ . }}
  {{- end }}
  rules:
    - host: {{ .host }}
      http:
        paths:
          {{- if .pinConsumers }}
          - path: /consumers
            pathType: Prefix
            backend:
              service:
                name: {{ include "troupe.name" $ }}-consumers
                port:
                  name: http
          {{- end }}
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "troupe.name" $ }}-http
                port:
                  name: http
{{- end }}
{{- end }}
