# Three nodes, each on a machine of its own: kubectl apply -f deploy/kubernetes/kvnode.yaml
# Clients in the cluster speak to http://kvnode:5000, and any node that is ready answers.

apiVersion: v1
kind: Service
metadata: { name: kvnode }
spec:
  selector: { app: kvnode }
  ports: [{ name: http, port: 5000 }]
---
# The names by which the nodes find each other, also before they are ready.
apiVersion: v1
kind: Service
metadata: { name: kvnode-nodes }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: kvnode }
  ports: [{ name: http, port: 5000 }]
---
# Machines are emptied one after the other.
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
  # A group begins when all are there; upgrades go one by one all the same.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: kvnode } }
  template:
    metadata: { labels: { app: kvnode } }
    spec:
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: { app: kvnode } }
      securityContext: { runAsNonRoot: true, runAsUser: 10001, fsGroup: 10001 }
      containers:
        - name: kvnode
          # Your registry's name of the image that the Dockerfile builds.
          image: kvnode
          ports: [{ name: http, containerPort: 5000 }]
          env:
            - { name: NODE_ID, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: ADDRESS, value: "http://$(NODE_ID).kvnode-nodes:5000" }
            - name: MEMBERS
              value: kvnode-0.kvnode-nodes:5000,kvnode-1.kvnode-nodes:5000,kvnode-2.kvnode-nodes:5000
            - { name: DATA_DIR, value: /data }
            - { name: WRITE_QUORUM, value: "1" }
            - { name: FAILOVER_TIMEOUT, value: 2s }
          # Restarted only where the process hangs: a node that can't serve now mends itself.
          # With TLS all probes need `scheme: HTTPS`; they need no token.
          livenessProbe: { httpGet: { path: /health, port: http }, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: http }, periodSeconds: 2 }
          # Time for WARM_UP and for reading a large DATA_DIR.
          startupProbe: { httpGet: { path: /health, port: http }, periodSeconds: 2, failureThreshold: 90 }
          volumeMounts: [{ name: data, mountPath: /data }]
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
