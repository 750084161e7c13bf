package main

import (
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
)

func createNetwork(r request) (any, error) {
	network, err := netip.ParsePrefix(r.value("address-prefixes"))
	if err != nil {
		return nil, err
	}
	subnet, err := netip.ParsePrefix(r.value("subnet-prefixes"))
	if err != nil {
		return nil, err
	}
	if subnet != subnet.Masked() || !network.Contains(subnet.Addr()) || subnet.Bits() < network.Bits() || subnet.Bits() > 29 {
		return nil, fmt.Errorf("subnet %v is not valid in network %v", subnet, network)
	}
	r.Subnets[r.value("name")+"/"+r.value("subnet-name")] = subnet
	r.Outbound, r.Endpoints = false, nil // an existing network is replaced: https://github.com/Azure/azure-cli/issues/7912
	return object{"newVNet": object{"name": r.value("name")}}, nil
}

func listNetworks(r request) (any, error) {
	var names []string
	for subnet := range r.Subnets {
		names = append(names, path.Dir(subnet))
	}
	return withNames(names), nil
}

func showSubnet(r request) (any, error) {
	var endpoints []any
	for _, service := range r.Endpoints {
		endpoints = append(endpoints, object{"service": service})
	}
	return object{"serviceEndpoints": endpoints}, nil
}

func updateSubnet(r request) (any, error) {
	if !r.Subnets[r.value("vnet-name")+"/"+r.value("name")].IsValid() {
		return nil, r.missing("name")
	}
	if r.has("nat-gateway") && !slices.Contains(r.Gateways, r.value("nat-gateway")) {
		return nil, r.missing("nat-gateway")
	}
	if r.has("service-endpoints") {
		r.Endpoints = r.flags["service-endpoints"]
	}
	r.Outbound = r.Outbound || r.has("nat-gateway")
	if r.has("network-security-group") && r.Priorities[r.value("network-security-group")] == nil {
		return nil, r.missing("network-security-group")
	}
	return object{"name": r.value("name")}, nil
}

func createAddress(r request) (any, error) {
	r.Addresses = append(r.Addresses, r.value("name"))
	return nil, nil
}

func createGateway(r request) (any, error) {
	if !slices.Contains(r.Addresses, r.value("public-ip-addresses")) {
		return nil, r.missing("public-ip-addresses")
	}
	r.Gateways = append(r.Gateways, r.value("name"))
	return nil, nil
}

func attachAddress(r request) (any, error) {
	if !slices.Contains(r.Addresses, r.value("public-ip-address")) {
		return nil, r.missing("public-ip-address")
	}
	for _, m := range r.Machines {
		if m.Set == "" && r.value("nic-name") == m.Name+"VMNic" && r.value("name") == "ipconfig"+m.Name {
			m.publish()
			return nil, nil
		}
	}
	return nil, r.missing("nic-name")
}

func createSecurityGroup(r request) (any, error) {
	r.Priorities[r.value("name")] = map[string]int{}
	return object{"NewNSG": object{"name": r.value("name")}}, nil
}

func listSecurityGroups(r request) (any, error) {
	return withNames(slices.Sorted(maps.Keys(r.Priorities))), nil
}

func createRule(r request) (any, error) {
	rules := r.Priorities[r.value("nsg-name")]
	if rules == nil {
		return nil, r.missing("nsg-name")
	}
	priority, err := r.number("priority", 0, 100, 4096)
	if err != nil {
		return nil, err
	}
	for name, taken := range rules {
		if taken == priority && name != r.value("name") {
			return nil, fmt.Errorf("(SecurityRuleConflict) rule %s has priority %d", name, priority)
		}
	}
	if source := r.value("source-address-prefixes"); r.has("source-address-prefixes") && !validSource(source) {
		return nil, fmt.Errorf("(SecurityRuleInvalidAddressPrefix) %q", source)
	}
	rules[r.value("name")] = priority
	return object{"name": r.value("name")}, nil
}

func validSource(source string) bool {
	_, notAddress := netip.ParseAddr(source)
	_, notPrefix := netip.ParsePrefix(source)
	return notAddress == nil || notPrefix == nil || slices.Contains([]string{"*", "Internet", "VirtualNetwork"}, source)
}

// freeAddress returns the wanted address, or the lowest free one if wanted is empty. Azure reserves
// the first four addresses of a subnet and the last.
func (g *group) freeAddress(subnet netip.Prefix, wanted string) (netip.Addr, error) {
	for a := subnet.Addr().Next().Next().Next().Next(); subnet.Contains(a.Next()); a = a.Next() {
		taken := slices.ContainsFunc(g.Machines, func(m *machine) bool { return m.Address == a.String() })
		if !taken && (wanted == "" || wanted == a.String()) {
			return a, nil
		}
	}
	if wanted != "" {
		return netip.Addr{}, fmt.Errorf("address %s is reserved, in use or outside %v", wanted, subnet)
	}
	return netip.Addr{}, fmt.Errorf("(SubnetIsFull) %v", subnet)
}
