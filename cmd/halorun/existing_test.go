package main

import (
	"net/http"
	"testing"

	"halorun/ranks/storage/remote/remotetest"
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
