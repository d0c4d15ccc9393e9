# Three etcd members for the controllers of partitioned.yaml, on three different machines:
#   kubectl apply -f deploy/kubernetes/etcd.yaml
# After changing this file, apply it and run STATEFULSET=kvnode-etcd deploy/kubernetes/rollout.sh.

# etcd does not authenticate its clients here, so only the controllers may connect.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: kvnode-etcd }
spec:
  podSelector: { matchLabels: { app: kvnode-etcd } }
  ingress:
    - from: [{ podSelector: { matchLabels: { app: kvnode-controller } } }]
      ports: [{ port: client }]
    - from: [{ podSelector: { matchLabels: { app: kvnode-etcd } } }]
    # Health and metrics.
    - ports: [{ port: metrics }]
---
# The DNS names by which the members find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata: { name: kvnode-etcd }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: kvnode-etcd }
  ports: [{ name: client, port: 2379 }, { name: peer, port: 2380 }]
---
# Drains and rollout.sh may evict a member only while the other two are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: kvnode-etcd }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: kvnode-etcd } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: kvnode-etcd }
spec:
  serviceName: kvnode-etcd
  replicas: 3
  podManagementPolicy: Parallel
  # RollingUpdate ignores the disruption budget: it would stop a second pod while one is down.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: kvnode-etcd } }
  template:
    metadata: { labels: { app: kvnode-etcd } }
    spec:
      # With fewer than three machines a pod stays pending instead of sharing one.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: kvnode-etcd } }
      # Zones are only preferred, so that the pods also run in a cluster that has fewer.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: kvnode-etcd } }
      # The variables of Services could be mistaken for settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: etcd
          image: gcr.io/etcd-development/etcd:v3.5.21
          command: [etcd]
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          env:
            - { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ETCD_DATA_DIR, value: /data/etcd }
            - { name: ETCD_LISTEN_CLIENT_URLS, value: "http://0.0.0.0:2379" }
            - { name: ETCD_LISTEN_PEER_URLS, value: "http://0.0.0.0:2380" }
            - { name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381" }
            - name: ETCD_ADVERTISE_CLIENT_URLS
              value: http://$(ETCD_NAME).kvnode-etcd:2379
            - name: ETCD_INITIAL_ADVERTISE_PEER_URLS
              value: http://$(ETCD_NAME).kvnode-etcd:2380
            - name: ETCD_INITIAL_CLUSTER
              value: kvnode-etcd-0=http://kvnode-etcd-0.kvnode-etcd:2380,kvnode-etcd-1=http://kvnode-etcd-1.kvnode-etcd:2380,kvnode-etcd-2=http://kvnode-etcd-2.kvnode-etcd:2380
            # Without it, the clusters of two namespaces have the same ID. Only a new cluster reads it.
            - name: ETCD_INITIAL_CLUSTER_TOKEN
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            # By default etcd keeps every old revision, until it reaches its quota and refuses writes.
            - { name: ETCD_AUTO_COMPACTION_MODE, value: periodic }
            - { name: ETCD_AUTO_COMPACTION_RETENTION, value: 1h }
          resources: { requests: { cpu: 100m, memory: 256Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # A restart does not help a member that lacks a quorum or space, so only readiness checks those.
          livenessProbe:
            httpGet: { path: "/health?serializable=true&exclude=NOSPACE", port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe: { httpGet: { path: /health, port: metrics }, periodSeconds: 2, timeoutSeconds: 5 }
          startupProbe:
            httpGet: { path: "/health?serializable=true&exclude=NOSPACE", port: metrics }
            periodSeconds: 2
            failureThreshold: 90
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 4Gi } }
