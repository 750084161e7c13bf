package ssh

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"halorun/hostfiles"
	"halorun/internal/testutil/testsample"
	"halorun/launcher/process"
)

// configured returns the real ssh with a configuration, and the number of its runs.
func configured(t *testing.T, config string) (client, *int) {
	testsample.Need(t, "ssh")
	path := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	spawner, runs := process.Kernel{}.NewSpawner(), 0
	t.Cleanup(spawner.Close)
	return client{New(nil, []string{"-F", path}, time.Minute), func(args []string) (process.Program, error) {
		runs++
		return spawner.Start(process.Detached(args))
	}}, &runs
}

// A shared answer gives each host the route of its own answer.
func TestSurveyEqualsSingleAnswers(t *testing.T) {
	included := filepath.Join(t.TempDir(), "included")
	if err := os.WriteFile(included, []byte("StdinNull yes\nHost b*\nProxyJump inner\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	conditions := []string{"Host *", "Host a?", `host="b1"`, "Host * !a2", "HOST x b2 # c", "Host B3", "Match host a1", "Match user ann", "Match final all"}
	lines := []string{
		"HostName b1", "User ann", "ProxyJump gate", "proxycommand=ssh -W %h:%p gate", "ProxyJump %h.gate",
		"KexAlgorithms ecdh-sha2-nistp256," + quickKex, `Include "` + included + `"`,
	}
	random := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for range 25 {
		config := ""
		for range 1 + random.IntN(4) {
			config += conditions[random.IntN(len(conditions))] + "\n\t" + lines[random.IntN(len(lines))] + "\n"
		}
		c, _ := configured(t, config)
		shared, defaults := new(survey), c.defaults(t.Context())
		for _, h := range []hostfiles.Host{{Name: "a1"}, {Name: "a2", User: "ann"}, {Name: "b1"}, {Name: "b2"}, {Name: "B3"}} {
			own, _ := c.settingsFor(t.Context(), h)
			if got, want := shared.routeTo(t.Context(), c, h), own.route(defaults); !reflect.DeepEqual(got, want) {
				t.Errorf("%s gets %v instead of %v from\n%s", h, got, want, config)
			}
		}
	}
}

func TestSurveyAsksOnceForEachKind(t *testing.T) {
	c, runs := configured(t, "Host vm1\nHostName 192.0.2.1\nHost vm2\nHostName 192.0.2.2\nHost vm3?\nProxyJump gate\n")
	var shared survey
	for i := range 64 {
		shared.routeTo(t.Context(), c, hostfiles.Host{Name: fmt.Sprint("vm", i)})
	}
	if *runs != 2 {
		t.Errorf("ssh ran %d times", *runs)
	}
}

func FuzzBlocks(f *testing.F) {
	f.Add("Host a* !b\n ProxyJump=c\nMatch all\nInclude d", "ab")
	f.Fuzz(func(t *testing.T, config, name string) {
		var b blocks
		b.add(config)
		for _, pattern := range b.patterns {
			if _, err := path.Match(pattern, name); err != nil && !b.opaque {
				t.Errorf("%q: %v", pattern, err)
			}
		}
	})
}

// These are the messages of OpenSSH 10.5, which does not say that a proxy has closed.
func TestFailedJumpHostIsNamed(t *testing.T) {
	c, _ := configured(t, "User me\nHost vm\nProxyJump outer,inner\nHost outer\nHostName gate.example.org\nHost old\nProxyCommand ssh -W %h:%p door\n")
	for _, test := range []struct{ host, said, want string }{
		{"vm", "me@gate.example.org: Permission denied (publickey).", "outer"},
		{"vm", "me@inner: Permission denied (publickey).", "inner"},
		{"vm", "me@vm: Permission denied (publickey).", "vm"},
		{"vm", "ssh: connect to host gate.example.org port 22: Connection refused", "outer"},
		{"vm", "channel 0: open failed: connect failed: Connection refused\nstdio forwarding failed", "vm"},
		{"vm", "Received disconnect from UNKNOWN port 65535:2: Too many authentication failures", "vm"},
		{"old", "me@door: Permission denied (publickey).", "door"},
		{"near", "Received disconnect from 192.0.2.1 port 22:2: Too many authentication failures", "near"},
	} {
		e := Said(hostfiles.Host{Name: test.host}, test.said).(*Error)
		c.locate(t.Context(), e)
		if e.host.Name != test.want || e.jump != (test.want != test.host) {
			t.Errorf("%v: %v", test, e)
		}
	}
}
