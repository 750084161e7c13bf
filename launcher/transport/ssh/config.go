package ssh

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"halorun/hostfiles"
	"halorun/launcher/process"
)

// settings are the settings that ssh uses for a host, by their names in lower case. They are empty
// if ssh is not OpenSSH's.
type settings map[string]string

// client is the ssh of this or another host.
type client struct {
	*Transport
	start Starter
}

// settingsFor returns the settings for a host, and the debug messages of ssh.
func (c client) settingsFor(ctx context.Context, h hostfiles.Host) (_ settings, log string) {
	return c.ask(ctx, slices.Concat(c.Program[1:], c.Args, []string{"-v"}, destinationArgs(h))...)
}

// defaults returns the settings of an ssh without any configuration.
func (c client) defaults(ctx context.Context) settings {
	s, _ := c.ask(ctx, "-F", "none", "--", "host")
	return s
}

// ask runs ssh -G. Without its output there are no settings.
func (c client) ask(ctx context.Context, args ...string) (_ settings, log string) {
	if filepath.Base(c.Program[0]) != "ssh" {
		return nil, ""
	}
	p, err := c.start(append([]string{c.Program[0], "-G"}, args...))
	if err != nil {
		return nil, ""
	}
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	stdout, stderr, _ := process.Output(ctx, p, nil)

	s := make(settings)
	for line := range strings.Lines(string(stdout)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		s[name] = value
	}
	return s, string(stderr)
}

// address returns h with the name and port to which ssh connects.
func (s settings) address(h hostfiles.Host) hostfiles.Host {
	port, _ := strconv.Atoi(s["port"]) // 0 if it is unknown
	h.Name, h.Port = cmp.Or(s["hostname"], h.Name), cmp.Or(port, h.Port)
	return h
}

// sessionOptions undo settings for tunnels, with which no agent could run. They are passed only if
// necessary, because ssh before 8.7 refuses them.
func (s settings) sessionOptions() (options []string) {
	for name, want := range map[string]string{"stdinnull": "no", "sessiontype": "default", "forkafterauthentication": "no"} {
		if cmp.Or(s[name], want) != want {
			options = append(options, "-o", name+"="+want)
		}
	}
	return options
}

// quickKex is a key exchange that takes a tenth of the processor time of OpenSSH's default, which
// also resists future quantum computers. Key exchange is most of the work of a machine that
// connects to many hosts.
const quickKex = "curve25519-sha256"

// kexOption returns the option that makes ssh prefer quickKex. It returns none if the configuration
// chooses key exchanges. Removing the old Diffie-Hellman ones from ssh's defaults is not a choice.
func (s settings) kexOption(defaults settings) []string {
	list := strings.Split(s["kexalgorithms"], ",")
	usual := slices.DeleteFunc(strings.Split(defaults["kexalgorithms"], ","), func(name string) bool {
		return strings.HasPrefix(name, "diffie-hellman-") && !slices.Contains(list, name)
	})
	i := slices.Index(list, quickKex)
	if i < 0 || !slices.Equal(list, usual) {
		return nil
	}
	return []string{"-o", fmt.Sprintf("KexAlgorithms=%s,%s", quickKex, strings.Join(slices.Delete(list, i, i+1), ","))}
}
