# Starts the control plane and its DNS on h1, in the cluster's folder.
set -eu
start() { setsid -f "$@" >"h1/$1.log" 2>&1 </dev/null; }
address=10.77.0.1 token=$(openssl rand -hex 16)
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=test -addext "subjectAltName=IP:$address" -keyout key -out cert
echo "$token,admin,admin,system:masters" >admins
cat >"$KUBECONFIG" <<END
apiVersion: v1
kind: Config
clusters: [{name: test, cluster: {server: "https://$address:6443", certificate-authority: "$PWD/cert"}}]
users: [{name: admin, user: {token: "$token"}}]
contexts: [{name: test, context: {cluster: test, user: admin}}]
current-context: test
END
printf '. {\n kubernetes cluster.local {\n  kubeconfig %s test\n }\n}\n' "$KUBECONFIG" >Corefile

start etcd --data-dir /tmp/etcd
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address $address --advertise-address $address \
	--tls-cert-file cert --tls-private-key-file key --token-auth-file admins --service-cluster-ip-range 10.79.0.0/24 \
	--service-account-key-file key --service-account-signing-key-file key --service-account-issuer https://$address:6443
until kubectl get --raw /readyz; do sleep 2; done
start kube-controller-manager --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0 --flex-volume-plugin-dir /tmp/plugins
start kube-scheduler --kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0
start coredns

# Kubernetes itself then refuses pods that may run as root or gain privileges.
kubectl label namespace default pod-security.kubernetes.io/enforce=restricted
for mode in ReadWriteMany ReadWriteOnce; do
	install -d -o 65532 $mode
	kubectl create -f - <<END
apiVersion: v1
kind: PersistentVolume
metadata: {generateName: volume-}
spec: {accessModes: [$mode], capacity: {storage: 1Ti}, hostPath: {path: "$PWD/$mode"}}
END
done
