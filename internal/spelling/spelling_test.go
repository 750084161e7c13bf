package spelling

import (
	"strings"
	"testing"
)

func TestNearest(t *testing.T) {
	known := []string{"bind-to", "fanout", "iface", "np", "port-range", "quality", "report", "resume", "skip-unreachable", "output-name", "output-dir", "wdir"}
	for name, want := range map[string]string{
		"qualitty": "quality", "uqality": "quality", "uqailty": "quality", "output": "output-dir output-name", "resumes": "resume", "fan-out": "fanout",
		"PORT_RANGE": "port-range", "unreachable": "skip-unreachable", "jpeg_quality": "quality",
		"width": "", "size": "", "rotate": "", "flatten": "", "recursive": "", "n": "", "": "",
	} {
		got := strings.Join(Nearest(name, known), " ")
		if got != want {
			t.Errorf("%q: %q, want %q", name, got, want)
		}
	}
}
