package main

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"regexp"
	"slices"
	"strings"
)

// sizes matches, for each image, the sizes of its architecture in the series that the pages name.
// The source is https://learn.microsoft.com/azure/virtual-machines/sizes/overview.
var sizes = map[string]*regexp.Regexp{
	"Debian:debian-12:12-gen2:latest": regexp.MustCompile(
		`^Standard_(D(2|4|8|16|32|48|64|96)ad?s_v[56]|F(2|4|8|16|32|48|64)a[lm]?s_v6|L(8|16|32|48|64|80)s_v3)$`),
	"Debian:debian-12:12-arm64:latest": regexp.MustCompile(`^Standard_D(2|4|8|16|32|48|64|96)pd?s_v6$`),
}

// The OS disk holds at least the image.
const imageGiB, maxDiskGiB = 30, 4095

// model is what the machines of a scale set have in common.
type model struct {
	Subnet  netip.Prefix
	Keys    string
	Spot    bool
	DiskGiB int
}

type machine struct {
	model
	Name, ComputerName     string
	Address, PublicAddress string
	Set, InstanceID        string // empty outside scale sets
	Deallocated, Identity  bool
	Failed                 bool // Azure could not allocate it
}

func (r request) readModel(size string) (model, error) {
	m := model{Subnet: r.Subnets[r.value("vnet-name")+"/"+r.value("subnet")], Spot: r.value("priority") == "Spot"}
	switch image := r.value("image"); {
	case !m.Subnet.IsValid():
		return m, r.missing("subnet")
	case r.has("ppg") && !slices.Contains(r.Placements, r.value("ppg")):
		return m, r.missing("ppg")
	case sizes[image] == nil:
		return m, r.missing("image")
	case !sizes[image].MatchString(size):
		return m, fmt.Errorf("(InvalidParameter) size %s does not exist or cannot boot %s", size, image)
	case slices.Contains([]string{"root", "admin", "administrator", "user", "test"}, r.value("admin-username")):
		return m, fmt.Errorf("user name %s is reserved", r.value("admin-username"))
	case m.Spot && os.Getenv("TESTAZ_TRIAL") != "":
		return m, errors.New("(OperationNotAllowed) this offer has no Spot machines")
	case r.has("eviction-policy") && r.value("priority") != "Spot":
		return m, errors.New("--eviction-policy needs --priority Spot")
	}
	for _, key := range r.flags["ssh-key-values"] {
		if b, err := os.ReadFile(key); err == nil {
			key = strings.TrimSpace(string(b))
		}
		if !strings.HasPrefix(key, "ssh-ed25519 ") && !strings.HasPrefix(key, "ssh-rsa ") {
			return m, errors.New("--ssh-key-values takes public RSA or Ed25519 keys, or their files")
		}
		m.Keys += key + "\n"
	}
	var err error
	m.DiskGiB, err = r.number("os-disk-size-gb", imageGiB, imageGiB, maxDiskGiB)
	return m, err
}

// families has the quota of some sizes.
var families = map[string]string{"Standard_D4as_v5": "standardDASv5Family", "Standard_D16as_v6": "standardDav6Family"}

func listSizes(r request) (any, error) {
	if size := r.value("size"); families[size] != "" {
		return []any{object{"name": size, "family": families[size]}}, nil
	}
	return []any{}, nil
}

func listUsage(request) (any, error) {
	var all []any
	for _, name := range []string{"cores", "lowPriorityCores", "standardDASv5Family", "standardDav6Family"} {
		limit := "100"
		if name == os.Getenv("TESTAZ_QUOTA") {
			limit = "4"
		}
		all = append(all, map[string]any{"name": map[string]any{"value": name}, "limit": limit, "currentValue": "0"})
	}
	return all, nil
}

func createMachine(r request) (any, error) {
	model, err := r.readModel(r.value("size"))
	if err != nil {
		return nil, err
	}
	m := r.namedMachine()
	if m == nil {
		address, err := r.freeAddress(model.Subnet, r.value("private-ip-address"))
		if err != nil {
			return nil, err
		}
		m = &machine{model: model, Name: r.value("name"), ComputerName: r.value("name"), Address: address.String()}
		r.Machines = append(r.Machines, m)
	}
	m.PublicAddress = "" // an existing network interface is replaced
	if !r.has("public-ip-address") || r.value("public-ip-address") != "" {
		m.publish()
	}
	if m.Keys != model.Keys {
		return nil, fmt.Errorf("(PropertyChangeNotAllowed) %s has other keys", m.Name)
	}
	return object{"privateIpAddress": m.Address, "publicIpAddress": m.PublicAddress}, nil
}

// publish gives a machine a public address from the range for examples (RFC 5737).
func (m *machine) publish() {
	m.PublicAddress = fmt.Sprint("203.0.113.", netip.MustParseAddr(m.Address).As4()[3])
}

// visibleMachines returns what 'az vm' sees: all but the instances of Uniform sets. They are sorted
// by name, so that no script can rely on the order of their creation.
func (g *group) visibleMachines() []*machine {
	all := slices.DeleteFunc(slices.Clone(g.Machines), func(m *machine) bool { return m.Set != "" && g.Sets[m.Set].Uniform })
	slices.SortFunc(all, func(a, b *machine) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func (r request) namedMachine() *machine {
	for _, m := range r.visibleMachines() {
		if m.Name == r.value("name") {
			return m
		}
	}
	return nil
}

func (r request) describe(m *machine) object {
	o := object{"name": m.Name, "osProfile": object{"computerName": m.ComputerName}, "provisioningState": "Succeeded"}
	if m.Failed {
		o["provisioningState"] = "Failed"
	}
	if r.has("show-details") {
		o["privateIps"], o["publicIps"], o["powerState"] = m.Address, m.PublicAddress, "VM running"
		if m.Deallocated || m.Failed {
			o["powerState"] = "VM deallocated"
		}
	}
	return o
}

func showMachine(r request) (any, error) {
	if m := r.namedMachine(); m != nil {
		return r.describe(m), nil
	}
	return nil, r.missing("name")
}

func listMachines(r request) (any, error) {
	if r.has("show-details") && r.JustEvicted {
		r.JustEvicted = false
		return nil, partialError{fmt.Errorf("%w a listed machine is gone", errNotFound)}
	}
	all := []any{}
	for _, m := range r.visibleMachines() {
		all = append(all, r.describe(m))
	}
	return all, nil
}

// evictMachine deletes a machine at once, whatever its eviction policy is.
func evictMachine(r request) (any, error) {
	m := r.namedMachine()
	switch {
	case m == nil:
		return nil, r.missing("name")
	case !m.Spot:
		return nil, fmt.Errorf("(OperationNotAllowed) %s is not a Spot machine", m.Name)
	}
	r.Machines = slices.DeleteFunc(r.Machines, func(other *machine) bool { return other == m })
	r.JustEvicted = true
	return nil, nil
}

func deallocateMachine(r request) (any, error) {
	m := r.namedMachine()
	if m == nil {
		return nil, r.missing("name")
	}
	m.Deallocated = true
	return nil, nil
}
