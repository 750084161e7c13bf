package launcher

import (
	"os"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"halorun/comm"
	"halorun/internal/option"
	"halorun/internal/secret"
	"halorun/launcher/client"
)

// LeastHeartbeat is the shortest Config.Heartbeat that users may choose.
const LeastHeartbeat = 300 * time.Millisecond

// UseNetwork lets agents listen where ranks do, and checks the user's options for connections.
func (c *Setup) UseNetwork(n client.Network) error {
	c.Interface, c.Ports = n.Interface, n.Ports
	if len(c.SSH) == 0 {
		return option.Errorf("ssh", ": name a program")
	}
	if err := comm.CheckInterface(n.Interface); err != nil {
		return option.Errorf("iface", ": %w", err)
	}
	if _, err := n.PortRange(); err != nil {
		return option.Errorf("port-range", ": %w", err)
	}
	return nil
}

// Environment returns the values of option x as NAME=VALUE, and lets all children inherit these variables.
func Environment(names []string) ([]string, error) {
	var env []string
	for _, x := range names {
		name, _, valued := strings.Cut(x, "=")
		if name == "" || strings.ContainsRune(x, 0) {
			return nil, option.Errorf("x", " %q: use NAME or NAME=VALUE", x)
		}
		if !valued {
			value, ok := os.LookupEnv(name)
			if !ok {
				return nil, option.Errorf("x", " %s: this variable is not set here; use %s=VALUE", name, name)
			}
			x = name + "=" + value
		}
		if !utf8.ValidString(x) {
			return nil, option.Errorf("x", " %q: the value must be valid UTF-8", name)
		}
		secret.Pass(name)
		env = append(env, x)
	}
	return slices.Clip(env), nil
}
