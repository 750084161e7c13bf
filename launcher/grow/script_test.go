package grow

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestScript(t *testing.T) {
	for _, test := range []struct {
		text  string
		hosts int
		fact  string // of the error
	}{
		{`echo "vm[1-$1] slots=2"; echo $2; echo noise >&2`, 4, ""},
		{`echo; echo ' # none'`, 0, ""},
		{`echo vm1; echo quota >&2; exit 1`, 0, "quota"},
		{`echo '{"error": 1}'`, 0, "stdout:1"},
		{`yes | head -c 2000000`, 0, "bytes"},
		{`exec sleep 100`, 0, "--provider-timeout"},
	} {
		s := Script{Path: filepath.Join(t.TempDir(), "machines"), Timeout: time.Minute}
		if test.fact == "--provider-timeout" {
			s.Timeout = 300 * time.Millisecond
		}
		if err := os.WriteFile(s.Path, []byte("#!/bin/sh\n"+test.text), 0o700); err != nil {
			t.Fatal(err)
		}
		hosts, err := s.call(t.Context(), 3, []string{"old"}, func(int) {})
		if len(hosts) != test.hosts || (err == nil) != (test.fact == "") || err != nil && !strings.Contains(err.Error(), test.fact) {
			t.Errorf("%s: %v, %v", test.text, hosts, err)
		}
	}
}
