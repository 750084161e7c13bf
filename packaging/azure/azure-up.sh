#!/bin/sh
# azure-up.sh [GROUP [REGION [SIZE [HOSTS]]]] creates a network and machines, and prints the public address of
# the head. A later call adds what is missing. Variables: MY_ADDRESS, IMAGE, PRIORITY (Regular or Spot), DISK_GB,
# STORAGE (the name of a new storage account), OUTBOUND (yes gives all machines a way to the internet, through a
# NAT gateway that Azure bills).
set -eu
: "${MY_ADDRESS:?set it to the public IPv4 address of your own machine}"
group=${1:-halorun} region=${2:-} size=${3:-Standard_D4as_v5} hosts=${4:-4}
image=${IMAGE:-Debian:debian-12:12-gen2:latest}
[ -f ~/.ssh/halorun-head ] || ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/halorun-head
case ${OUTBOUND:=no} in yes | no) ;; *) echo "OUTBOUND=$OUTBOUND: use yes or no" >&2; exit 2 ;; esac
# Azure also takes ranges, * and the names of service tags.
byte='(25[0-5]|2[0-4][0-9]|1?[0-9]?[0-9])'
if ! echo "$MY_ADDRESS" | grep -Eqx "($byte\.){3}$byte(/[0-9]+)?|\*|[A-Z][A-Za-z0-9.]+" ||
	echo "$MY_ADDRESS" | grep -Eq '^(10|127|169\.254|172\.(1[6-9]|2[0-9]|3[01])|192\.168)\.'; then
	echo "MY_ADDRESS=$MY_ADDRESS: use the public IPv4 address with which your machine reaches the internet" >&2
	exit 2
fi
case $hosts in *[!0-9]* | 0*) echo "HOSTS $hosts: use a number from 1 on" >&2; exit 2 ;; esac
# An existing group keeps its region.
located=$(az group show --name "$group" --query location --output tsv 2>/dev/null) || located=''
region=${region:-${located:-swedencentral}}

machines() { az vm list --resource-group "$group" --query '[].name' --output tsv 2>/dev/null; }
usage() { az vm list-usage --location "$region" --query "$1.[limit,currentValue,name.value]" --output tsv; }

# Standard_D4as_v5 has 4 vCPUs.
cpus=$(echo "$size" | sed -n 's/^[A-Za-z]*_[A-Za-z]*\([0-9][0-9]*\).*/\1/p')
case $size in *_D[0-9]*_v2 | *_DS[0-9]*_v2) cpus='' ;; esac # these are only numbered
new=$(machines | awk -v n="$hosts" '/^vm[0-9]+$/ && substr($0, 3) + 0 < n { old++ } END { print n - old }')
checked=yes
if [ "${PRIORITY:-}" = Spot ]; then # one quota for all families
	quotas=$(usage "[?name.value=='lowPriorityCores']") || true
else
	# The name of a size does not tell its family: Standard_D4as_v6 counts towards standardDav6Family.
	family=$(az vm list-skus --location "$region" --size "$size" --query "[?name=='$size'].family" --output tsv) || true
	quotas=$(usage "[?name.value=='cores']" && usage '[]' | grep -iwF "${family:-$size}") || checked=''
fi
[ -n "$checked" ] && [ -n "$quotas" ] && [ -n "$cpus" ] || echo "cannot check the quota for $size in $region; going on" >&2
short=$(echo "$quotas" | awk -F '\t' -v need=$((new * ${cpus:-0})) '$1 ~ /^[0-9]+$/ && $1 - $2 < need { print $3 " has only " $1 - $2 " of " $1; exit }')
if [ -n "$short" ]; then
	echo "$new × $size need $((new * cpus)) vCPUs, but the quota $short free in $region; nothing was created." \
		"Choose fewer or smaller machines, or raise the quota. A free trial fits PRIORITY=Regular with Standard_D2as_v5 2" >&2
	exit 1
fi

# After a failure or a signal, say what costs money now.
finish() {
	status=$?
	[ $status != 0 ] || return 0
	billed=$(machines | xargs)
	echo "Azure now bills these machines: ${billed:-${created:-none}}; also the disks, addresses and gateways of the group." >&2
	echo "Delete the group, with any stored images: az group delete --name $group --yes" >&2
	exit $status
}

# ensure KIND NAME [FLAG...] creates a resource unless it exists. 'az KIND create' would replace it, with all its settings.
# shellcheck disable=SC2086 # KIND has several words
ensure() {
	kind=$1 name=$2
	shift 2
	names=$(az $kind list --resource-group "$group" --query '[].name' --output tsv)
	echo "$names" | grep -qxF "$name" || az $kind create --resource-group "$group" --name "$name" "$@" --output none
}
subnet() { az network vnet subnet "$@" --resource-group "$group" --vnet-name net --name hosts; }

[ "$located" = "$region" ] || az group create --name "$group" --location "$region" --output none
created=''
trap finish EXIT
trap 'exit 130' HUP INT TERM
if [ -n "${STORAGE:-}" ]; then
	az provider register --namespace Microsoft.Storage --wait # a new subscription lacks it
	ensure 'storage account' "$STORAGE" --location "$region" --sku Standard_LRS --min-tls-version TLS1_2
	for container in pictures jobs; do
		az storage container-rm create --resource-group "$group" --storage-account "$STORAGE" --name "$container" --output none
	done
fi
ensure ppg near
ensure 'network vnet' net --address-prefixes 10.77.0.0/16 --subnet-name hosts --subnet-prefixes 10.77.0.0/24

# Within the network, Azure's rule AllowVnetInBound lets ranks reach each other.
ensure 'network nsg' halorun
az network nsg rule create --resource-group "$group" --nsg-name halorun --name ssh --priority 1000 --access Allow \
	--protocol Tcp --destination-port-ranges 22 --source-address-prefixes "$MY_ADDRESS" --output none
subnet update --network-security-group halorun --output none
# The service endpoint lets machines without a way to the internet reach Blob storage.
if [ -n "${STORAGE:-}" ]; then
	endpoints=$(subnet show --query 'serviceEndpoints[].service' --output tsv)
	# shellcheck disable=SC2086 # one argument for each endpoint
	echo "$endpoints" | grep -qF Microsoft.Storage || subnet update --service-endpoints $endpoints Microsoft.Storage --output none
fi
if [ "$OUTBOUND" = yes ]; then
	ensure 'network public-ip' outbound --sku Standard
	ensure 'network nat gateway' outbound --public-ip-addresses outbound
	subnet update --nat-gateway outbound --output none
fi

set -- --priority "${PRIORITY:-Regular}"
[ "$2" != Spot ] || set -- "$@" --eviction-policy Delete --os-disk-delete-option Delete --nic-delete-option Delete

create() {
	az vm create --resource-group "$group" --name "vm$i" --image "$image" --size "$size" --ppg near \
		--vnet-name net --subnet hosts --nsg '' --public-ip-address "$address" --accelerated-networking true \
		--admin-username azureuser --ssh-key-values ~/.ssh/id_ed25519.pub ~/.ssh/halorun-head.pub \
		--storage-sku Premium_LRS --os-disk-size-gb "${DISK_GB:-128}" "$@" --output none 2>&1
}

# Creating a machine again would replace its network interface, and so take a standby's public address away.
existing=''
[ -z "$located" ] || existing=$(az vm list --resource-group "$group" --query "[?provisioningState!='Failed'].name" --output tsv)
for i in $(seq 0 $((hosts - 1))); do
	! echo "$existing" | grep -qx "vm$i" || continue
	address=''; [ "$i" -eq 0 ] && address=head-address
	said=$(create "$@") || {
		status=$?
		case $said in *'already consumed'*) # some versions of az crash while they print Azure's reason
			said=$({ echo "$said"; create "$@" --validate --debug; } | grep -m 1 -E 'Exception Details|"error": *\{' || echo "$said") ;;
		esac
		printf 'vm%d was not created: %s\n' "$i" "$said" >&2
		[ "$2$i" != Spot0 ] || echo "If your subscription has no Spot VMs, as a free trial, use PRIORITY=Regular." >&2
		exit $status
	}
	created=${created:+$created }vm$i
done
az vm show --resource-group "$group" --name vm0 --show-details --query publicIps --output tsv
