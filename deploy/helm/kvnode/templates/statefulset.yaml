{{- include "kvnode.check" . }}
{{- $name := include "kvnode.fullname" . }}
{{- $secret := include "kvnode.secretName" . | quote }}
{{- $s := include "kvnode.s" . }}
{{- $selector := dict "matchLabels" (include "kvnode.nodeLabels" . | fromYaml) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "kvnode.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ .Values.replicaCount }}
  # No node is ready until a majority runs, so the pods cannot start in order.
  podManagementPolicy: Parallel
  updateStrategy: { type: RollingUpdate }
  selector: {{- toYaml $selector | nindent 4 }}
  # Neither replicaCount nor the chart's version may appear here, or each change would restart all pods.
  template:
    metadata: {{- include "kvnode.podMetadata" (list . "node") | nindent 6 }}
    spec:
      {{- include "kvnode.pod" . | nindent 6 }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- range . }}
        - {{ merge (deepCopy .) (dict "labelSelector" $selector) | toYaml | nindent 10 | trim }}
        {{- end }}
      {{- end }}
      # The wait in preStop, and a minute for the node to stop.
      terminationGracePeriodSeconds: 300
      containers:
        - name: kvnode
          {{- include "kvnode.container" . | nindent 10 }}
          {{- with .Values.leaderPriorities }}
          # All pods share this template, so each picks its priority by its number.
          command:
            - sh
            - -c
            - |
              case "${NODE_ID##*-}" in
                {{- range $number, $priority := . }}
                {{ $number }}) export LEADER_PRIORITY={{ int $priority }} ;;
                {{- end }}
              esac
              exec kvnode "$@"
            - sh
          {{- end }}
          # Release 0.9 would ignore REQUIREPASS and run unprotected, but it refuses this flag.
          args: [serve, --auto-join, "true"]
          ports: [{ name: http, containerPort: 5000 }, { name: redis, containerPort: 6379 }]
          env:
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: ADDRESS, value: "$(NODE_ID).{{ $name }}-nodes:5000" }
            - { name: MEMBERS, valueFrom: { configMapKeyRef: { name: {{ $name }}-members, key: MEMBERS } } }
            - { name: REDIS_PORT, value: "6379" }
            - { name: DATA_DIR, value: /data }
            - { name: PEER_SECRET, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: {{ include "kvnode.peerSecretKey" . | quote }} } } }
            {{- if .Values.auth.enabled }}
            # The commands that preStop and `kubectl exec` run read it too.
            - { name: REQUIREPASS, valueFrom: { secretKeyRef: { name: {{ $secret }}, key: {{ include "kvnode.passwordKey" . | quote }} } } }
            {{- end }}
            {{- if .Values.tls.existingSecret }}
            - { name: TLS_CA, value: /tls/ca.crt }
            {{- end }}
            {{- if $s }}
            - { name: TLS_CERT, value: /tls/tls.crt }
            - { name: TLS_KEY, value: /tls/tls.key }
            # The certificate does not name 127.0.0.1. Only `kvnode health` can do without this and DNS.
            - { name: KVNODE_URL, value: "https://$(ADDRESS)" }
            {{- end }}
            {{- /* Sentinel clients are sent to REDIS_ADDRESS, so it must resolve in their namespace too. */}}
            {{- $settings := dict "FAILOVER_TIMEOUT" "2s" "REDIS_ADDRESS" (printf "$(NODE_ID).%s-nodes.$(POD_NAMESPACE).svc:6379" $name) }}
            {{- range $setting, $value := .Values.env }}
              {{- if not (kindIs "invalid" $value) }}{{ $_ := set $settings $setting $value }}{{ end }}
            {{- end }}
            {{- if not .Values.auth.enabled }}
              {{- /* Without a password, a node serves only the machines and host names that it is told to. */}}
              {{- $names := printf "%[1]s.$(POD_NAMESPACE),%[1]s-nodes.$(POD_NAMESPACE),$(NODE_ID).%[1]s-nodes.$(POD_NAMESPACE)" $name }}
              {{- $_ := list $names $settings.ALLOWED_HOSTS | compact | join "," | set $settings "ALLOWED_HOSTS" }}
              {{- $_ := $settings.HOST | default "0.0.0.0" | set $settings "HOST" }}
            {{- end }}
            {{- range $setting, $value := $settings }}
            - { name: {{ quote $setting }}, value: {{ include "kvnode.text" $value | quote }} }
            {{- end }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          # A rolling update ignores the disruption budget, so the node first waits until the group
          # can spare it. It then keeps serving until the Service has stopped sending it connections.
          # In this order, pods that are deleted together do not wait for each other.
          lifecycle:
            preStop:
              exec:
                command: [sh, -c, "{{ if $s }}unset KVNODE_URL; {{ end }}kvnode health --spare --wait 4m; sleep 5"]
          {{- $scheme := printf "http%s" $s | upper }}
          # Time for WARM_UP. /health answers while a large DATA_DIR loads.
          startupProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: 90
          # Three minutes, because a node does not answer during a long command.
          livenessProbe:
            httpGet: { path: /health, port: http, scheme: {{ $scheme }} }
            failureThreshold: 18
          # This probe is what stops a bad update at its first pod.
          readinessProbe:
            httpGet: { path: /ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
          volumeMounts:
            - { name: data, mountPath: /data }
            {{- include "kvnode.tlsMounts" . | nindent 12 }}
      {{- with .Values.tls.existingSecret }}
      volumes: [{ name: tls, secret: { secretName: {{ quote . }} } }]
      {{- end }}
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
        {{- with .Values.claimLabels }}
        labels: {{- toYaml . | nindent 10 }}
        {{- end }}
      spec: {{- include "kvnode.claim" .Values.persistence | nindent 8 }}
