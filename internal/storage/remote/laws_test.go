package remote_test

import (
	"fmt"
	"net/http"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testsample"
)

func TestLaws(t *testing.T) {
	for _, flavour := range remotetest.Flavours {
		for _, rate := range []float64{0, 0.2} {
			t.Run(fmt.Sprint(flavour, " with faults ", rate), func(t *testing.T) {
				t.Parallel()
				server, seed := remotetest.New(t, flavour), testsample.Seed(t)
				server.PageSize = 2
				server.Wrap(func(h http.Handler) http.Handler { return &webtest.Server{Handler: h, Seed: seed, Rate: rate} })
				launcher := server.Launcher()
				storagetest.LawsWith(t, launcher, remotetest.Rank(launcher), server.Address)
				if n := server.Uploads(); n > 0 {
					t.Errorf("%d uploads are left", n)
				}
			})
		}
	}
}
