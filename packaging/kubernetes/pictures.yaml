# A volume for job.yaml, and a pod through which you copy files. Deleting the claim deletes them.
# If the default storage class lacks ReadWriteMany, add a storageClassName. On a single node,
# ReadWriteOnce suffices.
#
#   kubectl apply -f packaging/kubernetes/pictures.yaml
#   kubectl wait --for=condition=Ready --timeout=5m pod/pictures
#   kubectl cp in.tif pictures:/data/in.tif
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: pictures
spec:
  accessModes: [ReadWriteMany]
  resources: {requests: {storage: 100Gi}}
---
apiVersion: v1
kind: Pod
metadata:
  name: pictures
spec:
  terminationGracePeriodSeconds: 1 # as process 1, sleep ignores SIGTERM
  automountServiceAccountToken: false
  securityContext:
    runAsNonRoot: true
    runAsUser: 65532
    runAsGroup: 65532
    fsGroup: 65532
    fsGroupChangePolicy: OnRootMismatch
    seccompProfile: {type: RuntimeDefault}
  containers:
    - name: pictures
      image: docker.io/library/busybox:1 # 'kubectl cp' needs tar
      command: [sleep, inf]
      securityContext:
        readOnlyRootFilesystem: true
        allowPrivilegeEscalation: false
        capabilities: {drop: [ALL]}
      volumeMounts: [{name: pictures, mountPath: /data}]
  volumes: [{name: pictures, persistentVolumeClaim: {claimName: pictures}}]
