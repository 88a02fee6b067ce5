{{- include "troupe.check" . }}
{{- $v := .Values }}
{{- $name := include "troupe.name" . }}
{{- $tls := include "troupe.tlsSecret" . }}
{{- $protocol := include "troupe.protocol" . }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "troupe.labels" . | nindent 4 }}
spec:
  replicas: {{ $v.replicas }}
  serviceName: {{ $name }}-nodes
  # A new cluster is founded when all founders run. Updates still go pod by pod, but begin even if a pod is down: see upgrade-check.yaml.
  podManagementPolicy: Parallel
  minReadySeconds: {{ hasKey $v "minReadySeconds" | ternary $v.minReadySeconds 15 | int }}
  selector:
    matchLabels: {{- include "troupe.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- include "troupe.selector" . | nindent 8 }}
        {{- with $v.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        {{- if $v.external.enabled }}
        # Nodes read their addresses at the start. Those of further nodes concern only these.
        troupe/addresses: {{ merge (dict "hosts" (slice $v.external.hosts 0 (min (len $v.external.hosts) $v.founders | int))) (omit $v.external "hosts" "annotations") | toJson | sha256sum | trunc 16 }}
        {{- end }}
        {{- with $v.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      # The node hands over its leaderships and syncs its logs, for which it takes up to 30 s.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      {{- with $v.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      # The variables of a service named troupe would look like settings.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          labelSelector:
            matchLabels: {{- include "troupe.selector" . | nindent 14 }}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "troupe.selector" . | nindent 14 }}
      {{- include "troupe.placement" . | nindent 6 }}
      {{- with $v.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: troupe
          image: {{ include "troupe.image" . | quote }}
          imagePullPolicy: {{ $v.image.pullPolicy }}
          args:
            - serve
            - --set=listener.security.protocol.map=INTERNAL:{{ $protocol }},EXTERNAL:{{ $protocol }}
            {{- range $key, $value := $v.config }}
            - {{ printf "--set=%s=%s" $key (kindIs "string" $value | ternary $value (toJson $value)) | quote }}
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: TROUPE_NODE_ID
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
            {{- with $v.rackLabel }}
            - name: TROUPE_RACK
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ . }}']
            {{- end }}
            - name: TROUPE_DATA
              value: /var/lib/troupe
            - name: TROUPE_SEEDS
              value: {{ include "troupe.seeds" . }}
            - name: TROUPE_PEER
              value: 0.0.0.0:9093
            - name: TROUPE_PEER_ADVERTISE
              value: $(POD_NAME).{{ include "troupe.domain" . }}:9093
            - name: TROUPE_NATS_ROUTES
              value: 0.0.0.0:6222
            - name: TROUPE_NATS_ROUTES_ADVERTISE
              value: $(POD_NAME).{{ include "troupe.domain" . }}:6222
            - name: TROUPE_NATS
              value: 0.0.0.0:4222
            - name: TROUPE_HTTP
              value: 0.0.0.0:8080
            # The service and the ingress depend on it, so the node's default must not decide.
            - name: TROUPE_HTTP_TLS
              value: {{ include "troupe.httpsOnly" . | empty | ternary "accept" "require" }}
            {{- with $v.http.ingress.host }}
            - name: TROUPE_HTTP_HOSTS
              value: {{ . }}
            {{- end }}
            - name: TROUPE_KAFKA
              value: INTERNAL=0.0.0.0:9092{{ if $v.external.enabled }},EXTERNAL=0.0.0.0:9094{{ end }}
            {{- if $v.external.enabled }}
            - name: TROUPE_CONFIG
              value: /etc/troupe/nodes/$(POD_NAME).yaml
            {{- else }}
            - name: TROUPE_KAFKA_ADVERTISE
              value: INTERNAL=$(POD_NAME).{{ include "troupe.domain" . }}:9092
            {{- end }}
            {{- if $tls }}
            - name: TROUPE_TLS
              value: /etc/troupe/tls
            - name: TROUPE_PEER_TLS
              value: {{ $v.tls.peers }}
            # For commands that are run in the pod
            - name: TROUPE_TLS_CA
              value: /etc/troupe/tls/ca.pem
            {{- else if include "troupe.needsTrustedNetwork" . }}
            # The network policy keeps other pods away from the ports for nodes.
            - name: TROUPE_PEER_TLS
              value: "off"
            {{- end }}
            {{- if $v.users.secret }}
            - name: TROUPE_USERS
              value: /etc/troupe/users/users.txt
            - name: TROUPE_SUPER_USERS
              value: {{ join ";" $v.users.superUsers | quote }}
            {{- end }}
            {{- with ($v.objectStore).url }}
            {{- if eq (contains "credentials=role" .) (not (empty $v.objectStore.secret)) }}
            {{- fail "objectStore.url needs either objectStore.secret or credentials=role" }}
            {{- end }}
            - name: TROUPE_OBJECT_STORE
              value: {{ . | quote }}
            {{- if $v.objectStore.secret }}
            {{- range list "AWS_ACCESS_KEY_ID" "AWS_SECRET_ACCESS_KEY" }}
            - name: {{ . }}
              valueFrom:
                secretKeyRef: {name: {{ $v.objectStore.secret | quote }}, key: {{ . }}}
            {{- end }}
            {{- end }}
            {{- end }}
            {{- range $key, $value := $v.env }}
            - name: {{ $key }}
              value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            {{- if $v.external.enabled }}
            - {name: external, containerPort: 9094}
            {{- end }}
            - {name: nats, containerPort: 4222}
            - {name: http, containerPort: 8080}
            - {name: peer, containerPort: 9093}
            - {name: routes, containerPort: 6222}
          # The next pod is updated once this one is ready, so that must mean that its replicas are in sync. A node that waits for
          # others, or copies a lost disk for hours, must not be restarted for that.
          # The probe also waits for a link that another node has to relay, since that node may be the next to stop. That wait
          # ends only shortly before the probe's failures would restart the pod.
          startupProbe:
            httpGet:
              path: /readyz?scope=node&replicas=in-sync&max-link-wait=480h
              port: http
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1000000
          # Without the scope, one partition without a leader would take all of its nodes out of the services.
          # A pod that is cut off from most partitions leaves them.
          readinessProbe:
            httpGet:
              path: /readyz?scope=node&minority=unready
              port: http
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet:
              path: /healthz
              port: http
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          resources: {{- toYaml $v.resources | nindent 12 }}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /var/lib/troupe
            {{- if $tls }}
            - name: tls
              mountPath: /etc/troupe/tls
              readOnly: true
            {{- end }}
            {{- if $v.users.secret }}
            - name: users
              mountPath: /etc/troupe/users
              readOnly: true
            {{- end }}
            {{- if $v.external.enabled }}
            - name: nodes
              mountPath: /etc/troupe/nodes
              readOnly: true
            {{- end }}
      {{- if or $tls $v.users.secret $v.external.enabled }}
      volumes:
        {{- if $tls }}
        {{- $files := ne $v.tls.issuer.name "" | ternary (dict "authorities" "ca.crt" "certificate" "tls.crt" "key" "tls.key") $v.tls.files }}
        - name: tls
          secret:
            secretName: {{ $tls }}
            defaultMode: 0440
            items:
              - {key: {{ $files.authorities }}, path: ca.pem}
              - {key: {{ $files.certificate }}, path: node.pem}
              - {key: {{ $files.key }}, path: node.key}
        {{- end }}
        {{- with $v.users.secret }}
        - name: users
          secret:
            secretName: {{ . }}
            defaultMode: 0440
            # It is not needed any more once the cluster has its users.
            optional: true
        {{- end }}
        {{- if $v.external.enabled }}
        - name: nodes
          configMap:
            name: {{ $name }}-nodes
        {{- end }}
      {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $v.storage.className }}
        storageClassName: {{ . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $v.storage.size }}
