apiVersion: apps/v1
kind: Deployment
metadata:
  name: protogate
  labels: { app.kubernetes.io/name: protogate }
spec:
  replicas: 2
  selector:
    matchLabels: { app.kubernetes.io/name: protogate }
  strategy:
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  template:
    metadata:
      # Do not add labels that begin with cluster.proto.actor/. The gateway writes them itself.
      labels: { app.kubernetes.io/name: protogate }
    spec:
      serviceAccountName: protogate
      # The pause of preStop, limits.drainTimeout, 5 s to leave the clusters, and a reserve
      terminationGracePeriodSeconds: 30
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: protogate
          image: protogate
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: HOST_IP # Only for a Consul agent on the node
              valueFrom: { fieldRef: { fieldPath: status.hostIP } }
          envFrom:
            # Secrets for ${…} in gateway.yaml, for example CONSUL_TOKEN
            - secretRef: { name: protogate, optional: true }
          ports:
            - { name: http, containerPort: 8080 }
            - { name: csharp, containerPort: 8090 }
            - { name: go, containerPort: 8091 }
          # The pod becomes ready, and a rolling update continues, when the gateway has joined all its clusters and NATS.
          # Not /readyz?all: it also fails while the application is down, and Kubernetes would restart the gateway.
          startupProbe:
            httpGet: { path: "/readyz?started", port: http }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 600
          livenessProbe:
            httpGet: { path: /livez, port: http }
            timeoutSeconds: 5
          # Not /readyz: the members evict a gateway whose pod is not ready. The probe must also tolerate the drain, which closes the port.
          readinessProbe:
            httpGet: { path: /livez, port: http }
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 4
          lifecycle:
            preStop:
              # Until the service no longer sends requests to this pod
              exec: { command: [sleep, "5"] }
          resources:
            # No CPU limit: the gateway would stall when it reaches it, and the members would evict it.
            requests: { cpu: 500m, memory: 512Mi }
            limits: { memory: 512Mi }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: config, mountPath: /etc/protogate, readOnly: true }
      volumes:
        - name: config
          configMap: { name: protogate }
