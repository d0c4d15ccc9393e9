{{- if .Values.podMonitor.enabled }}
{{- $name := include "kvnode.fullname" . }}
{{- $labels := merge (include "kvnode.labels" . | fromYaml) (.Values.podMonitor.labels | default dict) }}
{{- /* The alerts need one job for each group, whose name starts with "kvnode". */}}
{{- $job := printf "kvnode/%s/%s" .Release.Namespace $name -}}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "kvnode.nodeLabels" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      interval: 15s
      {{- if .Values.auth.enabled }}
      authorization:
        credentials: { name: {{ include "kvnode.secretName" . | quote }}, key: {{ include "kvnode.passwordKey" . | quote }} }
      {{- end }}
      {{- if include "kvnode.s" . }}
      scheme: https
      tlsConfig:
        serverName: {{ $name }}-0.{{ $name }}-nodes
        ca: { secret: { name: {{ quote .Values.tls.existingSecret }}, key: ca.crt } }
      {{- end }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: {{ $job }} }
        # Unlike its IP address, a pod's name survives a restart.
        - action: replace
          sourceLabels: [__meta_kubernetes_pod_name]
          targetLabel: instance
          replacement: $1.{{ $name }}-nodes:5000
---
{{- /*
Each expression is limited to this release's job. Otherwise every release would repeat the alerts
of all others.
*/}}
{{- $rules := .Files.Get "files/kvnode.rules.yml" | fromYaml }}
{{- $matcher := printf "{job=%q" $job }}
{{- range (first $rules.groups).rules }}
  {{- $limited := regexReplaceAll "\\b((job:)?kvnode_\\w+|process_\\w+|up)\\b" .expr (printf "${1}%s}" $matcher) }}
  {{- $_ := replace (printf "%s}{" $matcher) (printf "%s," $matcher) $limited | set . "expr" }}
{{- end }}
{{- /* The next two groups are about the CronJob and the writer. Only the chart knows that their metrics must exist. */}}
{{- $groups := list (first $rules.groups) }}
{{- if .Values.backup.enabled }}
  {{- $cronJob := printf "{namespace=%q,cronjob=\"%s-backup\"}" .Release.Namespace $name }}
  {{- range (index $rules.groups 1).rules }}
    {{- $_ := regexReplaceAll "\\{cronjob=~[^}]+\\}" .expr $cronJob | set . "expr" }}
    {{- if eq .alert "KvnodeBackupMissing" }}
      {{- $_ := printf "%sor absent(kube_cronjob_spec_suspend%s)" .expr $cronJob | set . "expr" }}
    {{- end }}
  {{- end }}
  {{- $groups = index $rules.groups 1 | append $groups }}
{{- end }}
{{- if (.Values.archive).enabled }}
  {{- $writer := printf "{namespace=%q,deployment=\"%s-archive\"}" .Release.Namespace $name }}
  {{- range (index $rules.groups 2).rules }}
    {{- $limited := regexReplaceAll "\\{deployment=~[^}]+\\}" .expr $writer }}
    {{- $_ := printf "%sor absent(kube_deployment_status_replicas_available%s)" $limited $writer | set . "expr" }}
  {{- end }}
  {{- $groups = index $rules.groups 2 | append $groups }}
{{- end }}
{{- $_ := set $rules "groups" $groups }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- toYaml $labels | nindent 4 }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
