# The last applied size, and the Secrets of replaced passwords. They outlive the release, as the
# volumes and the Secrets do; see kvnode.checkVolumes and _passwords.tpl.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvnode.fullname" . }}-size
  labels: {{- include "kvnode.labels" . | nindent 4 }}
  annotations:
    {{- include "kvnode.keep" . | nindent 4 }}
    kvnode/replaced-passwords: {{ include "kvnode.replacedPasswords" . | quote }}
data:
  replicaCount: {{ quote .Values.replicaCount }}
  # The program that the Job of the next upgrade or rollback runs, by its size; see hooks.yaml.
  # Every size has a key, because Helm 3 removes no key when an installation adopts this ConfigMap.
  {{- range list 1 3 5 7 }}
  shrink-to-{{ . }}: {{ lt . (int $.Values.replicaCount) | ternary "kvnode" "true" | quote }}
  {{- end }}
