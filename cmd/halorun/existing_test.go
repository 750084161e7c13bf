package main

import (
	"net/http"
	"strings"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/launcher/jobs"
)

// An OUTPUT counts as missing only if the store says so, or will not say.
func TestExistingAddress(t *testing.T) {
	for status, passes := range map[int]bool{http.StatusNotFound: true, http.StatusForbidden: true, http.StatusBadRequest: false} {
		s := remotetest.New(t, remotetest.S3)
		s.Wrap(func(http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		})
		var o runOptions
		o.Output, o.Store.Remote = s.Address("a.png"), s.Launcher()
		if err := o.checkExisting(t.Context()); (err == nil) != passes {
			t.Errorf("status %d: %v", status, err)
		}
	}
}

func TestResumeRemovesTimeout(t *testing.T) {
	j := &jobs.Job{Flags: map[string][]string{"timeout": {"1h0m0s"}}}
	if args := resumed(j, map[string][]string{"timeout": {"0s"}}, false); strings.Contains(strings.Join(args, " "), "timeout") {
		t.Error(args)
	}
}
