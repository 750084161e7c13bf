# Makes host hN a node whose pods have the addresses 10.80.N.x. It runs in the cluster's folder.
set -eu
number=${HOSTNAME#h} own=$PWD/$HOSTNAME
start() { setsid -f "$@" >"$own/$1.log" 2>&1 </dev/null; }

# A kubelet would change control groups and kernel settings of the whole machine. It gets them
# read-only or as copies, so pods have no limits on processors and memory.
for folder in /var/lib /var/log; do mount -t tmpfs tmpfs $folder; done
findmnt -Rlno TARGET /sys/fs/cgroup | xargs -n 1 mount -o remount,bind,ro
for folder in /proc/sys/{vm,kernel}; do mount -o bind,ro $folder $folder; done
for setting in /proc/sys/{vm/{overcommit_memory,panic_on_oom},kernel/{panic,panic_on_oops,keys/root_max{keys,bytes}}}; do
	cat $setting >/run/${setting##*/}
	mount --bind /run/${setting##*/} $setting
done

mkdir "$own/cni"
cat >"$own/cni/pods.conf" <<END
{"cniVersion": "0.4.0", "name": "pods", "type": "ptp",
 "ipam": {"type": "host-local", "subnet": "10.80.$number.0/24", "routes": [{"dst": "0.0.0.0/0"}]}}
END
printf '#!/bin/sh\nexec runc --rootless=true "$@"\n' >"$own/runc"
chmod +x "$own/runc"
cat >"$own/containerd.toml" <<END
version = 2
disabled_plugins = ["io.containerd.snapshotter.v1.aufs", "io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "docker.io/library/busybox:1"
disable_cgroup = true
disable_apparmor = true
restrict_oom_score_adj = true
cni = {bin_dir = "/usr/lib/cni", conf_dir = "$own/cni"}
containerd.runtimes.runc = {runtime_type = "io.containerd.runc.v2", options = {BinaryName = "$own/runc"}}
END
cat >"$own/kubelet.yaml" <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: {anonymous: {enabled: true}, webhook: {enabled: false}}
authorization: {mode: AlwaysAllow}
clusterDomain: cluster.local
clusterDNS: [10.77.0.1]
cgroupsPerQOS: false
enforceNodeAllocatable: []
oomScoreAdj: $(cat /proc/self/oom_score_adj)
failSwapOn: false
makeIPTablesUtilChains: false
localStorageCapacityIsolation: false
volumePluginDir: /tmp/plugins
END

start containerd --config "$own/containerd.toml"
until ctr version; do sleep 1; done
for image in busybox halorun; do ctr --namespace k8s.io images import $image.tar; done
start kubelet --config "$own/kubelet.yaml" --kubeconfig "$KUBECONFIG" --node-ip "10.77.0.$number"
