package cluster

import (
	"bytes"
	"runtime"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
)

// 'bench scaling' works on several hosts, whether the host that starts it has ranks or not. Only
// that host has the image. Unreachable hosts are reported.
func TestClusterScaling(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	l.Write(l.Shared("in.ppm"), harness.Image(401, 303, 3), 0o644)
	l.Run("h1", "cp", l.Shared("in.ppm"), "/tmp/in.ppm")
	for hosts, ranks := range map[string]string{"h1:1,h2:2,h3:1": "1,4", "h2:2,h3:2": "4"} {
		e := l.Halorun("h1", "bench", "scaling", "--host", hosts, "--ranks", ranks, "--repeat", "1", "--model", "--json", "--quiet", "--out", l.Shared("scaling"),
			"/tmp/in.ppm", "blur:size=5", "edges")
		if e.Status != 0 || e.Stderr != "" {
			t.Fatalf("%s: %+v", hosts, e)
		}
		s, err := parseStudy(e.Stdout)
		if err != nil {
			t.Fatal(err)
		}
		most := s.Points[len(s.Points)-1]
		if !s.Identical || len(s.Hosts) != strings.Count(hosts, ",")+1 || most.Bytes == 0 || most.Ceiling == 0 || most.Runs[0].Limit == "" || most.Hosts != len(s.Hosts) {
			t.Errorf("%s: %+v", hosts, s)
		}
		for _, h := range s.Hosts {
			if h.Cores != runtime.NumCPU() || h.Arch != runtime.GOARCH {
				t.Errorf("%s: %+v", hosts, h)
			}
		}
		if n := s.Model.Network; n.Kind != "hosts" || n.Latency <= 0 || n.BytesPerSecond <= 0 || len(n.Pairs) == 0 || n.Error != nil {
			t.Errorf("%s: %+v", hosts, n)
		}
	}
	if page := l.Read("h1", l.Shared("scaling/report.html")); !bytes.Contains(page, []byte("<dd>h3: ")) {
		t.Error("the page does not say which hosts there were")
	}

	// The hosts of one run do not join the next, although its job lasts long enough for that.
	l.Write(l.Shared("job.yaml"), []byte("input: /tmp/in.ppm\noutput: /tmp/out.ppm\nops: ['exec:command=sleep 1; cat']\n"), 0o644)
	l.AwaitHosts = true // the ranks are counted
	measured := l.Halorun("h1", "bench", "scaling", "--host", "h1,h2", "--repeat", "1", "--json", "--out", l.Shared("scaling"), "--job", l.Shared("job.yaml"))
	study, err := parseStudy(measured.Stdout)
	if err != nil || len(study.Points) != 2 {
		t.Fatalf("%+v, %v", measured, err)
	}
	for _, p := range study.Points {
		if p.Runs[0].Ranks != p.Ranks {
			t.Errorf("the run for %d ranks had %d", p.Ranks, p.Runs[0].Ranks)
		}
	}

	// Two names of the same machine count as one host.
	e := l.Halorun("h1", "bench", "scaling", "--host", "h2:1,10.77.0.2:1", "--ranks", "2", "--repeat", "1", "--json", "--quiet", "--out", l.Shared("scaling"), "/tmp/in.ppm", "invert")
	s, err := parseStudy(e.Stdout)
	if err != nil || len(s.Hosts) != 1 || s.Hosts[0].Slots != 2 || s.Hosts[0].Cores != runtime.NumCPU() || s.Points[0].Hosts != 1 || s.Points[0].Fullest != 2 {
		t.Errorf("%+v, %v", e, err)
	}
	l.Fails(4, "h1", []string{"bench", "scaling", "--host", "h1,nowhere", "--quiet", "--repeat", "1", "--out", l.Shared("none"), "/tmp/in.ppm", "invert"}, "nowhere")
}
