package ssh

import (
	"strings"
	"testing"

	"halorun/hostfiles"
)

// TestSSHErrors checks that the line with the reason is shown, with what to do.
func TestSaids(t *testing.T) {
	h := hostfiles.Host{Name: "h3", User: "u", Port: 99, Origin: "hosts.txt:7"}
	for _, c := range []struct{ said, reason, try string }{
		{"noise\nssh: connect to host h3 port 22: Connection timed out", "connect to host h3 port 22: Connection timed out", "ssh -p 99 u@h3"},
		{"noise\nu@h3: Permission denied (publickey).", "u@h3: Permission denied (publickey)", "ssh-copy-id -p 99 u@h3"},
		{"ssh: Could not resolve hostname h3: Name or service not known\r", "Could not resolve hostname h3: Name or service not known", "hosts.txt:7"},
		{"noise\nsomething new", "something new", "ssh -o BatchMode=yes -p 99 u@h3 true"},
		{"", "ended without a message", "ssh -o BatchMode=yes -p 99 u@h3 true"},
		{"Access denied by pam_slurm_adopt: no jobs\nConnection closed by 192.0.2.7 port 22", "Access denied by pam_slurm_adopt: no jobs", "salloc"},
		{"only members may log in\nConnection closed by 192.0.2.7 port 22", "only members may log in", "ssh -v -p 99 u@h3"},
		{"kex_exchange_identification: Connection closed by remote host", "kex_exchange_identification: Connection closed by remote host", "fanout"},
		{"@    WARNING: UNPROTECTED PRIVATE KEY FILE!    @\nPermissions 0644 for 'k' are too open.\nu@h3: Permission denied (publickey).",
			"Permissions 0644 for 'k' are too open", "chmod 600"},
		{"Host key verification failed.", "Host key verification failed", "ssh-keyscan -p 99 h3 "},
		{"@ WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED! @\nHost key verification failed.", "WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!", `ssh-keygen -R "[h3]:99"`},
		{"No ED25519 host key is known for [door]:2222 and you have requested strict checking.\nHost key verification failed.\nConnection closed by UNKNOWN port 65535",
			"No ED25519 host key is known for [door]:2222 and you have requested strict checking", "ssh-keyscan -p 2222 door "},
		{"No ED25519 host key is known for door and you have requested strict checking.", "No ED25519 host key is known for door and you have requested strict checking", "ssh-keyscan door "},
	} {
		if got := Said(h, c.said).Error(); !strings.HasPrefix(got, "ssh: "+c.reason+"; ") || !strings.Contains(got, c.try) {
			t.Errorf("%q gives %q; want %q and %q", c.said, got, c.reason, c.try)
		}
	}
}

func TestWarningsDoNotHideARefusal(t *testing.T) {
	const warning, closed = "** WARNING: connection is not using a post-quantum key exchange algorithm.", "Connection closed by UNKNOWN port 65535"
	for _, c := range []struct {
		stderr []string
		want   bool
	}{
		{[]string{warning, closed}, true},
		{[]string{"Warning: Permanently added 'h3' (ED25519) to the list of known hosts.", closed}, true},
		{[]string{warning}, false},
		{[]string{warning, "only members may log in", closed}, false},
	} {
		if got := (&Error{stderr: c.stderr}).isRefusal(); got != c.want {
			t.Errorf("%q: %v", c.stderr, got)
		}
	}
}
