#!/bin/sh
# azure-head.sh GROUP USER@VM SLOTS makes a machine the head, and prints USER@ its public address. The machine gets
# that address, the right to use the group's storage account, the programs, the head's key and a hostfile.
# Variable: BIN, the folder of the programs.
set -eu
slots=${3:?usage: azure-head.sh GROUP USER@VM SLOTS} group=$1 user=${2%@*} vm=${2#*@} bin=${BIN:-bin}
public() { az vm show --resource-group "$group" --name "$vm" --show-details --query publicIps --output tsv; }

address=$(public)
if [ -z "$address" ]; then
	az network public-ip create --resource-group "$group" --name "$vm-address" --sku Standard --output none
	# 'az vm create' has chosen these names.
	az network nic ip-config update --resource-group "$group" --nic-name "${vm}VMNic" --name "ipconfig$vm" \
		--public-ip-address "$vm-address" --output none
	address=$(public)
fi
head=$user@$address

# A new machine may still be booting.
ssh -o StrictHostKeyChecking=accept-new -o ConnectionAttempts=30 -o LogLevel=ERROR "$head" mkdir -p bin .azure
account=$(az storage account list --resource-group "$group" --query '[0].id' --output tsv)
if [ -n "$account" ]; then
	# A role on a container would not let the head sign addresses for the ranks.
	az vm identity assign --resource-group "$group" --name "$vm" --role 'Storage Blob Data Contributor' --scope "$account" --output none
	printf '\n[storage]\naccount = %s\n' "${account##*/}" | ssh "$head" 'grep -qsF "[storage]" .azure/config || cat >> .azure/config'
fi
scp -q "$bin/halorun" "$bin/halorun-rank" "$bin/halorun-codec" "$head:bin/"
scp -q ~/.ssh/halorun-head "$head:.ssh/id_ed25519"
"$(dirname "$0")/azure-hosts.sh" "$group" "$head" "$slots" > /dev/null
echo "$head"
