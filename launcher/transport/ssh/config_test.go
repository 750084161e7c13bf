package ssh

import (
	"strings"
	"testing"
)

// The quick key exchange comes first unless the configuration chooses. None is added or removed.
func TestKexOption(t *testing.T) {
	const quantum, nist, old = "sntrup761x25519-sha512", "ecdh-sha2-nistp256", "diffie-hellman-group14-sha256"
	list := func(names ...string) string { return strings.Join(names, ",") }
	defaults := settings{"kexalgorithms": list(quantum, quickKex, nist, old)}
	for configured, want := range map[string]string{
		list(quantum, quickKex, nist, old):            "-o KexAlgorithms=" + list(quickKex, quantum, nist, old),
		list(quantum, quickKex, nist):                 "-o KexAlgorithms=" + list(quickKex, quantum, nist),
		list(quantum, quickKex, old):                  "",
		list(old, quantum, quickKex, nist):            "",
		list(quantum, nist, old):                      "",
		list(quantum, quickKex, nist, old, "another"): "",
		"": "",
	} {
		if got := strings.Join(settings{"kexalgorithms": configured}.kexOption(defaults), " "); got != want {
			t.Errorf("%q: option %q, expected %q", configured, got, want)
		}
	}
}
