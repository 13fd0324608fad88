# Handlers as Kubernetes jobs: KEDA starts one job for each waiting message, up to eight at a time. A job is never
# stopped to scale in, which suits work that takes minutes or hours. It needs the scaler of keda.yaml.
# docs/activator/kubernetes.md says more.
#
#   sed 's/${NAMESPACE}/shop/' packaging/keda-job.yaml | kubectl apply --namespace shop -f -
apiVersion: keda.sh/v1alpha1
kind: ScaledJob
metadata:
  name: reports
spec:
  # KEDA polls for jobs; it has no push for them.
  pollingInterval: 5
  maxReplicaCount: 8
  # Let running jobs finish when this file changes.
  rollout:
    strategy: gradual
  jobTargetRef:
    # A failed handler's message returns to the queue, and KEDA starts a new job for it.
    backoffLimit: 0
    template:
      spec:
        restartPolicy: Never
        automountServiceAccountToken: false
        securityContext:
          runAsNonRoot: true
          # Use the user id of your image.
          runAsUser: 10001
          seccompProfile:
            type: RuntimeDefault
        containers:
          # Your handler: it receives from dbo.ReportQueue and exits with 0 when a RECEIVE returns nothing.
          - name: handler
            image: reports-handler:1.0.0
            envFrom:
              - secretRef:
                  name: reports-handler
            securityContext:
              allowPrivilegeEscalation: false
              capabilities:
                drop: [ALL]
  triggers:
    - type: external
      metadata:
        scalerAddress: ssbroker-scaler.${NAMESPACE}.svc:9466
        queue: dbo.ReportQueue
        messagesPerReplica: "1"
