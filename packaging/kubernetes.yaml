# A secured cluster of three with a key-value store:
#   tern certs secret cluster.pem
#   kubectl create secret generic tern --from-file cluster.pem
#   kubectl apply --filename packaging/kubernetes.yaml
#   kubectl exec tern-0 -- tern cluster-tool /var/lib/tern bootstrap    # only once
#
# Build the image from packaging/Dockerfile, push it to your registry, and put its name below.
# This manifest has not been run on real Kubernetes. See docs/operations.md.
apiVersion: v1
kind: Service
metadata:
  name: tern
spec:
  clusterIP: None
  # The members must find each other before any of them can become ready.
  publishNotReadyAddresses: true
  selector: {app: tern}
  ports:
    - {name: ingress, protocol: UDP, port: 9000}
---
# HTTP callers use this name, which leads only to members that are ready.
apiVersion: v1
kind: Service
metadata:
  name: tern-http
spec:
  selector: {app: tern}
  ports:
    - {name: http, port: 8080}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tern
spec:
  maxUnavailable: 1
  # By default, two pods that are not ready would block each other's eviction, and every drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: tern}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tern
spec:
  serviceName: tern
  replicas: 3 # It must match --members. Scaling does not change the membership.
  # A rolling update would ignore the budget above, and stop a member while another is down.
  # Evict the pods instead, as docs/operations.md shows.
  updateStrategy: {type: OnDelete}
  podManagementPolicy: Parallel # A new cluster waits for all its members.
  selector:
    matchLabels: {app: tern}
  template:
    metadata:
      labels: {app: tern}
    spec:
      terminationGracePeriodSeconds: 60
      enableServiceLinks: false # Tern reads environment variables that begin with TERN_ as settings.
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: tern}
      containers:
        - name: member
          image: tern
          # Each member finds its own entry by its pod's name.
          command:
            - tern
            - node
            - --data=/var/lib/tern
            - --members=tern-0.tern.$(NAMESPACE).svc:9000,tern-1.tern.$(NAMESPACE).svc:9000,tern-2.tern.$(NAMESPACE).svc:9000
            - --service=kv
            - --certs=/mnt/cluster.pem
            # Callers use HTTPS, with a file from `tern certs grant`.
            - --http=0.0.0.0:8080
            - -Dtern.http.host.names=tern-http,tern-http.$(NAMESPACE),tern-http.$(NAMESPACE).svc,tern-http.$(NAMESPACE).svc.cluster.local
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
          ports:
            - {name: ingress, protocol: UDP, containerPort: 9000}
            - {name: http, containerPort: 8080}
          resources:
            requests: {cpu: "1", memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tern}
            - {name: shared-memory, mountPath: /dev/shm}
            - {name: secret, mountPath: /mnt, readOnly: true}
          # A member without a quorum is alive, because a restart would not help it.
          startupProbe:
            exec:
              command: [tern, health, --alive, /var/lib/tern]
            periodSeconds: 5
            timeoutSeconds: 7
            failureThreshold: 60
          livenessProbe:
            exec:
              command: [tern, health, --alive, /var/lib/tern]
            periodSeconds: 10
            timeoutSeconds: 7
            failureThreshold: 6
          readinessProbe:
            exec:
              command: [tern, health, /var/lib/tern]
            periodSeconds: 5
            timeoutSeconds: 7
            failureThreshold: 1
      volumes:
        - name: shared-memory # 512 MiB, and 96 MiB for each client
          emptyDir: {medium: Memory, sizeLimit: 1Gi}
        - name: secret
          secret: {secretName: tern, defaultMode: 256} # 0400
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
