{{- if .Values.tls.issuer.name }}
{{- $name := include "troupe.name" . }}
{{- $uri := .Values.tls.issuer.uri | default "troupe:node" }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
spec:
  secretName: {{ $name }}-tls
  issuerRef:
    name: {{ .Values.tls.issuer.name }}
    kind: {{ .Values.tls.issuer.kind }}
  # It is what admits a node to the others.
  uris: [{{ $uri | quote }}]
  usages: [digital signature, key encipherment, server auth, client auth]
  privateKey:
    rotationPolicy: Always
  dnsNames:
    - localhost
    {{- /* One name outside of a CA's name constraints makes the whole certificate invalid. */}}
    {{- if dig "shortNames" (eq $uri "troupe:node") .Values.tls.issuer }}
    {{- range list "" (printf ".%s" .Release.Namespace) }}
    - {{ $name }}{{ . }}
    - {{ $name }}-http{{ . }}
    {{- end }}
    {{- end }}
    {{- range list "" ".cluster.local" }}
    - "*.{{ include "troupe.domain" $ }}{{ . }}"
    - {{ $name }}.{{ $.Release.Namespace }}.svc{{ . }}
    - {{ $name }}-http.{{ $.Release.Namespace }}.svc{{ . }}
    {{- end }}
    {{- $addresses := list }}
    {{- if .Values.external.enabled }}
    {{- $hosts := list }}
    {{- range $index := until (int .Values.replicas) }}
    {{- $hosts = append $hosts (include "troupe.externalHost" (dict "root" $ "index" $index)) }}
    {{- end }}
    {{- range uniq $hosts }}
    {{- if regexMatch "^[0-9.]+$|:" . }}
    {{- $addresses = append $addresses . }}
    {{- else }}
    - {{ . }}
    {{- end }}
    {{- end }}
    {{- end }}
  {{- with $addresses }}
  ipAddresses: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
