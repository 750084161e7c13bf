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

# A new machine may still be booting. Azure's firewall does not answer a wrong address at all.
deadline=$(($(date +%s) + 35))
until said=$(ssh -o StrictHostKeyChecking=accept-new -o ConnectTimeout=10 -o LogLevel=ERROR "$head" mkdir -p bin .azure 2>&1); do
	status=$?
	case $said in *refused* | *'timed out'*) [ "$(date +%s)" -ge $deadline ] || { sleep 1; continue; } ;; esac
	echo "$said" >&2
	echo "cannot log in to $head. After a timeout, MY_ADDRESS is probably not your public address; correct it with:" \
		"az network nsg rule update -g $group --nsg-name halorun -n ssh --source-address-prefixes ADDRESS" >&2
	echo "The machines are billed until you delete them: az group delete --name $group --yes" >&2
	exit $status
done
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
