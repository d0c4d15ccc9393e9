# A partitioned cluster with two controllers and four workers. It needs etcd.yaml and four machines:
#   kubectl apply -f deploy/kubernetes/etcd.yaml -f deploy/kubernetes/partitioned.yaml
# Before the first apply, create the clients' password, and the secret by which the nodes know each other:
#   kubectl create secret generic kvnode-partitioned-password --from-literal=password="$(openssl rand -hex 32)"
#   kubectl create secret generic kvnode-partitioned-peers --from-literal=PEER_SECRET="$(openssl rand -hex 32)"
# If the pods already run, add them in steps instead; see docs/operate/kubernetes-manifests.md.
# After changing this file, apply it and run deploy/kubernetes/rollout.sh, first with
# STATEFULSET=kvnode-controller and then with STATEFULSET=kvnode-worker.
# Clients in the cluster connect to http://kvnode-partitioned:5000, which routes to any ready worker.
# Redis clients use port 6379 there, or list kvnode-worker-0.kvnode-workers:6379 and the other pods
# as their sentinels.

apiVersion: v1
kind: Service
metadata: { name: kvnode-partitioned }
spec:
  selector: { app: kvnode-worker }
  ports: [{ name: http, port: 5000 }, { name: redis, port: 6379 }]
---
# The controllers' DNS names. Workers send heartbeats to each, whether or not it is ready.
apiVersion: v1
kind: Service
metadata: { name: kvnode-controllers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: kvnode-controller }
  ports: [{ name: http, port: 5000 }]
---
# Drains and rollout.sh may evict a controller only while the other is ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: kvnode-controller }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: kvnode-controller } }
---
# The controllers need no volumes, because their decisions are in etcd.
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: kvnode-controller }
spec:
  serviceName: kvnode-controllers
  replicas: 2
  podManagementPolicy: Parallel
  # RollingUpdate ignores the disruption budget: it would stop a second pod while one is down.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: kvnode-controller } }
  template:
    metadata: { labels: { app: kvnode-controller } }
    spec:
      # The two controllers must not fail together.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: kvnode-controller } }
      # Zones are only preferred, so that the pods also run in a cluster that has fewer.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: kvnode-controller } }
      # The variables of Services could be mistaken for settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: kvnode
          # Replace with the name of the image that you built from the Dockerfile and pushed.
          image: kvnode
          ports: [{ name: http, containerPort: 5000 }]
          # PEER_SECRET. A node with a password or tokens does not start without it.
          envFrom: [{ secretRef: { name: kvnode-partitioned-peers, optional: true } }]
          env:
            # To run without a password, replace this entry with HOST=0.0.0.0. Any pod then has full access.
            - { name: REQUIREPASS, valueFrom: { secretKeyRef: { name: kvnode-partitioned-password, key: password } } }
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ADDRESS, value: "http://$(NODE_ID).kvnode-controllers:5000" }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # The Services' names from other namespaces, which a node without a password must be told.
            - name: ALLOWED_HOSTS
              value: kvnode-controllers.$(POD_NAMESPACE),$(NODE_ID).kvnode-controllers.$(POD_NAMESPACE)
            - { name: ROLE, value: controller }
            - name: CONTROLLER_STORE
              value: http://kvnode-etcd-0.kvnode-etcd:2379,http://kvnode-etcd-1.kvnode-etcd:2379,http://kvnode-etcd-2.kvnode-etcd:2379
            # The workers to expect at the first start. Others can join at any time.
            - name: WORKERS
              value: kvnode-worker-0.kvnode-workers:5000,kvnode-worker-1.kvnode-workers:5000,kvnode-worker-2.kvnode-workers:5000,kvnode-worker-3.kvnode-workers:5000
            - { name: REPLICAS, value: "3" }
            # A write needs two replicas: the primary's and one other.
            - { name: WRITE_QUORUM, value: "2" }
          resources: { requests: { cpu: 100m, memory: 256Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Restart only a process that hangs: one that is not ready recovers automatically.
          # With TLS all probes need `scheme: HTTPS`; they need no token.
          livenessProbe: { httpGet: { path: /health, port: http }, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: http }, periodSeconds: 2 }
---
# The DNS names by which the workers find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata: { name: kvnode-workers }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: kvnode-worker }
  ports: [{ name: http, port: 5000 }, { name: redis, port: 6379 }]
---
# Any two workers share partitions, so only one may be evicted at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: kvnode-worker }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: kvnode-worker } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: kvnode-worker }
spec:
  serviceName: kvnode-workers
  replicas: 4
  podManagementPolicy: Parallel
  # RollingUpdate ignores the disruption budget: it would stop a second pod while one is down.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: kvnode-worker } }
  template:
    metadata: { labels: { app: kvnode-worker } }
    spec:
      # Two workers on one machine would hold two of the three replicas of some partitions.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: kvnode-worker } }
      # Zones are only preferred, so that the pods also run in a cluster that has fewer.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: kvnode-worker } }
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
        - name: kvnode
          # Replace with the name of the image that you built from the Dockerfile and pushed.
          image: kvnode
          ports: [{ name: http, containerPort: 5000 }, { name: redis, containerPort: 6379 }]
          # PEER_SECRET. A node with a password or tokens does not start without it.
          envFrom: [{ secretRef: { name: kvnode-partitioned-peers, optional: true } }]
          env:
            # To run without a password, replace this entry with HOST=0.0.0.0. Any pod then has full access.
            - { name: REQUIREPASS, valueFrom: { secretKeyRef: { name: kvnode-partitioned-password, key: password } } }
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ADDRESS, value: "http://$(NODE_ID).kvnode-workers:5000" }
            - name: CONTROLLER
              value: kvnode-controller-0.kvnode-controllers:5000,kvnode-controller-1.kvnode-controllers:5000
            - { name: REDIS_PORT, value: "6379" }
            # Sentinel clients are sent to this address, so it must resolve in their namespace too.
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: REDIS_ADDRESS, value: "$(NODE_ID).kvnode-workers.$(POD_NAMESPACE).svc:6379" }
            # The Services' names from other namespaces, which a node without a password must be told.
            - name: ALLOWED_HOSTS
              value: kvnode-partitioned.$(POD_NAMESPACE),kvnode-workers.$(POD_NAMESPACE),$(NODE_ID).kvnode-workers.$(POD_NAMESPACE)
            - { name: DATA_DIR, value: /data }
          # A worker holds its replicas in memory: raise the request as the data grows. If you add a
          # memory limit, a worker refuses new data at 70% of it (MAX_MEMORY).
          resources: { requests: { cpu: 500m, memory: 512Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Keep serving until the Service has stopped sending new connections to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          # Restart only a process that hangs: one that is not ready recovers automatically.
          # With TLS all probes need `scheme: HTTPS`; they need no token.
          # Three minutes, because a node does not answer during a long command.
          livenessProbe: { httpGet: { path: /health, port: http }, failureThreshold: 18 }
          readinessProbe: { httpGet: { path: /ready, port: http }, periodSeconds: 2 }
          # Time for WARM_UP. /health answers while a large DATA_DIR loads.
          startupProbe: { httpGet: { path: /health, port: http }, periodSeconds: 2, failureThreshold: 90 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
