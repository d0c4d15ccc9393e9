# Three nodes on three different machines: kubectl apply -f deploy/kubernetes/kvnode.yaml
# Before the first apply, create the clients' password, and the secret by which the nodes know each other:
#   kubectl create secret generic kvnode-password --from-literal=password="$(openssl rand -hex 32)"
#   kubectl create secret generic kvnode-peers --from-literal=PEER_SECRET="$(openssl rand -hex 32)"
# If the pods already run, add them in steps instead; see docs/operate/kubernetes-manifests.md.
# After changing this file, apply it and run deploy/kubernetes/rollout.sh. Needs Kubernetes 1.28.
# Clients in the cluster connect to http://kvnode:5000, which routes to any ready node.
# Redis clients use port 6379 there, or list kvnode-0.kvnode-nodes:6379 and the other pods
# as their sentinels.

apiVersion: v1
kind: Service
metadata: { name: kvnode }
spec:
  selector: { app: kvnode }
  ports: [{ name: http, port: 5000 }, { name: redis, port: 6379 }]
---
# The DNS names by which the nodes find each other, even before they are ready.
apiVersion: v1
kind: Service
metadata: { name: kvnode-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: kvnode }
  ports: [{ name: http, port: 5000 }, { name: redis, port: 6379 }]
---
# Drains and rollout.sh may evict a pod only while the other two are ready.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: kvnode }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: kvnode } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: kvnode }
spec:
  serviceName: kvnode-nodes
  replicas: 3
  # No node is ready until a second one runs, so the pods cannot start in order.
  podManagementPolicy: Parallel
  # RollingUpdate ignores the disruption budget: it would stop a second pod while one is down.
  # The null removes the default from a StatefulSet that was created with that strategy.
  updateStrategy: { type: OnDelete, rollingUpdate: null }
  selector: { matchLabels: { app: kvnode } }
  template:
    metadata: { labels: { app: kvnode } }
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          # With fewer than three machines a pod stays pending instead of sharing one.
          minDomains: 3
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # Otherwise a tainted machine counts as empty, and no other may get a second pod.
          nodeTaintsPolicy: Honor
          labelSelector: { matchLabels: { app: kvnode } }
        # Zones are only preferred, so that the pods also run in a cluster that has fewer.
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app: kvnode } }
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
          envFrom: [{ secretRef: { name: kvnode-peers, optional: true } }]
          env:
            # To run without a password, replace this entry with HOST=0.0.0.0. Any pod then has full access.
            - { name: REQUIREPASS, valueFrom: { secretKeyRef: { name: kvnode-password, key: password } } }
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ADDRESS, value: "http://$(NODE_ID).kvnode-nodes:5000" }
            - name: MEMBERS
              value: kvnode-0.kvnode-nodes:5000,kvnode-1.kvnode-nodes:5000,kvnode-2.kvnode-nodes:5000
            - { name: REDIS_PORT, value: "6379" }
            # Sentinel clients are sent to this address, so it must resolve in their namespace too.
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: REDIS_ADDRESS, value: "$(NODE_ID).kvnode-nodes.$(POD_NAMESPACE).svc:6379" }
            # The Services' names from other namespaces, which a node without a password must be told.
            - name: ALLOWED_HOSTS
              value: kvnode.$(POD_NAMESPACE),kvnode-nodes.$(POD_NAMESPACE),$(NODE_ID).kvnode-nodes.$(POD_NAMESPACE)
            - { name: DATA_DIR, value: /data }
            - { name: FAILOVER_TIMEOUT, value: 2s }
          # Every node holds all data in memory: raise the request as the data grows. If you add a
          # memory limit, a node refuses new data at 70% of it (MAX_MEMORY).
          resources: { requests: { cpu: 500m, memory: 512Mi } }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # Keep serving until the Service has stopped sending new connections to this pod.
          lifecycle: { preStop: { exec: { command: [sleep, "5"] } } }
          # Restart only a process that hangs: a node that is not ready recovers automatically.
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
