# PID 1 of a host. $1: its number, $2: the cluster's folder, all others: folders that stay visible.
i=$1 dir=$2
shift 2
set -e
hostname "h$i"
mount -n --make-rprivate /
mount -n -t proc proc /proc
mount -n --bind "$dir/hosts" /etc/hosts
mount -n --bind "$dir/h$i/hostname" /etc/hostname
mount -n --bind "$dir/h$i/resolv.conf" /etc/resolv.conf
mount -n -t tmpfs -o mode=755 run /mnt
mount -n --move /mnt /run
mkdir -p /run/sshd
cat /proc/sys/kernel/random/uuid >/run/boot_id
mount -n --bind /run/boot_id /proc/sys/kernel/random/boot_id
mount -n -t tmpfs -o size=256m,mode=1777 shm /dev/shm
# Assemble the new /tmp first: once mounted, it hides the folders that must stay visible.
mount -n -t tmpfs -o size=2g,mode=1777 tmp /mnt
for keep in "$dir" "$@"; do
	case $keep in
	/tmp/*)
		mkdir -p "/mnt/${keep#/tmp/}"
		mount -n --bind "$keep" "/mnt/${keep#/tmp/}"
		;;
	esac
done
mount -n --move /mnt /tmp
mount -n -t tmpfs -o size=2g,mode=700 home /root
mkdir -m 700 /root/.ssh
cp "$dir/ssh_config" /root/.ssh/config
chmod 600 /root/.ssh/config
# Tests kill sshd to change its configuration, and this loop restarts it. wait also reaps orphans.
trap : USR1
echo ready >"$dir/h$i/ready"
while :; do
	if [ -e /run/sshd/stopped ]; then
		sleep infinity &
	else
		/usr/sbin/sshd -D -f "$dir/h$i/sshd_config" -E "$dir/h$i/sshd.log" &
	fi
	sshd=$!
	echo $sshd >"$dir/h$i/sshd.pid"
	while kill -0 $sshd 2>/dev/null; do wait -n || true; done
done
