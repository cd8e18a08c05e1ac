# Three Atlas KV nodes. First create the secret that encrypts the traffic between them, and the clients' password. Then apply this file:
#   kubectl create secret generic atlas-raft --from-literal=raft="$(openssl rand -base64 32)"
#   kubectl create secret generic atlas-password --from-literal=password="$(openssl rand -hex 32)"
#   kubectl apply -f atlas.yaml
# Redis clients of the namespace connect to atlas-clients:6379, with the password in atlas-password. The image is made by ../Dockerfile.
# They have no TLS until you add it: examples/atlas-kv/docs/secure-a-cluster.md, "Secrets as files".

# The nodes find each other through this service, even before they are ready: they need each other to become ready.
apiVersion: v1
kind: Service
metadata:
  name: atlas
  labels: { app: atlas }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: atlas }
  ports:
    - { name: raft, port: 7000 }
    - { name: redis, port: 6379 }
    - { name: http, port: 8080 }
---
apiVersion: v1
kind: Service
metadata:
  name: atlas-clients
  labels: { app: atlas }
spec:
  selector: { app: atlas }
  ports:
    - { name: redis, port: 6379 }
    - { name: http, port: 8080 }
---
# Maintenance may evict one node at a time. This doesn't limit a rollout, which may delete atlas-2 while atlas-0 is down. So before an update:
#   kubectl rollout status statefulset/atlas --timeout=1m
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: atlas
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: atlas }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: atlas
  labels: { app: atlas }
spec:
  serviceName: atlas
  # The first three bootstrap the cluster. More join automatically; use an odd number. Before scaling down, remove the last ones:
  #   kubectl exec atlas-0 -- /app/atlasctl members remove atlas-3
  replicas: 3
  # All at once: the first node can't get ready alone.
  podManagementPolicy: Parallel
  selector:
    matchLabels: { app: atlas }
  template:
    metadata:
      labels: { app: atlas }
      # For Prometheus service discovery; its job needs a password. With the Prometheus operator, use a PodMonitor.
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "8080", prometheus.io/path: /metrics }
    spec:
      # Kubernetes would set variables named after the services, which look like settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      # The preStop pause, plus up to five seconds for the node to hand over and answer the requests it has accepted.
      terminationGracePeriodSeconds: 15
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          # Only a preference, so that one machine is enough to try it. In production, use requiredDuringSchedulingIgnoredDuringExecution.
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: atlas }
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          # If the machines have zone labels, use DoNotSchedule: a zonal volume keeps its pod in the zone where it first ran.
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: { app: atlas }
      containers:
        - name: atlas
          image: atlas-kv
          imagePullPolicy: IfNotPresent
          command:
            - sh
            - -ec
            - |
              case "$ATLAS_RAFT_NODE_ID" in
                atlas-[012]) others=--raft-peers=atlas-0:atlas-0.atlas:7000,atlas-1:atlas-1.atlas:7000,atlas-2:atlas-2.atlas:7000 ;;
                *) others=--raft-join=atlas-0.atlas:8080,atlas-1.atlas:8080,atlas-2.atlas:8080 ;;
              esac
              exec /app/helios-atlasd --raft-addr="$ATLAS_RAFT_NODE_ID.atlas:7000" "$others" "$@"
            # The name of the script. What `args` adds comes after it, and goes to the server.
            - atlas
          env:
            - name: ATLAS_RAFT_NODE_ID
              valueFrom:
                fieldRef: { fieldPath: metadata.name }
            - { name: ATLAS_RAFT_LISTEN, value: ":7000" }
            - { name: ATLAS_RAFT_SECRET_FILE, value: /secret/raft }
            - { name: ATLAS_REQUIREPASS_FILE, value: /login/password }
            - { name: ATLAS_LISTEN, value: ":6379" }
            - { name: ATLAS_HTTP, value: ":8080" }
            - { name: ATLAS_DATA_DIR, value: /data }
          ports:
            - { name: redis, containerPort: 6379 }
            - { name: raft, containerPort: 7000 }
            - { name: http, containerPort: 8080 }
          startupProbe:
            # A node that has much to read answers late.
            httpGet: { path: /healthz, port: http }
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop:
              # Until then the service sends no new clients here.
              exec: { command: [sleep, "5"] }
          resources:
            requests: { cpu: 500m, memory: 1Gi }
            limits: { memory: 2Gi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
            - { name: login, mountPath: /login, readOnly: true }
      volumes:
        - name: secret
          secret:
            secretName: atlas-raft
            defaultMode: 0440
        - name: login
          secret:
            secretName: atlas-password
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
