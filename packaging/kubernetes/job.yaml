# One job on four pods, for Kubernetes 1.31 or later. It needs three things:
#
# 1. The image: run 'make image', and load the archive on the nodes. If you push it to a registry
#    instead, change 'image' below.
# 2. A claim 'pictures' with the file in.tif, which all pods can write. pictures.yaml makes one.
# 3. The key with which pods join:
#      openssl rand -hex 32 | kubectl create secret generic halorun --from-file=key=/dev/stdin
#
#   kubectl apply -f packaging/kubernetes/job.yaml
#   kubectl logs -f -l job-name=halorun,batch.kubernetes.io/job-completion-index=0
#   kubectl delete -f packaging/kubernetes/job.yaml      before the next job; the pictures stay
apiVersion: v1
kind: Service
metadata:
  name: halorun
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {job-name: halorun}
  ports: [{name: join, port: 7070}]
---
apiVersion: batch/v1
kind: Job
metadata:
  name: halorun
spec:
  completionMode: Indexed
  # These two numbers and --np must be equal.
  completions: 4
  parallelism: 4
  # Pod 0 writes OUTPUT. Once it has succeeded, a pod that is still being replaced does not matter.
  successPolicy:
    rules: [{succeededIndexes: "0"}]
  backoffLimitPerIndex: 3
  maxFailedIndexes: 0
  podFailurePolicy:
    rules:
      # Evicted and deleted pods are replaced any number of times.
      - {action: Ignore, onPodConditions: [{type: DisruptionTarget, status: "True"}]}
      - {action: Ignore, onExitCodes: {operator: In, values: [143]}}
      # Wrong usage, a bad INPUT and --timeout are final.
      - {action: FailJob, onExitCodes: {operator: In, values: [2, 3, 124]}}
  template:
    spec:
      subdomain: halorun # the Service
      restartPolicy: Never
      terminationGracePeriodSeconds: 120 # to hand over the work
      automountServiceAccountToken: false
      enableServiceLinks: false # variables named HALORUN_* are for flags
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: halorun
          image: localhost/halorun:latest
          imagePullPolicy: IfNotPresent
          args:
            - convert
            - --cluster=kubernetes
            - --rendezvous=halorun # the Service
            - --key-file=/etc/halorun/key
            - --np=4
            - --threads=1 # cores for each pod
            - --resume
            - --checkpoint=5
            - --checkpoint-dir=/data/.checkpoints
            - --no-history
            - --report=/data/report.json
            - /data/in.tif
            - /data/out.tif
            - blur
            - edges
          resources:
            requests: {cpu: 500m, memory: 1Gi}
            limits: {memory: 1Gi}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: pictures, mountPath: /data}
            - {name: key, mountPath: /etc/halorun, readOnly: true}
            - {name: scratch, mountPath: /tmp}
      volumes:
        - {name: pictures, persistentVolumeClaim: {claimName: pictures}}
        - {name: key, secret: {secretName: halorun, defaultMode: 0440}}
        - {name: scratch, emptyDir: {}}
