package cluster

import (
	"net/http"
	"sync/atomic"
	"testing"

	"halorun/cmd/tests/harness"
)

// The spare takes over from an evicted host, and the head from the last one.
func TestClusterNotices(t *testing.T) {
	t.Parallel()
	l := harness.NewInstalledLab(t, 3)
	var evicted atomic.Value
	evicted.Store("vm-h2")
	for _, h := range []string{"h1", "h2", "h3"} {
		go http.Serve(l.Listen(h, "127.0.0.1:8099"), harness.CloudOf("vm-"+h, evicted.Load))
	}
	job, finish := startSlowJob(t, l, "--host", "h2", "--spare", "h3:2", "--notice-url", "http://127.0.0.1:8099/")
	job.Await("h3", "joined")
	job.Await("h2", "left")
	evicted.Store("vm-h3")
	job.Await("h3", "left")
	finish()
}
