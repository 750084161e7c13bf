package comm

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/netstack"
	"halorun/internal/notice"
)

// PortRange is a range of ports on which a rank may listen. The zero value means any free port.
type PortRange struct{ First, Last int }

// ParsePortRange parses a range such as 20000-20100, or a single port such as 20000.
func ParsePortRange(s string) (PortRange, error) {
	first, last, isRange := strings.Cut(s, "-")
	if !isRange {
		last = first
	}
	a, errA := strconv.ParseUint(first, 10, 16)
	b, errB := strconv.ParseUint(last, 10, 16)
	if errA != nil || errB != nil || a < 1 || b < a {
		return PortRange{}, fmt.Errorf("invalid port range %q; use FIRST-LAST with ports from 1 to 65535", s)
	}
	return PortRange{int(a), int(b)}, nil
}

// CheckInterface returns an error if s cannot be the name of an interface, an address or a network.
func CheckInterface(s string) error {
	_, addrErr := netip.ParseAddr(s)
	_, networkErr := netip.ParsePrefix(s)
	// Linux allows these names for interfaces.
	name := len(s) < 16 && s != "." && s != ".." && !strings.ContainsAny(s, "/:% \t\n\v\f\r\x00")
	if s != "" && addrErr != nil && networkErr != nil && !name {
		return fmt.Errorf("invalid interface %q; use the name of an interface, an address, or a network such as 10.0.0.0/24", s)
	}
	return nil
}

func (r PortRange) String() string {
	if r.First == r.Last {
		return strconv.Itoa(r.First)
	}
	return fmt.Sprintf("%d-%d", r.First, r.Last)
}

// candidates returns the addresses at which other hosts may reach this host, with preferred
// addresses first. If iface is set, it returns only the addresses that match this interface,
// address or network.
func candidates(own []netstack.Address, iface string, preferred []string) ([]netip.Addr, error) {
	network, networkErr := netip.ParsePrefix(iface)
	var found []netip.Addr
	for _, a := range own {
		switch {
		case iface == "":
			if !a.IsGlobalUnicast() {
				continue
			}
		case networkErr == nil:
			if !network.Contains(a.Addr) {
				continue
			}
		case a.Interface != iface && a.String() != iface:
			continue
		}
		if a.Zone() == "" && !(a.Is6() && a.IsLinkLocalUnicast()) {
			found = append(found, a.Addr)
		}
	}
	if len(found) == 0 {
		var there []string
		for _, a := range own {
			there = append(there, a.Interface+" "+a.String())
		}
		if iface == "" {
			return nil, fmt.Errorf("other hosts cannot reach any address of this host: %s", strings.Join(there, ", "))
		}
		return nil, notice.Errorf("this host has no interface, address or network %s; change option iface; available: %s", iface, strings.Join(there, ", "))
	}
	slices.SortStableFunc(found, func(a, b netip.Addr) int { return rank(preferred, a) - rank(preferred, b) })
	return found, nil
}

func rank(preferred []string, a netip.Addr) int {
	if i := slices.Index(preferred, a.String()); i >= 0 {
		return i
	}
	return len(preferred)
}

// routable returns the addresses in mine from which the kernel would connect to any of the peers.
// If there is no route to any peer, it returns all addresses.
func routable(stack netstack.Stack, mine []netip.Addr, own []netstack.Address, peers []netip.Addr) []netip.Addr {
	used := make(map[netip.Addr]bool)
	for _, p := range peers {
		if slices.ContainsFunc(own, func(a netstack.Address) bool { return a.Addr == p }) {
			continue // such as the address of docker0, which is the same on every host
		}
		if from, err := stack.Source(netip.AddrPortFrom(p, 9).String()); err == nil {
			used[from] = true
		}
	}
	ways := slices.DeleteFunc(slices.Clone(mine), func(a netip.Addr) bool { return !used[a] })
	if len(ways) == 0 {
		return mine
	}
	return ways
}

func joinAddrs(addrs []netip.Addr) string {
	var texts []string
	for _, a := range addrs {
		texts = append(texts, a.String())
	}
	return strings.Join(texts, ",")
}

// splitAddrs parses the result of joinAddrs, which comes from a peer and may be too long.
func splitAddrs(text []byte) ([]netip.Addr, error) {
	if len(text) > maxAddr {
		return nil, fmt.Errorf("list of addresses is too long: %d bytes", len(text))
	}
	var addrs []netip.Addr
	for t := range strings.SplitSeq(string(text), ",") {
		a, err := netip.ParseAddr(t)
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, a)
	}
	return addrs, nil
}
