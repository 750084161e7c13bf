package listing_test

import (
	"errors"
	"strings"
	"testing"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/job/listing"
)

// No line of a list turns a secret into the name of a missing file.
func TestForeignAddressInList(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}, Admit: func(name string) (string, error) {
		if strings.HasPrefix(name, "abfss:") {
			return "", errors.New("unsupported")
		}
		return name, nil
	}}
	for _, dir := range []string{t.TempDir(), server.Address("in")} {
		for _, line := range []string{"abfss://h/a", "/vsicurl/https://h/a?x=SECRET", "'https://h/a?SECRET'", "a b/https://u:SECRET@h/a", "gs://h/a?SECRET\x00"} {
			err := c.Read(strings.NewReader(line), '\n', dir, func(_, name string) string { return name }, func(string, string) error { return nil })
			if err == nil || strings.Contains(err.Error(), "SECRET") {
				t.Errorf("%q: %v", line, err)
			}
		}
	}
}

// What Prefetch has learned stays until Entry asks, however late that is.
func TestPrefetchIsKept(t *testing.T) {
	server := remotetest.New(t, remotetest.S3)
	address := server.Address("a.png")
	server.Set(address, []byte("x"))
	c := &listing.Catalog{Store: anywhere.Store{Remote: server.Launcher()}}
	if err := c.Prefetch(t.Context(), func(found listing.Find) error { return found(address, "a.png") }, func(string, string) error { return nil }); err != nil {
		t.Fatal(err)
	}
	before := server.Counts()
	if e, err := c.Entry(t.Context(), address); err != nil || e.Size != 1 || server.Counts() != before {
		t.Errorf("%v: %+v after %+v", err, server.Counts(), before)
	}
}
