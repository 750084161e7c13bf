//go:build services

package stores

import (
	"bytes"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/web/webtest"
)

// TestSoakOutage takes a store away from a job that has INPUT, OUTPUT and its checkpoints there. The outage begins with the
// first checkpoint, and lasts for HALORUN_SOAK_SECONDS, but at most 10 minutes.
func TestSoakOutage(t *testing.T) {
	t.Parallel()
	seconds, err := strconv.Atoi(os.Getenv("HALORUN_SOAK_SECONDS"))
	if err != nil {
		t.Skip("only 'make soak' sets HALORUN_SOAK_SECONDS")
	}
	outage := min(time.Duration(seconds)*time.Second, 10*time.Minute)
	in := harness.Image(1600, 1600, 3)
	want := harness.ResultOf(t, in, "png", "blur")
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		var mu sync.Mutex
		var end time.Time
		proxy := &webtest.Server{Choose: func(n int, r *http.Request) webtest.Fault {
			mu.Lock()
			defer mu.Unlock()
			if end.IsZero() && r.Method == http.MethodPut && strings.Contains(r.URL.Path, ".seg.") {
				end = time.Now().Add(outage)
			}
			if time.Now().After(end) {
				return webtest.None
			}
			return []webtest.Fault{webtest.Reset, webtest.Busy, webtest.Reset, webtest.Stall}[n%4]
		}}
		cmd := harness.DelayedCommand(t, outage, "run", "-n", "2", "--checkpoint", "all", "--tile-rows", "16", "--inject", "slow:at=compute",
			s.Put("in.ppm", in), s.Address("out.png"), "blur")
		h := startAsHead(t, s.Behind(proxy), cmd)
		h.ends(0)
		mu.Lock()
		defer mu.Unlock()
		if end.IsZero() || !bytes.Equal(s.Get("out.png"), want) {
			t.Errorf("no outage, or other bytes: %s", &h.said)
		}
		t.Logf("after %v without the store: %s", outage, &h.said)
	})
}
