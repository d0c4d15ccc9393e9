# What a person should hear of. `page`: somebody gets up for it; `ticket`: it can wait for the day.
groups:
  - name: kvnode
    rules:
      - alert: KvnodeNobodyLeads
        expr: absent(kvnode_leader == 1)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: No node leads, so nothing can be written.
          action: "kvnode status --node {a node} says who has to come back."
      - alert: KvnodeWritesRefused
        expr: sum(kvnode_follower_synced) < max(kvnode_write_quorum)
        for: 30s
        labels: { severity: page }
        annotations:
          summary: The leader has too few followers, so it refuses writes.
          action: "kvnode status --node {a node} says which ones have to come back."
      - alert: KvnodeWritesInDoubt
        expr: sum(rate(kvnode_writes_total{outcome=~"indeterminate|failed"}[1m])) > 1
        for: 2m
        labels: { severity: page }
        annotations:
          summary: Nobody knows what became of some writes.
          action: "kvnode status --node {a node} says why the leader is not ready."
      - alert: KvnodePossibleLoss
        expr: max(kvnode_possible_losses) > 0
        labels: { severity: page }
        annotations:
          summary: Acknowledged writes may be lost.
          action: "kvnode status --node {a node} says whose."
      - alert: KvnodeDiskFails
        expr: kvnode_storage_failed == 1
        labels: { severity: page }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full or fails."
          action: Make room; the node goes on by itself.
      - alert: KvnodeNodeDown
        expr: up{job="kvnode"} == 0
        for: 2m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} does not answer: the next loss stops writes."
          action: Start it, or replace the machine. If it runs, check the token and TLS of the scrape.
      - alert: KvnodeFollowerBehind
        expr: kvnode_follower_synced == 0 or kvnode_follower_lag_seconds > 10
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "A follower of {{ $labels.instance }} is not up to date."
          action: "kvnode status --node {a node} says which, and why."
      - alert: KvnodeFault
        expr: increase(kvnode_events_total{event="http.failed"}[10m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "A fault in kvnode itself ended a request at {{ $labels.instance }}."
          action: Please report it with the stack that the log has.
      # A node says it once an hour.
      - alert: KvnodeCertificateExpiring
        expr: increase(kvnode_events_total{event="certificate.expiring"}[70m]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends soon, or has ended."
          action: Replace the files of TLS_CERT and TLS_KEY; no restart is needed.
      - alert: KvnodeCertificateUnusable
        expr: increase(kvnode_events_total{event="certificate.unusable"}[1m]) > 0
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} can't use its new TLS files, and keeps the old ones."
          action: Mend them before its next start; the log says what is wrong.
      # A node says it once for each change, so this ends after an hour, mended or not.
      - alert: KvnodeTokensUnusable
        expr: increase(kvnode_events_total{event="tokens.unusable"}[1h]) > 0
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} could not use its tokens file: revoked tokens may still work."
          action: Mend it before its next start, or nobody gets in; the log says what is wrong.
      - alert: KvnodeAccessDenied
        expr: increase(kvnode_events_total{event="access.denied"}[5m]) > 10
        for: 5m
        labels: { severity: ticket }
        annotations:
          summary: "{{ $labels.instance }} keeps getting wrong tokens or proofs."
          action: The log has their address; give that client a valid token, or shut it out.
