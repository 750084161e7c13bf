# 'halorun serve' at http://halorun-serve:8080. It needs the image (see job.yaml) and a file of tokens:
#
#   echo "me $(openssl rand -hex 32)" > tokens
#   kubectl create secret generic halorun-serve --from-file=tokens
#   kubectl apply -f packaging/kubernetes/serve.yaml
#   kubectl port-forward service/halorun-serve 8080
#
# Deleting the claim deletes all uploads and results.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: halorun-serve
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 20Gi}}
---
apiVersion: v1
kind: Service
metadata:
  name: halorun-serve
spec:
  selector: {app: halorun-serve}
  ports: [{name: http, port: 8080}]
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: halorun-serve
spec:
  # Only one server uses a data folder at a time. For more speed, raise --np and the resources.
  replicas: 1
  strategy: {type: Recreate}
  selector: {matchLabels: {app: halorun-serve}}
  template:
    metadata:
      labels: {app: halorun-serve}
    spec:
      terminationGracePeriodSeconds: 600 # to finish the pictures that ranks have begun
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
            - serve
            - --listen=0.0.0.0:8080
            - --token-file=/etc/halorun/tokens
            - --data-dir=/data/serve
            - --standby # the successor of a deleted pod starts before that pod has ended
            - --np=2
            # Add the name of your Ingress.
            - --public-name=halorun-serve
            - --public-name=halorun-serve.$(NAMESPACE)
            - --public-name=halorun-serve.$(NAMESPACE).svc
            - --public-name=halorun-serve.$(NAMESPACE).svc.cluster.local
          env: [{name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}]
          ports: [{name: http, containerPort: 8080}]
          startupProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 2, periodSeconds: 2, failureThreshold: 330}
          # Not /readyz: on a full disk, clients must still reach the server to delete results.
          readinessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5, periodSeconds: 5}
          livenessProbe: {httpGet: {path: /healthz, port: http}, timeoutSeconds: 5, periodSeconds: 10, failureThreshold: 6}
          resources:
            requests: {cpu: 1, memory: 2Gi}
            limits: {memory: 2Gi}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tokens, mountPath: /etc/halorun, readOnly: true}
            - {name: scratch, mountPath: /tmp}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: halorun-serve}}
        - {name: tokens, secret: {secretName: halorun-serve, defaultMode: 0440}}
        - {name: scratch, emptyDir: {}}
