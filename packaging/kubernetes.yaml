# Two activators as a pair, with the image of Containerfile or one that is made from it and holds your handlers: one
# stands by and takes over within three seconds. docs/activator/kubernetes.md says more.
#
# First run sql/14-leases.sql in the database of the notification service; then:
#
#   kubectl create secret generic ssbroker-activator --namespace shop --from-literal=EA_PASSWORD=...
#   kubectl apply --namespace shop -f packaging/kubernetes.yaml
#
# Every key of the secret is a variable of the environment. What the configuration names as ${env:NAME} is for
# the activator alone; the others reach the handlers.
apiVersion: v1
kind: ConfigMap
metadata:
  name: ssbroker-activator
data:
  # A change is taken up within a minute, without a restart.
  activator.toml: |
    [metrics]
    listen = "0.0.0.0:9464"

    [pair]
    lease = "//orders/Notifications"

    [[notification]]
    name = "//orders/Notifications"
    connection = "server=tcp:db1,1433;database=Orders;user id=ea;password=${env:EA_PASSWORD};encrypt=true"

    [[app]]
    name = "orders"
    on = { database = "Orders", schema = "dbo", queue = "OrderQueue" }
    max = 4
    kind = "feed"
    command = "/usr/share/ssbroker/handlers/receipts.sh"
    args = ["//orders/Receipt"]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ssbroker-activator
  labels:
    app: ssbroker-activator
spec:
  # One is active. Never more than `max` handlers of an application run on both together.
  replicas: 2
  selector:
    matchLabels:
      app: ssbroker-activator
  template:
    metadata:
      labels:
        app: ssbroker-activator
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/port: "9464"
    spec:
      # On two machines, where there are two.
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app: ssbroker-activator
      # Above the longest stop_grace of an application.
      terminationGracePeriodSeconds: 90
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: activator
          image: ssbroker-activator:0.15.0
          envFrom:
            - secretRef:
                name: ssbroker-activator
          ports:
            - name: metrics
              containerPort: 9464
          livenessProbe:
            httpGet:
              path: /healthz
              port: metrics
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
          resources:
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            # The folder and not the file: only so is a changed configuration seen.
            - name: configuration
              mountPath: /etc/ssbroker
              readOnly: true
            - name: state
              mountPath: /var/lib/ssbroker
            - name: tmp
              mountPath: /tmp
      volumes:
        - name: configuration
          configMap:
            name: ssbroker-activator
        - name: state
          emptyDir: {}
        - name: tmp
          emptyDir: {}
---
# Node drains evict one activator at a time, so that the other one can take over.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: ssbroker-activator
spec:
  maxUnavailable: 1
  # An activator that is not ready, for example while SQL Server is down, must not block a drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app: ssbroker-activator
