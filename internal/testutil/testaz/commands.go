package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

type command struct {
	required, optional string // names of flags
	run                func(request) (answer any, err error)
}

const (
	named         = "resource-group name "
	modelRequired = named + "image vnet-name subnet admin-username ssh-key-values "
	modelOptional = "ppg nsg accelerated-networking os-disk-size-gb storage-sku priority eviction-policy "
)

// commands requires some flags that az does not, where az would choose a size or create a network.
var commands = map[string]command{
	"group create":               {"name location", "", createGroup},
	"login":                      {"identity", "", login},
	"group show":                 {"name", "", showGroup},
	"vm identity assign":         {named + "role scope", "", assignIdentity},
	"group delete":               {"name yes", "no-wait", deleteGroup},
	"ppg create":                 {named, "", createPlacement},
	"network vnet create":        {named + "address-prefixes subnet-name subnet-prefixes", "", createNetwork},
	"network vnet subnet update": {named + "vnet-name", "network-security-group service-endpoints nat-gateway", updateSubnet},
	"network nsg create":         {named, "", createSecurityGroup},
	"network nsg rule create":    {named + "nsg-name priority", "access protocol destination-port-ranges source-address-prefixes", createRule},
	"vm create":                  {modelRequired + "size", modelOptional + "public-ip-address private-ip-address os-disk-delete-option nic-delete-option", createMachine},
	"vm show":                    {named, "show-details", showMachine},
	"vm list":                    {"resource-group", "show-details", listMachines},
	"vm list-usage":              {"location", "", listUsage},
	"vm deallocate":              {named, "no-wait", deallocateMachine},
	"vm simulate-eviction":       {named, "", evictMachine},
	"vmss create":                {modelRequired + "vm-sku", modelOptional + "orchestration-mode instance-count load-balancer", createSet},
	"vmss scale":                 {named + "new-capacity", "no-wait", scaleSet},
	"vmss delete-instances":      {named + "instance-ids", "no-wait", deleteInstances},
	"vmss nic list":              {"resource-group vmss-name", "", listInterfaces},

	"vm list-skus":             {"location size", "", listSizes},
	"ppg list":                 {"resource-group", "", func(r request) (any, error) { return withNames(r.Placements), nil }},
	"network vnet list":        {"resource-group", "", listNetworks},
	"network vnet subnet show": {named + "vnet-name", "", showSubnet},
	"network nsg list":         {"resource-group", "", listSecurityGroups},
	"network public-ip list":   {"resource-group", "", func(r request) (any, error) { return withNames(r.Addresses), nil }},
	"network nat gateway list": {"resource-group", "", func(r request) (any, error) { return withNames(r.Gateways), nil }},

	"network public-ip create":     {named + "sku", "", createAddress},
	"network nic ip-config update": {named + "nic-name public-ip-address", "", attachAddress},
	"network nat gateway create":   {named + "public-ip-addresses", "", createGateway},
	"provider register":            {"namespace wait", "", registerProvider},
	"storage account create":       {named + "location sku", "min-tls-version", createAccount},
	"storage account list":         {"resource-group", "", listAccounts},
	"storage container-rm create":  {named + "storage-account", "", createContainer},
	"storage blob upload":          {"account-name container-name name file", "no-progress", uploadBlob},
}

var (
	shortFlags = map[string]string{"-g": "--resource-group", "-n": "--name", "-o": "--output", "-d": "--show-details"}
	switches   = []string{"yes", "no-wait", "show-details", "identity", "wait", "no-progress", "only-show-errors"}
	lists      = []string{"ssh-key-values", "instance-ids", "destination-port-ranges", "service-endpoints"}
	choices    = map[string][]string{
		"output":                 {"json", "tsv", "none"},
		"access":                 {"Allow", "Deny"},
		"protocol":               {"Tcp", "Udp", "Icmp", "*"},
		"accelerated-networking": {"true", "false"},
		"storage-sku":            {"Premium_LRS", "StandardSSD_LRS", "Standard_LRS"},
		"eviction-policy":        {"Deallocate", "Delete"},
		"orchestration-mode":     {"Flexible", "Uniform"},
		"os-disk-delete-option":  {"Delete", "Detach"},
		"nic-delete-option":      {"Delete", "Detach"},
		"service-endpoints":      {"Microsoft.Storage", "Microsoft.Storage.Global", "Microsoft.KeyVault"},
		"min-tls-version":        {"TLS1_2"},
		"sku":                    {"Standard", "Standard_LRS"},
		"role":                   {"Contributor", "Storage Blob Data Contributor"},
	}
)

type flags map[string][]string

func (f flags) has(name string) bool     { return f[name] != nil }
func (f flags) value(name string) string { return strings.Join(f[name], " ") }

func (f flags) number(name string, fallback, least, most int) (int, error) {
	if !f.has(name) {
		return fallback, nil
	}
	n, err := strconv.Atoi(f.value(name))
	if err != nil || n < least || n > most {
		return 0, fmt.Errorf("--%s %s: use %d to %d", name, f.value(name), least, most)
	}
	return n, nil
}

func parse(args []string) (command, flags, error) {
	given, last := flags{}, ""
	for _, arg := range args {
		if name, ok := strings.CutPrefix(cmp.Or(shortFlags[arg], arg), "--"); ok {
			given[name], last = []string{}, name
		} else {
			given[last] = append(given[last], arg)
		}
	}
	cmd, ok := commands[given.value("")]
	if !ok {
		return cmd, nil, fmt.Errorf("%w: unknown command %q", errUsage, given.value(""))
	}
	delete(given, "")
	for name := range strings.FieldsSeq(cmd.required) {
		if !given.has(name) {
			return cmd, nil, fmt.Errorf("%w: --%s is required", errUsage, name)
		}
	}
	known := strings.Fields(cmd.required + " " + cmd.optional + " query output only-show-errors")
	for name, values := range given {
		switch {
		case !slices.Contains(known, name):
			return cmd, nil, fmt.Errorf("%w: unknown flag --%s", errUsage, name)
		case slices.Contains(switches, name) != (len(values) == 0),
			len(values) > 1 && !slices.Contains(lists, name),
			choices[name] != nil && !slices.Contains(choices[name], values[0]):
			return cmd, nil, fmt.Errorf("%w: --%s does not take %q", errUsage, name, values)
		}
	}
	return cmd, given, nil
}
