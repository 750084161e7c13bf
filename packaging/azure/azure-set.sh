#!/bin/sh
# azure-set.sh [GROUP [SIZE]] creates an empty scale set of VMs. Variables: SET, IMAGE, PRIORITY (Spot or Regular), DISK_GB.
# It is in no placement group, which would tie it to one data centre that may have no machines left.
set -eu
[ "${PRIORITY:=Spot}" = Spot ] && evicted=Delete || evicted=
az vmss create --resource-group "${1:-halorun}" --name "${SET:-pool}" --orchestration-mode Flexible --instance-count 0 \
	--image "${IMAGE:-Debian:debian-12:12-gen2:latest}" --vm-sku "${2:-Standard_D4as_v5}" --os-disk-size-gb "${DISK_GB:-128}" \
	--priority "$PRIORITY" ${evicted:+--eviction-policy "$evicted"} \
	--vnet-name net --subnet hosts --load-balancer '' --accelerated-networking true \
	--admin-username azureuser --ssh-key-values ~/.ssh/halorun-head.pub --output none
