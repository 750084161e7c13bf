package remote_test

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

type plainURLs struct{ remote.Service }

func (plainURLs) Sign(_ context.Context, n remote.Need) (remote.Grant, error) {
	return remote.Grant{URL: n.Name}, nil
}

// endless gives so many bytes each second.
type endless int

func (e endless) Read(b []byte) (int, error) {
	<-time.After(time.Second)
	return min(len(b), int(e)), nil
}

func (e endless) answer(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, ContentLength: -1, Body: io.NopCloser(e)}, nil
}

// A URL of a list fails by itself. Only a server whose other URLs fail, too, is waited for.
func TestOneBadURL(t *testing.T) {
	const good, bad = "http://images.test/good.png", "http://images.test/bad/bad.png"
	for name, c := range map[string]struct {
		fault       route
		all         bool
		least, most time.Duration
	}{
		"status 500":  {fault: always(http.StatusInternalServerError), most: 45 * time.Second},
		"silent":      {fault: faults["silent"], most: 45 * time.Second},
		"trickles":    {fault: endless(1).answer, most: 45 * time.Second},
		"has no end":  {fault: endless(4096).answer, most: 3 * time.Minute},
		"all are bad": {fault: faults["busy"], all: true, least: 14 * time.Minute, most: time.Hour},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, broken := web.New(), false
			client.Transport = route(func(r *http.Request) (*http.Response, error) {
				if broken || strings.Contains(r.URL.Path, "bad") {
					return c.fault(r)
				}
				return always(http.StatusOK)(r)
			})
			s := remote.New(client, func(context.Context, string) (remote.Service, error) { return plainURLs{}, nil })
			s.Wait(t.Context(), nil, true)
			if _, err := s.Describe(t.Context(), good); err != nil {
				t.Fatal(err)
			}

			broken = c.all
			began := time.Now()
			_, err := s.Describe(t.Context(), bad)
			if took := time.Since(began); err == nil || took < c.least || took > c.most {
				t.Errorf("%s: after %v: %v", name, took, err)
			}
		})
	}
}
