#!/bin/sh
# azure-up.sh [GROUP [REGION [SIZE [HOSTS]]]] creates a network and machines, and prints the public address of
# the head. Variables: MY_ADDRESS, IMAGE, PRIORITY (Regular or Spot), STORAGE (the name of a new storage account),
# OUTBOUND (yes gives all machines a way to the internet, through a NAT gateway that Azure bills).
set -eu
: "${MY_ADDRESS:?set it to the public IPv4 address of your own machine}"
group=${1:-halorun} region=${2:-} size=${3:-Standard_D4as_v5} hosts=${4:-4}
image=${IMAGE:-Debian:debian-12:12-gen2:latest}
[ -f ~/.ssh/halorun-head ] || ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/halorun-head
case ${OUTBOUND:=no} in yes | no) ;; *) echo "OUTBOUND=$OUTBOUND: use yes or no" >&2; exit 2 ;; esac
# An existing group keeps its region.
[ -n "$region" ] || region=$(az group show --name "$group" --query location --output tsv 2>/dev/null) || region=swedencentral

az group create --name "$group" --location "$region" --output none
if [ -n "${STORAGE:-}" ]; then
	az provider register --namespace Microsoft.Storage --wait # a new subscription lacks it
	az storage account create --resource-group "$group" --name "$STORAGE" --location "$region" --sku Standard_LRS \
		--min-tls-version TLS1_2 --output none
	for container in pictures jobs; do
		az storage container-rm create --resource-group "$group" --storage-account "$STORAGE" --name "$container" --output none
	done
fi
az ppg create --resource-group "$group" --name near --output none
az network vnet create --resource-group "$group" --name net --address-prefixes 10.77.0.0/16 \
	--subnet-name hosts --subnet-prefixes 10.77.0.0/24 --output none

# Within the network, Azure's rule AllowVnetInBound lets ranks reach each other.
az network nsg create --resource-group "$group" --name halorun --output none
az network nsg rule create --resource-group "$group" --nsg-name halorun --name ssh --priority 1000 --access Allow \
	--protocol Tcp --destination-port-ranges 22 --source-address-prefixes "$MY_ADDRESS" --output none
# The service endpoint lets machines without a way to the internet reach Blob storage.
az network vnet subnet update --resource-group "$group" --vnet-name net --name hosts --network-security-group halorun \
	${STORAGE:+--service-endpoints Microsoft.Storage} --output none
if [ "$OUTBOUND" = yes ]; then
	az network public-ip create --resource-group "$group" --name outbound --sku Standard --output none
	az network nat gateway create --resource-group "$group" --name outbound --public-ip-addresses outbound --output none
	az network vnet subnet update --resource-group "$group" --vnet-name net --name hosts --nat-gateway outbound --output none
fi

set -- --priority "${PRIORITY:-Regular}"
[ "$2" != Spot ] || set -- "$@" --eviction-policy Delete --os-disk-delete-option Delete --nic-delete-option Delete

i=0
while [ "$i" -lt "$hosts" ]; do
	address=''; [ "$i" -eq 0 ] && address=head-address
	az vm create --resource-group "$group" --name "vm$i" --image "$image" --size "$size" --ppg near \
		--vnet-name net --subnet hosts --nsg '' --public-ip-address "$address" --accelerated-networking true \
		--admin-username azureuser --ssh-key-values ~/.ssh/id_ed25519.pub ~/.ssh/halorun-head.pub \
		--storage-sku Premium_LRS --os-disk-size-gb 128 "$@" --output none || {
		status=$?
		[ "$2" != Spot ] || echo "vm$i was not created; free trials and students' subscriptions have no Spot VMs, so try PRIORITY=Regular" >&2
		exit $status
	}
	i=$((i + 1))
done
az vm show --resource-group "$group" --name vm0 --show-details --query publicIps --output tsv
