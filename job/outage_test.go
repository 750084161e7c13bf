package job_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
)

// The commit fails far more often than a request is repeated before a job has begun.
func TestCommitWaitsForStore(t *testing.T) {
	a := newAlbum(t, remotetest.S3, "a.ppm")
	var attempts atomic.Int32
	a.Wrap(func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.HasSuffix(r.URL.Path, "/out.png") && attempts.Add(1) < 50 {
				w.WriteHeader(http.StatusServiceUnavailable)
			} else {
				next.ServeHTTP(w, r)
			}
		})
	})
	_, err := a.run(a.Address("in/a.ppm"), a.Address("out.png"), func(o *job.Request) {
		o.Many, o.InProcess, o.Checkpoint = nil, true, job.Checkpoint{}
	})
	if _, _, ok := a.Object(a.Address("out.png")); err != nil || !ok {
		t.Error(err, ok)
	}
}
