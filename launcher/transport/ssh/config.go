package ssh

import (
	"cmp"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/hostfiles"
	"halorun/internal/secret"
)

// settings are the settings that ssh uses for a host, by their names in lower case. They are empty
// if ssh is not OpenSSH's.
type settings map[string]string

// settingsFor returns the settings for the host that args name.
func (t *Transport) settingsFor(ctx context.Context, args ...string) settings {
	return t.askSSH(ctx, slices.Concat(t.Program[1:], t.Args, args)...)
}

func (t *Transport) askSSH(ctx context.Context, args ...string) settings {
	if filepath.Base(t.Program[0]) != "ssh" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, t.Program[0], append([]string{"-G"}, args...)...)
	cmd.Env, cmd.WaitDelay = secret.Environ(), time.Second
	out, _ := cmd.Output() // without output there are no settings
	s := make(settings)
	for line := range strings.Lines(string(out)) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		s[name] = value
	}
	return s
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
