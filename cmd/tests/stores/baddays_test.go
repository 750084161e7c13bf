//go:build services

package stores

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
)

// badDay runs jobs on one store.
type badDay struct {
	*testing.T
	*cloudtest.Store
}

// TestServiceBadDays checks what users see when keys, names, rights or other writers are in the way.
func TestServiceBadDays(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]func(badDay){
		"refusals": badDay.refusals, "odd keys": badDay.oddKeys, "content types": badDay.contentTypes,
		"two jobs": badDay.twoJobs, "changed input": badDay.changedInput,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) { test(badDay{t, s}) })
		})
	}
}

// run returns the messages of a job that fails, or nil.
func (d badDay) run(env []string, args ...string) error {
	c := harness.Command(d.T, append([]string{"run", "-n", "2", "--quiet"}, args...)...)
	c.Env = append(os.Environ(), env...)
	if c.Run() != nil {
		return errors.New(strings.TrimSpace(fmt.Sprint(c.Stderr)))
	}
	return nil
}

func (d badDay) must(args ...string) {
	d.Helper()
	if err := d.run(d.Env(), args...); err != nil {
		d.Fatal(args, err)
	}
}

// through returns the variables for a proxy, which calls intercept first and passes a request on if that allows it.
func (d badDay) through(intercept func(http.ResponseWriter, *http.Request) (pass bool)) []string {
	proxy := &webtest.Server{}
	env := d.Behind(proxy).Env()
	store := proxy.Handler
	proxy.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if intercept(w, r) {
			store.ServeHTTP(w, r)
		}
	})
	return env
}

func (d badDay) leaves(names ...string) {
	d.Helper()
	slices.Sort(names)
	if got, open := d.List(""), d.Unfinished(); !slices.Equal(got, names) || len(open) > 0 {
		d.Errorf("objects %q, want %q; unfinished: %q", got, names, open)
	}
}

func inverted(ppm []byte) []byte {
	b := bytes.Clone(ppm)
	for i := bytes.Index(b, []byte("255\n")) + 4; i < len(b); i++ {
		b[i] = ^b[i]
	}
	return b
}

func (d badDay) refusals() {
	folder := d.TempDir()
	input := filepath.Join(folder, "a.ppm")
	if err := os.WriteFile(input, harness.Image(64, 64, 3), 0o666); err != nil {
		d.Fatal(err)
	}
	wrongKey := *d.Store
	wrongKey.Secret = "d3Jvbmcga2V5"
	readOnly := d.through(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet || r.Method == http.MethodHead {
			return true
		}
		io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusForbidden)
		fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", map[string]string{"az": "AuthorizationPermissionMismatch", "s3": "AccessDenied"}[d.Scheme])
		return false
	})
	type mistake struct {
		env          []string
		folder, fact string
		readable     bool
	}
	mistakes := []mistake{
		{env: wrongKey.Env(), folder: d.Folder, fact: "key"},
		{env: d.Env(), folder: d.Scheme + "://missing", fact: "create"},
		{env: readOnly, folder: d.Folder, fact: "403", readable: true},
	}
	for _, m := range mistakes {
		jobs := [][]string{{input, m.folder + "/b.tif"}, {input, m.folder + "/b.zarr"}, {folder, m.folder + "/out/"}}
		if !m.readable {
			jobs = append(jobs, []string{m.folder + "/a.ppm", filepath.Join(folder, "b.ppm")})
		}
		for _, names := range jobs {
			// A rank that began to compute would end the job with another message.
			err := d.run(m.env, "--inject", "kill:at=compute", "--max-restarts", "0", names[0], names[1], "invert")
			if !testfacts.States(err, m.folder, m.fact) || strings.Contains(err.Error(), d.Secret) || strings.Contains(err.Error(), wrongKey.Secret) {
				d.Errorf("%s, %q: %v", m.fact, names, err)
			}
		}
	}
	d.leaves()
	if left, _ := os.ReadDir(folder); len(left) != 1 {
		d.Errorf("local files: %v", left)
	}
}

func (d badDay) oddKeys() {
	original := harness.Image(40, 30, 3)
	keys := []string{"a b+c%20d.ppm", "é日本?#&=.ppm", "a..b/c..d.ppm"}
	if d.Scheme == "az" { // MinIO refuses these
		keys = append(keys, "../up.ppm", "a//b.ppm")
	}
	var all []string
	for _, key := range keys {
		d.must(d.Put("in/"+key, original), d.Address("one/"+key), "invert")
		all = append(all, "in/"+key, "one/"+key, "many/"+key)
	}
	d.must(d.Address("in/"), d.Address("many/"), "invert")
	d.leaves(all...)
	for _, name := range all {
		if !strings.HasPrefix(name, "in/") && !bytes.Equal(d.Get(name), inverted(original)) {
			d.Errorf("%s has other bytes", name)
		}
	}
}

func (d badDay) contentTypes() {
	input := d.Put("in/a.ppm", harness.Image(40, 30, 3))
	d.must("--format", "webp", d.Address("in/"), d.Address("many/"), "invert")
	d.must("--format", "cog", input, d.Address("cog"), "invert")
	for _, name := range []string{"a.png", "a.jpg", "a.dzi"} {
		d.must(input, d.Address(name), "invert")
	}
	for name, want := range map[string]string{"many/a.webp": "image/webp", "cog": "image/tiff", "a.png": "image/png", "a.jpg": "image/jpeg", "a.dzi": "application/xml"} {
		if got := d.Header(name).Get("Content-Type"); !strings.HasPrefix(got, want) {
			d.Errorf("%s has the type %s", name, got)
		}
	}
}

// The second job runs from start to end while the first one sends its parts.
func (d badDay) twoJobs() {
	original := harness.Image(2000, 2000, 3)
	input, output := d.Put("a.ppm", original), d.Address("b.ppm")
	var parts atomic.Int32
	var second error
	first := d.run(d.through(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut && r.ContentLength > 1<<20 && parts.Add(1) == 2 {
			// Another state folder stands for another head.
			second = d.run(append(d.Env(), "XDG_STATE_HOME="+d.TempDir()), input, output, "invert", "invert")
		}
		return true
	}), input, output, "invert")
	want := inverted(original)
	if first != nil {
		want = original
	}
	if parts.Load() < 2 || second != nil || first != nil && !strings.Contains(first.Error(), "another job") || !bytes.Equal(d.Get("b.ppm"), want) {
		d.Errorf("%d parts; first job: %v; second job: %v", parts.Load(), first, second)
	}
}

func (d badDay) changedInput() {
	original := harness.Image(2000, 1000, 3)
	input := d.Put("a.ppm", original)
	var changed atomic.Bool
	err := d.run(d.through(func(_ http.ResponseWriter, r *http.Request) bool {
		var from int
		fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &from)
		if from > len(original)/3 && !changed.Swap(true) {
			d.Put("a.ppm", inverted(original))
		}
		return true
	}), input, d.Address("b.ppm"), "invert")
	if !testfacts.States(err, input, "changed") {
		d.Error(err)
	}
	d.leaves("a.ppm")
}
