#!/bin/sh
# azure-hosts.sh GROUP USER@HEAD SLOTS lists the running machines in the head's hosts.txt and known_hosts.
set -eu
slots=${3:?usage: azure-hosts.sh GROUP USER@HEAD SLOTS} group=$1 head=$2
# az asks for each machine in turn, and fails if one is deleted meanwhile.
running() { az vm list --resource-group "$group" --show-details --query "[?powerState=='VM running'].privateIps" --output tsv; }
for pause in 1 1 2 4; do
	addresses=$(running 2>/dev/null) && break
	sleep $pause
done
addresses=${addresses:-$(running)} # the last try shows its error
echo "$addresses" | ssh "$head" 'ssh-keyscan -t ed25519 -f - > .ssh/known_hosts 2> scan.log'
echo "$addresses" | sort -V | sed "s/\$/ slots=$slots/" | ssh "$head" tee hosts.txt
