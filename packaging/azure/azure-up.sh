#!/bin/sh
# azure-up.sh [GROUP [REGION [SIZE [HOSTS]]]] creates a network and machines, and prints the public address of
# the head. Variables: MY_ADDRESS, IMAGE.
set -eu
: "${MY_ADDRESS:?set it to the public IPv4 address of your own machine}"
group=${1:-halorun} region=${2:-westeurope} size=${3:-Standard_D4as_v5} hosts=${4:-4}
image=${IMAGE:-Debian:debian-12:12-gen2:latest}
[ -f ~/.ssh/halorun-head ] || ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/halorun-head

az group create --name "$group" --location "$region" --output none
az ppg create --resource-group "$group" --name near --output none
az network vnet create --resource-group "$group" --name net --address-prefixes 10.77.0.0/16 \
	--subnet-name hosts --subnet-prefixes 10.77.0.0/24 --output none

# Within the network, Azure's rule AllowVnetInBound lets ranks reach each other.
az network nsg create --resource-group "$group" --name halorun --output none
az network nsg rule create --resource-group "$group" --nsg-name halorun --name ssh --priority 1000 --access Allow \
	--protocol Tcp --destination-port-ranges 22 --source-address-prefixes "$MY_ADDRESS" --output none
az network vnet subnet update --resource-group "$group" --vnet-name net --name hosts --network-security-group halorun --output none

i=0
while [ "$i" -lt "$hosts" ]; do
	address=''; [ "$i" -eq 0 ] && address=head-address
	az vm create --resource-group "$group" --name "vm$i" --image "$image" --size "$size" --ppg near \
		--vnet-name net --subnet hosts --nsg '' --public-ip-address "$address" --accelerated-networking true \
		--admin-username azureuser --ssh-key-values ~/.ssh/id_ed25519.pub ~/.ssh/halorun-head.pub \
		--storage-sku Premium_LRS --os-disk-size-gb 128 --output none
	i=$((i + 1))
done
az vm show --resource-group "$group" --name vm0 --show-details --query publicIps --output tsv
