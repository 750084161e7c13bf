package ssh

import (
	"context"
	"net"
	"os"
	"os/user"
	"strings"
	"time"

	"halorun/hostfiles"
)

// resolveTime limits how long a host name is resolved to find out whether it is this machine. An
// unresolved name is left to ssh.
const resolveTime = time.Second

// machineNames holds the names and addresses of this machine.
type machineNames struct {
	name      string
	user      string
	addresses map[string]bool
}

func thisMachineNames() machineNames {
	m := machineNames{addresses: make(map[string]bool)}
	m.name, _ = os.Hostname()
	if u, err := user.Current(); err == nil {
		m.user = u.Username
	}
	all, _ := net.InterfaceAddrs()
	for _, a := range all {
		if ip, ok := a.(*net.IPNet); ok {
			m.addresses[ip.IP.String()] = true
		}
	}
	return m
}

// isThisMachine reports whether a host is this machine. A host with its own port or another user is
// not: it may be a container, and is reached over ssh.
func (m *machineNames) isThisMachine(ctx context.Context, h hostfiles.Host) bool {
	if h.Port != 0 || h.User != "" && h.User != m.user {
		return false
	}
	short, _, _ := strings.Cut(m.name, ".")
	if h.Name == "localhost" || h.Name == m.name || h.Name == short {
		return true
	}
	if ip := net.ParseIP(h.Name); ip != nil {
		return ip.IsLoopback() || m.addresses[ip.String()]
	}
	ctx, cancel := context.WithTimeout(ctx, resolveTime)
	defer cancel()
	found, err := net.DefaultResolver.LookupHost(ctx, h.Name)
	if err != nil || len(found) == 0 {
		return false
	}
	for _, a := range found {
		if ip := net.ParseIP(a); ip == nil || !ip.IsLoopback() && !m.addresses[ip.String()] {
			return false
		}
	}
	return true
}
