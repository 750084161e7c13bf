package bench

import (
	"bytes"
	"strings"
	"testing"

	"github.com/mattn/go-runewidth"
)

// fits checks that no line is wider than a terminal.
func fits(t *testing.T, text string) {
	t.Helper()
	for line := range strings.Lines(text) {
		if n := runewidth.StringWidth(strings.TrimSuffix(line, "\n")); n > Columns {
			t.Errorf("%d columns: %s", n, line)
		}
	}
}

// The tables fit a terminal with the series of 'bench figures', and wrap longer names.
func TestTablesFit(t *testing.T) {
	names := []string{
		"kernels/brightness-contrast/4096x4096/1", "kernels/blur:size=5 edges/4096x4096/1", "jobs/invert/ppm to ppm/8192x6144/2", yardstickName,
		"scaling/strong/blur:size=5,sigma=0 edges:low=100,high=200,l2=false of photo.jpg/1/2",
	}
	machine := &Machine{CPU: "Intel(R) Xeon(R) Platinum 8488C", Cores: 48, Kernel: "Linux 6.1.0-28-amd64", Arch: "amd64", KernelPath: "avx512"}
	from, to := &Figures{Version: "1.0", Date: "2026-11-01T12:00:00Z", Machine: machine}, &Figures{Machine: machine}
	for i, name := range names {
		was := Series{Name: name, Unit: "ms", LowerIsBetter: true}
		now := was
		for run := range 10 + i {
			was.Values, now.Values = append(was.Values, 1234+float64(run)), append(now.Values, 2345.6+float64(run))
		}
		if name == yardstickName { // the machine is as fast as before
			now.Values = was.Values
		}
		from.Series, to.Series = append(from.Series, was), append(to.Series, now)
	}
	d, err := Compare(from, to, 0.05, 1.1)
	if err != nil {
		t.Fatal(err)
	}
	d.Old.Path, d.New.Path = "bin/figures-0123abcd.json", "bin/figures-4567cdef.json"
	var b bytes.Buffer
	if err := d.Print(&b); err != nil {
		t.Fatal(err)
	}
	fits(t, b.String())
	for _, fact := range []string{"avx512 kernels", "1238", "2350", "FAILS", "0.000", "10+10", "14+14", "geometric mean of 4"} {
		if !strings.Contains(strings.Join(strings.Fields(b.String()), " "), fact) {
			t.Errorf("%q is missing", fact)
		}
	}
	t.Logf("\n%s", &b)
}
