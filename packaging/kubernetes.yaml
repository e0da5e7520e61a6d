# Three agents in Kubernetes. docs/kubernetes.md explains this file, and creates the Secret that it needs.
apiVersion: v1
kind: Service
metadata:
  name: serf
spec:
  # The name "serf" resolves to the addresses of the pods.
  clusterIP: None
  # A pod is ready after its join, and needs these addresses for it.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: serf
  ports:
    - { name: gossip-tcp, port: 7946, protocol: TCP }
    - { name: gossip-udp, port: 7946, protocol: UDP }
    - { name: http, port: 7380, protocol: TCP }
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: serf
data:
  serf.json: |
    {
      "retry_join": ["serf"],
      "retry_interval": "5s",
      "encrypt_key_file": "/etc/serf-secret/encrypt_key",
      "rpc_auth_file": "/etc/serf-secret/rpc_auth",
      "http_addr": "0.0.0.0:7380",
      "snapshot_path": "/var/lib/serf/snapshot",
      "history_path": "/var/lib/serf/history",
      "leave_on_terminate": true,
      "tags": { "role": "pod" }
    }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: serf
spec:
  serviceName: serf
  replicas: 3
  # No agent has to wait for another one.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: serf
  template:
    metadata:
      labels:
        app.kubernetes.io/name: serf
    spec:
      automountServiceAccountToken: false
      # The agent leaves the cluster, and waits for its running handlers.
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: serf
          # Build it from packaging/Dockerfile, and put its name here.
          image: registry.example.com/serf
          args:
            - agent
            - -config-file=/etc/serf/serf.json
            - -node=$(POD_NAME)
            # The agent itself would choose only a private address. The brackets fit both IPv4 and IPv6.
            - -advertise=[$(POD_IP)]:7946
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            # For commands such as "kubectl exec serf-0 -- serf members".
            - name: SERF_RPC_AUTH
              valueFrom: { secretKeyRef: { name: serf, key: rpc_auth } }
          ports:
            - { name: gossip-tcp, containerPort: 7946, protocol: TCP }
            - { name: gossip-udp, containerPort: 7946, protocol: UDP }
            - { name: http, containerPort: 7380, protocol: TCP }
          livenessProbe:
            httpGet: { path: /healthz, port: http }
            initialDelaySeconds: 5
            timeoutSeconds: 5
          readinessProbe:
            httpGet: { path: /readyz, port: http }
            periodSeconds: 2
          # There is no limit for the processor: a throttled agent answers late, and the others suspect it.
          resources:
            requests: { cpu: 50m, memory: 96Mi }
            limits: { memory: 256Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/serf, readOnly: true }
            - { name: secret, mountPath: /etc/serf-secret, readOnly: true }
            - { name: state, mountPath: /var/lib/serf }
      volumes:
        - name: config
          configMap: { name: serf }
        - name: secret
          secret: { secretName: serf, defaultMode: 0440 }
        - name: state
          emptyDir: {}
