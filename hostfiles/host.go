package hostfiles

import "fmt"

// Host is a host and the number of ranks that it runs.
type Host struct {
	Name     string `json:"host"`      // the name for ssh; an IPv6 address has no brackets
	User     string `json:"user"`      // "" means ssh's default
	Port     int    `json:"port"`      // 0 means ssh's default
	Slots    int    `json:"slots"`     // number of ranks
	MaxSlots int    `json:"max_slots"` // largest number of ranks with oversubscription; 0 means no limit
	Origin   string `json:"origin"`    // where the host was first listed: "hosts.txt:3" or "--host"
}

// String returns user@name.
func (h Host) String() string {
	if h.User == "" {
		return h.Name
	}
	return h.User + "@" + h.Name
}

// Line returns the host as a line of a hostfile.
func (h Host) Line() string {
	line := fmt.Sprintf("%s slots=%d", h, h.Slots)
	if h.MaxSlots > 0 {
		line += fmt.Sprintf(" max_slots=%d", h.MaxSlots)
	}
	if h.Port > 0 {
		line += fmt.Sprintf(" port=%d", h.Port)
	}
	return line
}

// Slots returns the sum of the hosts' slots.
func Slots(hosts []Host) int {
	n := 0
	for _, h := range hosts {
		n += h.Slots
	}
	return n
}

// collection merges hosts that are listed more than once.
type collection struct {
	hosts []Host
	index map[string]int // in hosts, by name
}

// add adds a host for each name, with the other fields of like.
func (c *collection) add(names []string, like Host) error {
	if c.index == nil {
		c.index = make(map[string]int)
	}
	for _, name := range names {
		i, known := c.index[name]
		if !known {
			if len(c.hosts) == maxHosts {
				return fmt.Errorf("more than %d hosts", maxHosts)
			}
			h := like
			h.Name = name
			c.index[name] = len(c.hosts)
			c.hosts = append(c.hosts, h)
			continue
		}
		h := &c.hosts[i]
		switch {
		case h.User != like.User:
			return fmt.Errorf("host %s has a different user in %s", name, h.Origin)
		case h.Port != like.Port:
			return fmt.Errorf("host %s has a different port in %s", name, h.Origin)
		case h.MaxSlots != like.MaxSlots && like.MaxSlots != 0 && h.MaxSlots != 0:
			return fmt.Errorf("host %s has a different max_slots in %s", name, h.Origin)
		}
		h.Slots += like.Slots
		h.MaxSlots = max(h.MaxSlots, like.MaxSlots)
		switch {
		case h.Slots > maxSlots:
			return fmt.Errorf("host %s has more than %d slots, including those in %s", name, maxSlots, h.Origin)
		case h.MaxSlots > 0 && h.Slots > h.MaxSlots:
			return fmt.Errorf("host %s has %d slots, including those in %s, but max_slots=%d", name, h.Slots, h.Origin, h.MaxSlots)
		}
	}
	return nil
}
