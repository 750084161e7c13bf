package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
)

// set is a scale set.
type set struct {
	model
	Uniform bool
	Created int // instances, including deleted ones
}

const defaultInstances, maxInstances = 2, 1000

func createSet(r request) (any, error) {
	model, err := r.readModel(r.value("vm-sku"))
	if err != nil {
		return nil, err
	}
	name, uniform := r.value("name"), r.value("orchestration-mode") == "Uniform"
	if r.Sets[name] == nil {
		r.Sets[name] = &set{Uniform: uniform}
	}
	if r.Sets[name].Uniform != uniform {
		return nil, fmt.Errorf("(PropertyChangeNotAllowed) %s has another orchestration mode", name)
	}
	r.Sets[name].model = model
	return r.resize("instance-count")
}

func scaleSet(r request) (any, error) { return r.resize("new-capacity") }

// resize gives a set as many instances as a flag says. It deletes the newest ones first.
func (r request) resize(flag string) (any, error) {
	name := r.value("name")
	s := r.Sets[name]
	if s == nil {
		return nil, r.missing("name")
	}
	wanted, err := r.number(flag, defaultInstances, 0, maxInstances)
	if err != nil {
		return nil, err
	}
	have := r.instances(name)
	surplus := have[min(wanted, len(have)):]
	r.Machines = slices.DeleteFunc(r.Machines, func(m *machine) bool { return slices.Contains(surplus, m) })
	capacity, unlimited := strconv.Atoi(os.Getenv("TESTAZ_CAPACITY"))
	var shortage error
	for i := len(have); i < wanted; i++ {
		address, err := r.freeAddress(s.Subnet, "")
		if err != nil {
			return nil, err
		}
		m := s.newInstance(name, address.String())
		if unlimited == nil && i >= capacity {
			m.Failed = true
			shortage = partialError{fmt.Errorf("(AllocationFailed) %s", m.Name)}
		}
		r.Machines = append(r.Machines, m)
	}
	return object{"name": name}, shortage
}

// newInstance follows
// https://learn.microsoft.com/azure/virtual-machine-scale-sets/virtual-machine-scale-sets-instance-ids.
func (s *set) newInstance(name, address string) *machine {
	m := &machine{model: s.model, Set: name, Address: address}
	if s.Uniform {
		m.InstanceID = strconv.Itoa(s.Created)
		m.Name = name + "_" + m.InstanceID
		m.ComputerName = fmt.Sprintf("%s%06s", name, strings.ToUpper(strconv.FormatInt(int64(s.Created), 36)))
	} else {
		guid := sha256.Sum256(fmt.Append(nil, name, s.Created))
		m.Name = fmt.Sprintf("%s_%x", name, guid[:4])
		m.InstanceID = m.Name
		m.ComputerName = fmt.Sprintf("%s%X", name, guid[4:7])
	}
	s.Created++
	return m
}

func (g *group) instances(set string) []*machine {
	return slices.DeleteFunc(slices.Clone(g.Machines), func(m *machine) bool { return m.Set != set })
}

func deleteInstances(r request) (any, error) {
	name := r.value("name")
	if r.Sets[name] == nil {
		return nil, r.missing("name")
	}
	for _, id := range r.flags["instance-ids"] {
		i := slices.IndexFunc(r.Machines, func(m *machine) bool { return m.Set == name && m.InstanceID == id })
		if i < 0 {
			return nil, fmt.Errorf("(InvalidParameter) %s is not an instance ID of %s", id, name)
		}
		r.Machines = slices.Delete(r.Machines, i, i+1)
	}
	return nil, nil
}

func listInterfaces(r request) (any, error) {
	// Azure does not find a Flexible set here: https://github.com/Azure/azure-cli/issues/28258.
	if s := r.Sets[r.value("vmss-name")]; s == nil || !s.Uniform {
		return nil, r.missing("vmss-name")
	}
	all := []any{}
	for _, m := range r.instances(r.value("vmss-name")) {
		all = append(all, object{"ipConfigurations": []any{object{"privateIPAddress": m.Address}}})
	}
	return all, nil
}
