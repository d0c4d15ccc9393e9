{{/* Refuses bad values before Helm changes anything. The schema has checked their names and types. */}}
{{- define "kvnode.check" -}}
{{- include "kvnode.checkNames" . }}
{{- include "kvnode.checkSize" . }}
{{- include "kvnode.checkQuorum" . }}
{{- include "kvnode.checkMemory" . }}
{{- include "kvnode.checkEnv" . }}
{{- include "kvnode.checkAccess" . }}
{{- include "kvnode.checkExposedPods" . }}
{{- include "kvnode.checkClaimLabels" . }}
{{- include "kvnode.checkOptions" . }}
{{- if (.Values.archive).enabled }}{{ include "kvnode.archive" . | fromYaml | include "kvnode.checkArchive" }}{{ end }}
{{- include "kvnode.checkVolumes" . }}
{{- end }}

{{/* The name of a CronJob has at most 52 characters, and "-backup" takes seven. */}}
{{- define "kvnode.checkNames" -}}
{{- $name := include "kvnode.fullname" . }}
{{- if not (regexMatch "^[a-z]([a-z0-9-]{0,43}[a-z0-9])?$" $name) }}
  {{- fail (printf "The name %q is not allowed: set fullnameOverride to at most 45 lowercase letters, digits and hyphens, beginning with a letter." $name) }}
{{- end }}
{{- if not (regexMatch "^([^@ ]+/)?[^:/@ ]+$" .Values.image.repository) }}
  {{- fail (printf "image.repository=%s is not allowed: give the image's name here, and its tag in image.tag." .Values.image.repository) }}
{{- end }}
{{- end }}

{{- define "kvnode.checkSize" -}}
{{- $count := int .Values.replicaCount }}
{{- if eq $count 0 }}
  {{- fail (printf "replicaCount=0 would remove every member: to stop the group, run kubectl scale statefulset %s --replicas 0." (include "kvnode.fullname" .)) }}
{{- else if eq $count 2 }}
  {{- fail "replicaCount=2 cannot fail over, because one of two nodes is no majority: use 3, or 1 for a single node." }}
{{- else if has $count (list 4 6) }}
  {{- fail (printf "replicaCount=%d survives no more failures than %d: use %d or %d." $count (sub $count 1) (sub $count 1) (add1 $count)) }}
{{- else if not (has $count (list 1 3 5 7)) }}
  {{- fail (printf "replicaCount=%d is not allowed: use 3, 5 or 7, or 1 for a single node." $count) }}
{{- end }}
{{- end }}

{{/*
A number, size or host without the comments, quotes and invisible characters that a node ignores;
see src/server/config/clean-value.ts. The node refuses whatever else this removes.
*/}}
{{- define "kvnode.setting" -}}
{{ regexReplaceAll "#[^\\r\\n\\p{Zl}\\p{Zp}]*|[\"'`“”„‘’‚«»\\s\\v\\p{Z}\\p{Cf}]" (include "kvnode.text" .) "" }}
{{- end }}

{{- define "kvnode.checkQuorum" -}}
{{- $given := (.Values.env).WRITE_QUORUM }}
{{- if not (kindIs "invalid" $given) }}
  {{- $digits := include "kvnode.setting" $given }}
  {{- if not (regexMatch "^[0-9]{1,9}$" $digits) }}
    {{- fail (printf "env.WRITE_QUORUM=%s is not allowed: write a whole number, or remove the setting." (toJson $given)) }}
  {{- end }}
  {{- /* `int` would read a leading zero as octal. */}}
  {{- $quorum := atoi $digits }}
  {{- $count := int .Values.replicaCount }}
  {{- /* With a quorum of 0, an election needs every node. A single node would keep that quorum when it grows. */}}
  {{- if or (eq $quorum 0) (gt $quorum (sub $count 2)) }}
    {{- fail (printf "env.WRITE_QUORUM=%d leaves no node to spare with replicaCount=%d: remove the setting, and if a group was created with it, also run kvnode quorum %d." $quorum $count (div $count 2)) }}
  {{- end }}
{{- end }}
{{- end }}

{{/* The bytes of a size such as 512Mi or 2GiB, or 0 if the text is not a size. */}}
{{- define "kvnode.bytes" -}}
{{- $text := include "kvnode.text" . }}
{{- $units := dict "" 1 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "Ki" 1024 "Mi" 1048576 "Gi" 1073741824 "Ti" 1099511627776 }}
{{- $number := regexFind "^[0-9]*\\.?[0-9]+" $text }}
{{- mulf $number (get $units (trimPrefix $number $text)) | int64 }}
{{- end }}

{{/* 256Mi is CONTAINER_BYTES_MIN in src/server/config/max-memory.ts. */}}
{{- define "kvnode.checkMemory" -}}
{{- $limit := ((.Values.resources).limits).memory }}
{{- if not $limit }}
  {{- fail "resources.limits.memory is missing: set it to 256Mi or more, or each node would plan with the memory of its whole machine." }}
{{- end }}
{{- $bytes := include "kvnode.bytes" $limit | int64 }}
{{- $shown := include "kvnode.text" $limit }}
{{- if lt $bytes 268435456 }}
  {{- fail (printf "resources.limits.memory=%s is not allowed: a node needs at least 256Mi, written like 512Mi or 2Gi." $shown) }}
{{- end }}
{{- if gt ((.Values.resources.requests).memory | default 0 | include "kvnode.bytes" | int64) $bytes }}
  {{- fail (printf "resources.requests.memory is above the limit of %s: raise resources.limits.memory, which also sets the request." $shown) }}
{{- end }}
{{- $maxMemory := (.Values.env).MAX_MEMORY | default 0 | include "kvnode.setting" }}
{{- $quantity := $maxMemory | upper | trimSuffix "B" | replace "K" "k" | replace "kI" "Ki" | replace "I" "i" }}
{{- if ge ($quantity | include "kvnode.bytes" | int64) $bytes }}
  {{- fail (printf "env.MAX_MEMORY=%s does not fit into the limit of %s: remove the setting, and set resources.limits.memory instead." $maxMemory $shown) }}
{{- end }}
{{- end }}

{{- define "kvnode.checkEnv" -}}
{{- $reasons := dict
  "MEMBERS FOLLOWERS FOLLOWER_URLS AUTO_JOIN" "the members follow replicaCount"
  "ROLE NODE_TYPE CONTROLLER" "the chart runs one group, which elects its leader"
  "NODE_ID ID ADDRESS PORT REDIS_PORT" "the chart gives each node its name and ports"
  "DATA_DIR" "the data must stay on the node's volume"
  "REQUIREPASS TOKENS_FILE PEER_SECRET PEER_SECRET_FILE KVNODE_TOKEN" "the credentials come from auth.existingSecret"
  "TLS_CERT TLS_KEY TLS_CA" "the certificates come from tls.existingSecret"
  "TLS_CLIENT_CA" "the probes of Kubernetes have no client certificate"
}}
{{- range $name, $value := .Values.env }}
  {{- if not (regexMatch "^[A-Z][A-Z0-9_]*$" $name) }}
    {{- fail (printf "env.%s is not allowed: write the name of a setting in capitals, such as env.MAX_CONNECTIONS." $name) }}
  {{- end }}
  {{- range $names, $reason := $reasons }}
    {{- if and (has $name (splitList " " $names)) (not (kindIs "invalid" $value)) }}
      {{- fail (printf "env.%s is not allowed, because %s: remove it." $name $reason) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $host := (.Values.env).HOST }}
{{- if not (or (kindIs "invalid" $host) (has (include "kvnode.setting" $host) (list "::" "[::]" "0.0.0.0"))) }}
  {{- fail (printf "env.HOST=%s is not allowed, because a node must listen on every address of its pod: use \"::\" for IPv6, or remove it." (toJson $host)) }}
{{- end }}
{{- end }}

{{- define "kvnode.checkAccess" -}}
{{- $type := include "kvnode.serviceType" . }}
{{- if and (ne $type "ClusterIP") (not .Values.auth.enabled) }}
  {{- fail (printf "service.type=%s would give full access to anyone who reaches it from outside the cluster: set auth.enabled=true, or use ClusterIP." $type) }}
{{- end }}
{{- $password := include "kvnode.passwordKey" . }}
{{- $peerSecret := include "kvnode.peerSecretKey" . }}
{{- if and (not .Values.auth.existingSecret) (or (ne $password "password") (ne $peerSecret "peer-secret")) }}
  {{- fail "auth.passwordKey and auth.peerSecretKey name the keys of your own Secret: set auth.existingSecret too, or remove them." }}
{{- end }}
{{- if and .Values.auth.enabled (eq $password $peerSecret) }}
  {{- fail "auth.peerSecretKey names the password, so every client could act as a node: give the peer secret a key of its own." }}
{{- end }}
{{- end }}

{{/*
The Service changes at once, but the pods one at a time, or never if the update is stuck.
This check reads the cluster, so `helm template` skips it.
*/}}
{{- define "kvnode.checkExposedPods" -}}
{{- $type := include "kvnode.serviceType" . }}
{{- if ne $type "ClusterIP" }}
  {{- range until 7 }}
    {{- with lookup "v1" "Pod" $.Release.Namespace (printf "%s-%d" (include "kvnode.fullname" $) .) }}
      {{- if not (toJson .spec.containers | contains "\"name\":\"REQUIREPASS\"") }}
        {{- fail (printf "service.type=%s would expose the pod %s, which still runs without a password: first upgrade with auth.enabled=true and service.type=ClusterIP, and wait until all pods are replaced." $type .metadata.name) }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* This check reads the cluster, so `helm template` skips it. */}}
{{- define "kvnode.checkClaimLabels" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvnode.fullname" .) }}
  {{- $labels := (first .spec.volumeClaimTemplates).metadata.labels | default dict | toJson }}
  {{- if ne $labels ($.Values.claimLabels | default dict | toJson) }}
    {{- fail (printf "claimLabels must stay %s, because a StatefulSet can't change its claims: see \"Label the claims\" in docs/operate/kubernetes-platforms.md." $labels) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "kvnode.checkOptions" -}}
{{- if and .Values.tls.trustOnly (not .Values.tls.existingSecret) }}
  {{- fail "tls.trustOnly needs a certificate authority: set tls.existingSecret too." }}
{{- end }}
{{- if lt (int .Values.backup.keepDays) 1 }}
  {{- fail (printf "backup.keepDays=%d would keep no backup: use 1 or more." (int .Values.backup.keepDays)) }}
{{- end }}
{{- if not (regexMatch "^(@[a-z]+|\\S+( +\\S+){4})$" .Values.backup.schedule) }}
  {{- fail (printf "backup.schedule=%q is not allowed: give the five fields of cron, such as \"0 3 * * *\"." .Values.backup.schedule) }}
{{- end }}
{{- range $parent := list "persistence" "backup" }}
  {{- $size := (get $.Values $parent).size }}
  {{- if lt (include "kvnode.bytes" $size | int64) 1048576 }}
    {{- fail (printf "%s.size=%s is not allowed: write a size with its unit, like 10Gi." $parent (include "kvnode.text" $size)) }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "kvnode.checkArchive" -}}
{{- $keep := include "kvnode.text" .keep }}
{{- if not (regexMatch "^[1-9][0-9]*[dhm]$" $keep) }}
  {{- fail (printf "archive.keep=%s is not allowed: write days, hours or minutes, like 7d or 36h." $keep) }}
{{- end }}
{{- if regexMatch "^s3://\\w[\\w.-]*(/|$)" .destination }}
  {{- if not .existingSecret }}
    {{- fail "An archive on S3 needs credentials: set archive.existingSecret to a Secret with S3_ACCESS_KEY_ID and S3_SECRET_ACCESS_KEY." }}
  {{- end }}
{{- else if not (regexMatch "^/archive(/|$)" (clean .destination)) }}
  {{- fail "archive.destination is not allowed: write s3://BUCKET/PREFIX, or a directory on the archive's volume, like /archive/second." }}
{{- else if .existingSecret }}
  {{- fail "archive.existingSecret is for S3: set archive.destination to s3://BUCKET/PREFIX, or remove it." }}
{{- end }}
{{- if lt (include "kvnode.bytes" .size | int64) 1048576 }}
  {{- fail (printf "archive.size=%s is not allowed: write a size with its unit, like 10Gi." (include "kvnode.text" .size)) }}
{{- end }}
{{- if lt (include "kvnode.bytes" .memoryLimit | int64) 536870912 }}
  {{- fail (printf "archive.memoryLimit=%s is not allowed: the writer and its check need at least 512Mi." (include "kvnode.text" .memoryLimit)) }}
{{- end }}
{{- end }}

{{/* These checks read the cluster, so `helm template` skips them. */}}
{{- define "kvnode.checkVolumes" -}}
{{- $name := include "kvnode.fullname" . }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $claim := (first .spec.volumeClaimTemplates).spec }}
  {{- $size := $claim.resources.requests.storage }}
  {{- if ne (include "kvnode.bytes" $size) (include "kvnode.bytes" $.Values.persistence.size) }}
    {{- fail (printf "persistence.size must stay %s, because a StatefulSet can't change its volumes: see \"Enlarge the volumes\" in docs/operate/kubernetes-recovery.md." $size) }}
  {{- end }}
  {{- if ne ($claim.storageClassName | default "") ($.Values.persistence.storageClass | default "") }}
    {{- fail "persistence.storageClass can't change, because a StatefulSet can't change its volumes: restore a backup into a new release instead." }}
  {{- end }}
{{- else }}
  {{- /*
  Only a running group can remove members. A failed scale-down has shortened MEMBERS but not the
  size, and an uninstallation of 1.0.0-rc.1 keeps only MEMBERS.
  */}}
  {{- $size := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-size" $name) | dig "data" "replicaCount" 0 }}
  {{- $members := lookup "v1" "ConfigMap" .Release.Namespace (printf "%s-members" $name) | dig "data" "MEMBERS" "" }}
  {{- $count := max $size (splitList "," $members | len) | int }}
  {{- range until $count }}
    {{- if and (gt $count (int $.Values.replicaCount)) (lookup "v1" "PersistentVolumeClaim" $.Release.Namespace (printf "data-%s-%d" $name .)) }}
      {{- fail (printf "The volumes of %s belong to a group of %d nodes: install with replicaCount=%d, and lower it in an upgrade." $name $count $count) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}
