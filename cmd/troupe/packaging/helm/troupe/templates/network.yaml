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
  {{- if include "troupe.httpsOnly" $ }}
  {{- $annotations = merge $annotations (dict "nginx.ingress.kubernetes.io/backend-protocol" "HTTPS") }}
  {{- end }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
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
          - path: /
            pathType: Prefix
            backend:
              service:
                name: {{ include "troupe.name" $ }}-http
                port:
                  name: http
{{- end }}
{{- end }}
