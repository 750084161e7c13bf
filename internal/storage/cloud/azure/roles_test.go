package azure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web"
	"halorun/internal/testutil/testfacts"
)

// roleAccount accepts all requests, except those for which refuses reports a missing role.
func roleAccount(refuses func(*http.Request) bool) mock {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Body != nil {
			io.Copy(io.Discard, r.Body)
		}
		switch {
		case r.Method == http.MethodPost:
			fmt.Fprintf(w, "<UserDelegationKey><SignedExpiry>%s</SignedExpiry><Value>%s</Value></UserDelegationKey>", stamp(time.Now().Add(keyLife)), secret)
		case refuses(r):
			w.Header().Set("X-Ms-Error-Code", "AuthorizationPermissionMismatch")
			w.WriteHeader(http.StatusForbidden)
		case r.URL.Query().Get("comp") == "list":
			fmt.Fprint(w, `<EnumerationResults><Blobs><Blob><Name>a</Name><VersionId>1</VersionId></Blob></Blobs></EnumerationResults>`)
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusAccepted)
		default:
			w.Header().Set("ETag", `"1"`)
			w.WriteHeader(http.StatusCreated)
		}
	}
}

func TestMissingRole(t *testing.T) {
	const (
		name      = "az://box/a"
		withToken = "_ACCOUNT=acct _ACCESS_TOKEN=" + secret
		lasting   = 24 * time.Hour
	)
	type stores struct {
		head, rank *remote.Store
		purger     remote.Purger
	}
	put := func(s *remote.Store) error {
		_, err := s.Put(context.Background(), name, 1, storage.Bytes([]byte{1}), remote.Condition{})
		return err
	}
	var (
		headWrites  = func(s stores) error { return put(s.head) }
		rankWrites  = func(s stores) error { return put(s.rank) }
		headDeletes = func(s stores) error { return s.head.Remove(context.Background(), name) }
		headPurges  = func(s stores) error {
			return s.purger.Purge(context.Background(), name, func(string) bool { return true })
		}
	)
	for what, c := range map[string]struct {
		variables           string
		unproved, beforeJob bool
		age, refusal        time.Duration // since the first write, and from then on
		act                 func(stores) error
		fails               bool
		within              time.Duration
	}{
		"head":           {variables: withToken, refusal: 10 * time.Minute, act: headWrites, within: 11 * time.Minute},
		"rank":           {variables: withToken, refusal: 10 * time.Minute, act: rankWrites, within: 11 * time.Minute},
		"delete":         {variables: withToken, refusal: 10 * time.Minute, act: headDeletes, within: 11 * time.Minute},
		"before the job": {variables: withToken, beforeJob: true, refusal: 10 * time.Second, act: headWrites, within: time.Minute},
		"revoked early":  {variables: withToken, refusal: lasting, act: rankWrites, fails: true, within: 16 * time.Minute},
		"revoked later":  {variables: withToken, age: time.Hour, refusal: lasting, act: rankWrites, fails: true},
		"never written":  {variables: withToken, unproved: true, refusal: lasting, act: rankWrites, fails: true},
		"versions":       {variables: withToken, refusal: lasting, act: headPurges, fails: true},
		"SAS":            {variables: withSAS, refusal: lasting, act: headDeletes, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var until time.Time
			client := web.New()
			client.Transport = roleAccount(func(r *http.Request) bool {
				// Probes pass only for the head, as if it had found another server than the rank.
				isProbe := strings.HasSuffix(r.URL.RawQuery, "blockid=-")
				return time.Now().Before(until) && r.Method != http.MethodGet && !isProbe
			})
			s, err := New(client, "", environment(c.variables))
			if err != nil {
				t.Fatal(err)
			}
			head := remote.New(client, func(context.Context, string) (remote.Service, error) { return s, nil })
			head.AllowWrites(name)
			rank := remotetest.Rank(head)
			if !c.fails {
				rank.Client().Host = "far"
				rank.Client().Transport = roleAccount(func(*http.Request) bool { return time.Now().Before(until) })
			}
			if !c.unproved {
				if err := put(head); err != nil {
					t.Fatal(err)
				}
			}
			if !c.beforeJob {
				head.Wait(t.Context(), nil, false)
			}
			time.Sleep(c.age) // on the clock of synctest

			began := time.Now()
			until = began.Add(c.refusal)
			err = c.act(stores{head, rank, s.(remote.Purger)})
			isExplained := errors.Is(err, fs.ErrPermission) && testfacts.States(err, "has no right")
			if (err != nil) != c.fails || (c.fails && !isExplained) {
				t.Errorf("%s: %v", what, err)
			}
			if took := time.Since(began); took > c.within {
				t.Errorf("%s: took %v", what, took)
			}
		})
	}
}
