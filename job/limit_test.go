package job

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/rankstats"
	"halorun/launcher/roster"
)

func TestVerdict(t *testing.T) {
	// Seconds of a job of ten, except for the share of the rows and megabytes.
	type host struct{ busy, cpu, compute, write, disk, share, mb, login float64 }
	working := host{busy: 9.5, cpu: 9.5, compute: 5, share: 0.3}
	waiting := host{busy: 2, cpu: 2, compute: 1, share: 0.3}
	sending := host{busy: 3, cpu: 3, compute: 1, share: 0.3, mb: 100}
	for name, c := range map[string]struct {
		figures
		loads     []host
		limit, on string
		advises   bool
	}{
		"alone":                  {figures{}, []host{working}, LimitComputing, "", false},
		"heavy work on PNG":      {figures{serial: true}, []host{working, working}, LimitComputing, "", false},
		"light work on PNG":      {figures{serial: true}, []host{{busy: 10, cpu: 10, compute: 1, share: 0.3, mb: 100}, waiting}, LimitDecoding, "h1", true},
		"PNG on one host":        {figures{serial: true}, []host{{busy: 6.5, cpu: 6.5, compute: 1, share: 1}}, LimitDecoding, "h1", true},
		"PNG, slow link":         {figures{serial: true}, []host{sending, waiting}, LimitNetwork, "h1", true},
		"head takes over":        {figures{}, []host{{busy: 10, cpu: 10, compute: 5, share: 0.9, mb: 9}, waiting}, LimitNetwork, "h1", true},
		"WebP":                   {figures{whole: true}, []host{{busy: 10, cpu: 10, write: 9, share: 0.3}, waiting}, LimitEncoding, "h1", true},
		"video":                  {figures{joined: true, headLeads: true}, []host{{busy: 5, cpu: 5, write: 5, mb: 100}, waiting, waiting}, LimitEncoding, "h1", true},
		"gzipped volume":         {figures{gzipped: true}, []host{{busy: 5, cpu: 5, mb: 100}, waiting}, LimitDecoding, "h1", true},
		"busy launcher":          {figures{}, []host{{cpu: 9, mb: 100}, waiting, waiting}, LimitComputing, "h1", true},
		"disk":                   {figures{}, []host{{busy: 2, disk: 8, mb: 100}, waiting}, LimitDisk, "h1", true},
		"pipe out":               {figures{}, []host{{busy: 2, write: 9, mb: 100}, waiting}, LimitDisk, "h1", true},
		"pipe in":                {figures{}, []host{{busy: 10, disk: 30}, working}, LimitDisk, "h1", false},
		"quota":                  {figures{}, []host{waiting, waiting, {busy: 10, cpu: 2, compute: 5, share: 0.3}}, LimitSlowHost, "h3", true},
		"old processor":          {figures{}, []host{working, {busy: 10, cpu: 10, compute: 5, share: 0.15}, working}, LimitSlowHost, "h2", false},
		"rows with detail":       {figures{}, []host{working, {busy: 10, cpu: 10, compute: 2.5, share: 0.15}, working}, LimitComputing, "", false},
		"head serves":            {figures{}, []host{{busy: 10, cpu: 10, compute: 5, share: 0.1}, working, working}, LimitComputing, "", false},
		"one picture":            {figures{}, []host{{mb: 100}, working, {}}, LimitComputing, "", true},
		"slow logins":            {figures{}, []host{working, {busy: 9, share: 0.3, login: 30}}, LimitStart, "", true},
		"disk of a host":         {figures{}, []host{waiting, {busy: 2, disk: 8}}, LimitDisk, "h2", true},
		"slow head":              {figures{}, []host{{busy: 10, cpu: 2, compute: 5, share: 0.3}, waiting, waiting}, LimitSlowHost, "h1", true},
		"video on all":           {figures{joined: true}, []host{working, working}, LimitComputing, "", false},
		"few blocks":             {figures{code: true}, []host{{busy: 9, compute: 9, share: 0.9, mb: 100}, {}}, LimitComputing, "", true},
		"no traffic":             {figures{}, []host{waiting, waiting}, LimitComputing, "", true},
		"gzip, slow link":        {figures{gzipped: true}, []host{sending, waiting}, LimitNetwork, "h1", true},
		"late hosts":             {figures{seconds: 10}, []host{{busy: 2, cpu: 2, share: 0.9}, {busy: 1, login: 7.8}}, LimitStart, "", true},
		"a late host, much work": {figures{seconds: 10}, []host{working, {busy: 9, cpu: 9, compute: 5, share: 0.3, login: 7.8}}, LimitComputing, "", false},
		"sending does not pay":   {figures{}, []host{{busy: 10, cpu: 10, compute: 5, share: 1}, {}}, LimitComputing, "h1", true},
		"no hosts":               {},
	} {
		for i, h := range c.loads {
			c.hosts = append(c.hosts, HostReport{Host: fmt.Sprint("h", i+1), Local: i == 0, ConnectSeconds: h.login, Load: Load{
				Threads: 1, CPUSeconds: h.cpu, BusySeconds: h.busy, WaitSeconds: 10 - h.busy, DiskSeconds: h.disk, BytesSent: int64(h.mb * 1e6),
				Share: h.share, steps: rankstats.Seconds{Compute: h.compute, Write: h.write},
			}})
		}
		r := Report{Hosts: c.hosts, Verdict: c.verdict(), figures: c.figures}
		if remedy := r.Remedy(); r.Limit != c.limit || r.LimitHost != c.on || c.advises != (remedy != "" && strings.Contains(remedy, c.on)) {
			t.Errorf("%s: %+v, %q", name, r.Verdict, remedy)
		}

		r.Events = []roster.Event{{Kind: roster.SetAside, Cause: roster.Slow}}
		if remedy := r.Remedy(); strings.Contains(remedy, "too few parts") {
			t.Errorf("%s, after a slow host: %q", name, remedy)
		}
	}
}

func TestRemedySuitsTheJob(t *testing.T) {
	hosts := func(n int, seconds float64) []HostReport {
		return slices.Repeat([]HostReport{{Load: Load{BusySeconds: seconds}}}, n)
	}
	for name, c := range map[string]struct {
		Report
		fact    string
		advised bool
	}{
		"a short decoder":     {Report{Hosts: hosts(1, 2), Verdict: Verdict{Limit: LimitDecoding}}, "convert", false},
		"hosts wait for it":   {Report{Hosts: hosts(2, 2), Verdict: Verdict{Limit: LimitDecoding}}, "convert", true},
		"they wait briefly":   {Report{Hosts: hosts(2, 0.5), Verdict: Verdict{Limit: LimitDecoding}}, "convert", false},
		"few blocks of code":  {Report{Hosts: hosts(2, 2), figures: figures{code: true}}, "block", true},
		"few tiles":           {Report{Hosts: hosts(2, 2)}, "block", false},
		"few images for code": {Report{Hosts: hosts(2, 2), figures: figures{code: true}, Images: new(ImagesReport)}, "block", false},
		"a video": {
			Report{Hosts: hosts(2, 2), figures: figures{joined: true}, Verdict: Verdict{Limit: LimitEncoding}}, "PyAV", true,
		},
	} {
		c.Waited = 0.9
		if got := c.Remedy(); strings.Contains(got, c.fact) != c.advised {
			t.Errorf("%s: %q", name, got)
		}
	}

	for input, named := range map[string]bool{"a.png": true, "-": false, "/dev/stdin": false} {
		if got := DecodingRemedy(input); strings.Contains(got, " "+input+" ") != named {
			t.Errorf("%s: %q", input, got)
		}
	}
}
