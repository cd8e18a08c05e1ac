# Three core pods and a Deployment that run app.mjs. docs/how-to/run-on-kubernetes.md has the steps.
#
# Core pods must find each other before they are ready.
apiVersion: v1
kind: Service
metadata: { name: core }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app: core }
  ports: [{ name: cluster, port: 7100 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: core }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: core } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: core }
spec:
  serviceName: core
  replicas: 3
  # The first pod can't become ready alone.
  podManagementPolicy: Parallel
  selector: { matchLabels: { app: core } }
  template:
    metadata: { labels: { app: core } }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      affinity:
        podAntiAffinity:
          # One core pod per machine, so three machines are needed.
          requiredDuringSchedulingIgnoredDuringExecution:
            - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: core } } }
      # Remove this if your machines have no zone label, or the pods stay Pending.
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: { matchLabels: { app: core } }
      containers:
        - name: core
          image: your-image
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          command: [node, --max-old-space-size=2048, /app/app.mjs, core]
          env:
            # Empty before Kubernetes 1.35.
            - { name: ZONE, valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } } }
          # Leaves space for full maps and queues. Add what your code needs, and raise the request to what you see in
          # use: a machine that is short of memory first evicts the pods that exceed their requests.
          resources: { requests: { memory: 1Gi }, limits: { memory: 3Gi } }
          ports: [{ name: cluster, containerPort: 7100 }, { name: http, containerPort: 8080 }]
          # Allows ten minutes to load the stored state. Raise failureThreshold if yours takes longer.
          startupProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, failureThreshold: 300 }
          # Fails if the event loop is blocked for a minute, or if the node has failed and a `fatal` listener kept the
          # process running.
          livenessProbe: { httpGet: { path: /healthz, port: http }, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 5, timeoutSeconds: 5 }
          volumeMounts: [{ name: data, mountPath: /data }, { name: secret, mountPath: /secret, readOnly: true }]
      volumes: [{ name: secret, secret: { secretName: app-cluster, defaultMode: 0440 } }]
  volumeClaimTemplates:
    - metadata: { name: data }
      # Never share a volume between pods; ReadWriteOncePod enforces that. Use a StorageClass with
      # volumeBindingMode: WaitForFirstConsumer, so that each volume is created in its pod's zone.
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: v1
kind: Service
metadata: { name: app }
spec:
  selector: { app: app }
  ports: [{ name: http, port: 80, targetPort: http }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: app }
spec:
  replicas: 3
  selector: { matchLabels: { app: app } }
  template:
    metadata: { labels: { app: app } }
    spec:
      securityContext: { runAsNonRoot: true, runAsUser: 1000, fsGroup: 1000, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: app
          image: your-image
          securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          command: [node, --max-old-space-size=2048, /app/app.mjs]
          env:
            - { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }
          resources: { requests: { memory: 1Gi }, limits: { memory: 3Gi } }
          ports: [{ name: cluster, containerPort: 7100 }, { name: http, containerPort: 8080 }]
          startupProbe: { httpGet: { path: /healthz, port: http }, periodSeconds: 2, failureThreshold: 300 }
          livenessProbe: { httpGet: { path: /healthz, port: http }, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /readyz, port: http }, periodSeconds: 5, timeoutSeconds: 5 }
          # Delays SIGTERM until traffic has stopped (Kubernetes 1.30+).
          lifecycle: { preStop: { sleep: { seconds: 5 } } }
          volumeMounts: [{ name: secret, mountPath: /secret, readOnly: true }]
      volumes: [{ name: secret, secret: { secretName: app-cluster, defaultMode: 0440 } }]
