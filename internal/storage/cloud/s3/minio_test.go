//go:build services

package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/lease"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

func connect(t *testing.T, folder *cloudtest.Store, changes string) remote.Service {
	s, err := New(webtest.Client(), "", variables(strings.Join(folder.Env(), " ")+" "+changes))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestServiceLaws(t *testing.T) {
	for _, rate := range []float64{0, 0.2} {
		t.Run(fmt.Sprint("faults ", rate), func(t *testing.T) {
			t.Parallel()
			folder := cloudtest.S3(t).Behind(&webtest.Server{Seed: testsample.Seed(t), Rate: rate})
			s := connect(t, folder, "")
			launcher := remote.New(webtest.Client(), func(context.Context, string) (remote.Service, error) { return s, nil })
			storagetest.LawsWith(t, launcher, remotetest.Rank(launcher), folder.Address)
			storagetest.BackendLaws(t, lease.Store{Store: launcher}, folder.Address)
			if left := folder.Unfinished(); left != nil {
				t.Errorf("uploads are left: %q", left)
			}
		})
	}
}

// use sends a signed request, as a rank does.
func use(t *testing.T, s remote.Service, n remote.Need, body []byte) error {
	g, err := s.Sign(t.Context(), n)
	if err != nil {
		return err
	}
	r, _ := http.NewRequest(map[bool]string{false: http.MethodGet, true: http.MethodPut}[n.Write], g.URL, bytes.NewReader(body))
	answer, err := webtest.Client().RoundTrip(r)
	if err != nil || answer.StatusCode == http.StatusOK {
		return err
	}
	text := new(bytes.Buffer)
	text.ReadFrom(answer.Body)
	_, code, _ := strings.Cut(text.String(), "<Code>")
	code, _, _ = strings.Cut(code, "<")
	return s.Explain(n, answer.StatusCode, code)
}

func TestServiceKeys(t *testing.T) {
	folder := cloudtest.S3(t)
	s := connect(t, folder, "AWS_REGION=")
	names := []string{"%2e%2e/a", "100%", "a b", "a&<b>", "a+b", "a..b", "a.b", "a/b", "a?b=c#d", "写真/ü"}
	var addresses, listed []string
	for _, name := range names {
		addresses = append(addresses, folder.Address(name))
		if err := use(t, s, remote.Need{Name: folder.Address(name), Write: true}, []byte(name)); err != nil || string(folder.Get(name)) != name {
			t.Error(name, err)
		}
	}
	for info, err := range s.List(t.Context(), folder.Address(""), false) {
		listed = append(listed, info.Name)
		if err != nil || `"`+info.Tag+`"` != folder.Header(strings.TrimPrefix(info.Name, folder.Address(""))).Get("ETag") {
			t.Error(info, err)
		}
	}
	if !slices.Equal(listed, addresses) {
		t.Errorf("%q", listed)
	}
	// MinIO has no such keys. They must not become others.
	for _, name := range []string{"x/../y", "x//y"} {
		if err := use(t, s, remote.Need{Name: folder.Address(name), Write: true}, nil); !testfacts.States(err, name) {
			t.Error(name, err)
		}
	}
	if err := s.Remove(t.Context(), append(addresses, folder.Address("missing"))...); err != nil || folder.List("") != nil {
		t.Error(err, folder.List(""))
	}
}

func TestServiceUploads(t *testing.T) {
	folder, ctx := cloudtest.S3(t), t.Context()
	s, name := connect(t, folder, ""), folder.Put("a b+.tif", []byte("old"))
	parts := []storage.Part{{Number: 2, Size: 5 << 20}, {Number: 10000, Size: 3}}
	var uploads [2]remote.Upload
	for i := range uploads {
		id, err := s.Begin(ctx, name, "image/tiff")
		uploads[i] = remote.Upload{Name: name, ID: id}
		for _, p := range parts {
			err = errors.Join(err, use(t, s, remote.Need{Name: name, Write: true, Upload: id, Part: p}, bytes.Repeat([]byte{byte(i)}, int(p.Size))))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := s.CheckWrite(ctx, name); err != nil || string(folder.Get("a b+.tif")) != "old" {
		t.Error(err)
	}
	for range 2 {
		if err := s.Complete(ctx, uploads[0], parts); err != nil {
			t.Error(err)
		}
		if err := s.Abort(ctx, uploads[1]); err != nil {
			t.Error(err)
		}
	}
	if err := s.Complete(ctx, uploads[1], parts); !errors.Is(err, storage.ErrPartsLost) {
		t.Error(err)
	}
	if _, err := s.Parts(ctx, uploads[1]); !errors.Is(err, fs.ErrNotExist) {
		t.Error(err)
	}
	if !bytes.Equal(folder.Get("a b+.tif"), make([]byte, 5<<20+3)) || folder.Header("a b+.tif").Get("Content-Type") != "image/tiff" || folder.Unfinished() != nil {
		t.Error(folder.Header("a b+.tif"), folder.Unfinished())
	}
}

func TestServiceOtherRegion(t *testing.T) {
	folder := cloudtest.S3(t)
	for _, first := range []func(*remote.Store) error{
		func(s *remote.Store) error { return s.CheckWrite(t.Context(), folder.Address("a"), nil) },
		func(s *remote.Store) error { return put(t, s, folder.Address("a")) },
	} {
		s := connect(t, folder, "AWS_REGION=eu-west-1")
		if err := first(remote.New(webtest.Client(), func(context.Context, string) (remote.Service, error) { return s, nil })); err != nil {
			t.Error(err)
		}
	}
}

func TestServiceRefusals(t *testing.T) {
	folder := cloudtest.S3(t)
	there := folder.Put("a", nil)
	for _, c := range []struct{ changes, name, fact string }{
		{"AWS_ACCESS_KEY_ID=other", there, "AWS_ACCESS_KEY_ID"},
		{"AWS_SECRET_ACCESS_KEY=other", there, "AWS_SECRET_ACCESS_KEY"},
		{"AWS_SESSION_TOKEN=other", there, "token"},
		{"AWS_NO_SIGN_REQUEST=YES", there, "credentials"},
		{"", "s3://missing/a", `"missing"`},
	} {
		s := connect(t, folder, c.changes)
		failures := []error{s.CheckWrite(t.Context(), c.name), use(t, s, remote.Need{Name: c.name}, nil)}
		for _, err := range s.List(t.Context(), c.name, true) {
			failures = append(failures, err)
		}
		for _, err := range failures {
			if !testfacts.States(err, c.name, c.fact) || errors.Is(err, fs.ErrNotExist) || strings.Contains(err.Error(), folder.Secret) {
				t.Errorf("%+v: %v", c, err)
			}
		}
	}
}
