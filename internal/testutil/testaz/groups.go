package main

import (
	"errors"
	"fmt"
	"net/netip"
)

// group is a resource group.
type group struct {
	Location              string
	Outbound              bool // machines without a public address reach the internet
	JustEvicted           bool // the next list still has the machine, and fails to get its details
	Gateways, Endpoints   []string
	Placements, Providers []string
	Addresses             []string // names of public addresses
	Accounts              map[string]account
	Subnets               map[string]netip.Prefix   // by NETWORK/SUBNET
	Priorities            map[string]map[string]int // by security group and rule
	Sets                  map[string]*set
	Machines              []*machine
}

type request struct {
	flags
	*group // of --resource-group
	groups map[string]*group
}

// missing returns the error for a flag that names no resource.
func (r request) missing(flag string) error {
	return fmt.Errorf("%w --%s %s", errNotFound, flag, r.value(flag))
}

func createGroup(r request) (any, error) {
	if r.value("location") == "westeurope" {
		return nil, errors.New("(RequestDisallowedByAzure) the region is not accepting new customers")
	}
	if r.groups[r.value("name")] == nil {
		r.groups[r.value("name")] = &group{
			Subnets: map[string]netip.Prefix{}, Priorities: map[string]map[string]int{}, Sets: map[string]*set{},
			Accounts: map[string]account{}, Location: r.value("location"),
		}
	}
	return object{"name": r.value("name")}, nil
}

func groupID(name string) string { return "/subscriptions/0/resourceGroups/" + name }

func showGroup(r request) (any, error) {
	if r.groups[r.value("name")] == nil {
		return nil, r.missing("name")
	}
	return object{"id": groupID(r.value("name")), "location": r.groups[r.value("name")].Location}, nil
}

func deleteGroup(r request) (any, error) {
	if r.groups[r.value("name")] == nil {
		return nil, r.missing("name")
	}
	delete(r.groups, r.value("name"))
	return nil, nil
}

// withNames returns the answer of a command that lists resources.
func withNames(names []string) []any {
	all := []any{}
	for _, name := range names {
		all = append(all, object{"name": name})
	}
	return all
}

func createPlacement(r request) (any, error) {
	r.Placements = append(r.Placements, r.value("name"))
	return object{"name": r.value("name")}, nil
}
