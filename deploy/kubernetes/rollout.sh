#!/bin/sh
# Replaces the outdated pods of a StatefulSet one at a time. It evicts them, so the disruption
# budget applies: a ready pod is only stopped while the others are ready.
#
# Usage: rollout.sh [KUBECTL OPTION...]      for example: rollout.sh --namespace storage
# STATEFULSET is its name, which is also the `app` label of its pods (kvnode).
# TIMEOUT is the number of seconds after which it gives up (600). It is safe to run it again.
set -eu

name=${STATEFULSET:-kvnode}
deadline=$(($(date +%s) + ${TIMEOUT:-600}))
pod_fields='{.metadata.name} {.metadata.uid} {.metadata.labels.controller-revision-hash}'
pod_fields="$pod_fields"' {.status.conditions[?(@.type=="Ready")].status}'

guide="'Add the secret to a running installation' in docs/operate/kubernetes-manifests.md"
container='.spec.template.spec.containers[0]'
variables=$(kubectl "$@" get statefulset "$name" -o jsonpath="{$container.env[*].name}")
password_secret=$(kubectl "$@" get statefulset "$name" -o jsonpath="{$container.env[?(@.name=='REQUIREPASS')].valueFrom.secretKeyRef.name}")
peer_secret=$(kubectl "$@" get statefulset "$name" -o jsonpath="{$container.envFrom[*].secretRef.name}" | grep -o '[^ ]*-peers$' || true)
case "$variables" in *PEER_SECRET*) peer_secret= ;; esac

# A user who may not read Secrets gets no answer, and the rollout goes ahead.
is_missing() {
  case $(kubectl "$@" 2>&1) in *NotFound*) return 0 ;; *) return 1 ;; esac
}

# A pod with a password can't start without both Secrets, so no running pod may be stopped for it.
for secret in ${password_secret:+$password_secret $peer_secret}; do
  if is_missing "$@" get secret "$secret"; then
    echo "rollout.sh: no pod was replaced, because the Secret $secret is missing: create it, and if the pods already run, follow $guide." >&2
    exit 1
  fi
done

while :; do
  state=$(kubectl "$@" get statefulset "$name" -o jsonpath='{.metadata.namespace} {.spec.replicas} {.metadata.generation} {.status.observedGeneration} {.status.updateRevision}')
  read -r namespace replicas generation observed revision <<EOF
$state
EOF
  # Until the controller has seen the latest change, `revision` is the previous one.
  if [ "$generation" = "$observed" ]; then
    pods=$(kubectl "$@" get pods -l "app=$name" -o jsonpath="{range .items[*]}$pod_fields{\"\\n\"}{end}")
    finished=0
    while read -r pod uid pod_revision ready; do
      [ -n "$pod" ] || continue
      if [ "$pod_revision" = "$revision" ]; then
        [ "$ready" != True ] || finished=$((finished + 1))
        continue
      fi
      case "${evicted:-}" in *"$uid"*) continue ;; esac
      # The uid keeps this from evicting a replacement that was created in the meantime.
      eviction='{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'$pod'"},"deleteOptions":{"preconditions":{"uid":"'$uid'"}}}'
      if answer=$(echo "$eviction" | kubectl "$@" create --raw "/api/v1/namespaces/$namespace/pods/$pod/eviction" -f - 2>&1); then
        echo "Replacing $pod."
        evicted="${evicted:-} $uid"
      else
        case "$answer" in
          *TooManyRequests* | *NotFound* | *Conflict*) ;;
          *) echo "rollout.sh: cannot evict $pod: $answer" >&2; exit 1 ;;
        esac
      fi
    done <<EOF
$pods
EOF
    if [ "$finished" = "$replicas" ]; then
      echo "All $replicas pods are up to date and ready."
      if [ -n "$peer_secret" ] && is_missing "$@" get secret "$peer_secret"; then
        echo "These pods have no peer secret, so a pod of another installation could join them: see $guide."
      fi
      exit 0
    fi
  fi
  if [ "$(date +%s)" -ge "$deadline" ]; then
    echo "rollout.sh: timed out; find the pod that is not ready with 'kubectl get pods -l app=$name', fix it, and run this again." >&2
    exit 1
  fi
  sleep 1
done
