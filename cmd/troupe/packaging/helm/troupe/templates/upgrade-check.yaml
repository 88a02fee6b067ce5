{{- /*
The StatefulSet's controller deletes the last pod even while another one is down, and its podManagementPolicy is immutable. So a hook
checks the cluster first. After an upgrade with --reuse-values, the values of the check may be missing.
*/}}
{{- $v := .Values }}
{{- $check := $v.upgradeCheck | default dict }}
{{- if dig "enabled" true $check }}
{{- $name := include "troupe.name" . }}
{{- $wait := dig "waitSeconds" 30 $check | int }}
{{- /*
An upgrade asks each pod that exists and stays, as nodes of release 28375a93 report only on themselves. A rollback runs the hook as it
was stored, when the number of pods may be another one.
*/}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" $v.replicas }}
{{- range $event, $pods := dict "upgrade" (min $running $v.replicas | max 1) "rollback" 1 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $event }}-check
  labels: {{- include "troupe.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: pre-{{ $event }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
    # Argo CD would run it before the first installation, too.
    argocd.argoproj.io/hook: Skip
spec:
  backoffLimit: 0
  activeDeadlineSeconds: {{ add $wait 240 }}
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels:
        # Not the name that the services and the disruption budget select
        app.kubernetes.io/name: troupe-check
        app.kubernetes.io/instance: {{ $.Release.Name }}
        {{- with $v.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- with $v.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      {{- include "troupe.placement" $ | nindent 6 }}
      {{- with ($v.affinity | default dict).nodeAffinity }}
      affinity:
        nodeAffinity: {{- toYaml . | nindent 10 }}
      {{- end }}
      containers:
        - name: check
          image: {{ include "troupe.image" $ | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args:
            - cluster
            - check
            - --wait={{ $wait }}s
            - --max-nodes={{ int $v.replicas }}
            {{- range until (int $pods) }}
            - {{ $name }}-{{ . }}.{{ include "troupe.domain" $ }}:8080
            {{- end }}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {cpu: 200m, memory: 128Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
{{- end }}
{{- end }}
