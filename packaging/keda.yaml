# Handlers in pods of their own, from zero: KEDA starts the deployment `orders` when its queue has messages. It needs KEDA 2
# in the cluster and no activator. docs/activator/kubernetes.md says more.
#
# KEDA connects to the scaler from its own namespace, so the scaler's address has to include yours. Fill it in
# when you apply the file:
#
#   kubectl create secret generic ssbroker-scaler --namespace shop \
#     --from-literal=SSBROKER_CONNECTION='server=tcp:db1,1433;database=Orders;user id=scaler;password=...;encrypt=true'
#   sed 's/${NAMESPACE}/shop/' packaging/keda.yaml | kubectl apply --namespace shop -f -
apiVersion: apps/v1
kind: Deployment
metadata:
  name: ssbroker-scaler
  labels:
    app: ssbroker-scaler
spec:
  replicas: 1
  selector:
    matchLabels:
      app: ssbroker-scaler
  template:
    metadata:
      labels:
        app: ssbroker-scaler
    spec:
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: scaler
          image: ssbroker-activator:0.15.0
          command: [/usr/bin/ssbroker]
          args: [scaler, --service, //orders/Scaling, --listen, "0.0.0.0:9466"]
          envFrom:
            - secretRef:
                name: ssbroker-scaler
          ports:
            - name: grpc
              containerPort: 9466
          readinessProbe:
            tcpSocket:
              port: grpc
          livenessProbe:
            tcpSocket:
              port: grpc
          resources:
            requests:
              cpu: 20m
              memory: 32Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
---
apiVersion: v1
kind: Service
metadata:
  name: ssbroker-scaler
spec:
  selector:
    app: ssbroker-scaler
  ports:
    - name: grpc
      port: 9466
      targetPort: grpc
---
# Your handler: it receives from dbo.OrderQueue until SIGTERM, with a connection of its own.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: orders
spec:
  # The number is KEDA's.
  selector:
    matchLabels:
      app: orders
  template:
    metadata:
      labels:
        app: orders
    spec:
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        # Use the user id of your image.
        runAsUser: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: handler
          image: orders-handler:1.0.0
          envFrom:
            - secretRef:
                name: orders-handler
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop: [ALL]
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata:
  name: orders
spec:
  scaleTargetRef:
    name: orders
  minReplicaCount: 0
  maxReplicaCount: 8
  # Seconds without a message until nothing runs.
  cooldownPeriod: 60
  triggers:
    - type: external-push
      metadata:
        scalerAddress: ssbroker-scaler.${NAMESPACE}.svc:9466
        queue: dbo.OrderQueue
        messagesPerReplica: "10"
