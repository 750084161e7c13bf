package cluster

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
)

// New hosts pass the program on, so the head sends it only a few times.
func TestClusterPassesProgramOn(t *testing.T) {
	l := harness.NewLab(t, 9)
	hosts := strings.Fields("h2 h3 h4 h5 h6 h7 h8 h9")
	onAll := func(script string) {
		for _, h := range hosts {
			l.Run(h, "sh", "-c", script)
		}
	}
	l.Write(l.Shared("in.ppm"), harness.Image(64, 64, 3), 0o644)
	// copies runs a job, and returns how often the head and the other hosts sent the program. A source
	// must give its only port back to its rank.
	copies := func() (byHead, byOthers int) {
		head, others := sentBy(l, "h1"), sentBy(l, hosts...)
		l.Must("h1", "run", l.Shared("in.ppm"), l.Shared("out.ppm"), "invert", "--host", strings.Join(hosts, ","),
			"--port-range", "20000", "--iface", "eth0", "--report", l.Shared("r.json"))
		size := 0
		for _, h := range l.Report().Hosts {
			size = max(size, h.SentBytes)
		}
		return (sentBy(l, "h1") - head) / size, (sentBy(l, hosts...) - others) / size
	}

	if head, others := copies(); head > 5 || others < 3 {
		t.Errorf("the head sent %d copies, and other hosts %d", head, others)
	}

	onAll("rm -r .cache")
	var c check
	e := l.Halorun("h1", "hosts", "check", "--host", strings.Join(hosts[:6], ","), "--json")
	if err := json.Unmarshal([]byte(e.Stdout), &c); err != nil || !c.OK ||
		slices.ContainsFunc(c.Hosts, func(h hostCheck) bool { return !h.Local && h.Program != "sent" }) {
		t.Errorf("%v: %+v", err, e)
	}

	onAll("rm -rf .cache; mkdir -p " + l.Shared("cache") + "; ln -s " + l.Shared("cache") + " .cache")
	if head, others := copies(); head > 5 || others > 0 {
		t.Errorf("with one cache folder, the head sent %d copies, and other hosts %d", head, others)
	}

	// Ranks need the same port, so the firewall opens when all hosts have the program.
	onAll("rm .cache; nft 'add table inet wall; add chain inet wall in { type filter hook input priority 0; }; add rule inet wall in tcp dport 20000 drop'")
	opened := make(chan struct{})
	go func() {
		defer close(opened)
		deadline := time.Now().Add(30 * time.Second)
		for _, h := range hosts {
			for found := []string(nil); found == nil && time.Now().Before(deadline); time.Sleep(5 * time.Millisecond) { // polling other processes
				found, _ = filepath.Glob(l.Path(h, "/root/.cache/halorun/*/halorun"))
			}
		}
		for _, h := range hosts {
			if err := l.Command(h, "nft", "delete table inet wall").Run(); err != nil {
				t.Error(err)
			}
		}
	}()
	defer func() { <-opened }()
	if head, others := copies(); head != len(hosts) || others > 0 {
		t.Errorf("with a firewall, the head sent %d copies, and other hosts %d", head, others)
	}
}

// sentBy returns how many bytes some hosts have sent so far.
func sentBy(l *harness.Lab, hosts ...string) (sum int) {
	for _, h := range hosts {
		_, counters, _ := strings.Cut(l.Run(h, "cat", "/proc/net/dev"), "eth0:")
		n, _ := strconv.Atoi(strings.Fields(counters)[8])
		sum += n
	}
	return sum
}
