package anywhere_test

import (
	"bytes"
	"errors"
	"os"
	"syscall"
	"testing"

	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// adding returns the change that appends a word, unless it is there.
func adding(word string) func([]byte) ([]byte, error) {
	return func(old []byte) ([]byte, error) {
		if bytes.Contains(old, []byte(word)) {
			return nil, nil
		}
		return append(old, word...), nil
	}
}

func TestAmendKeepsTheChangeOfAQuickerProcess(t *testing.T) {
	server := remotetest.New(t, remotetest.Blob)
	s, name := anywhere.Store{Remote: server.Launcher()}, server.Address("list")
	for _, c := range []struct{ own, other, want string }{{"a", "x", "xa"}, {"b", "y", "xayb"}} {
		interfered := false
		must(t, s.Amend(t.Context(), name, true, func(old []byte) ([]byte, error) {
			if !interfered {
				interfered = true
				server.Set(name, []byte(string(old)+c.other))
			}
			return adding(c.own)(old)
		}))
		if got := storagetest.Get(t, s, name); string(got) != c.want {
			t.Errorf("%q, want %q", got, c.want)
		}
	}
}

func TestFailedAmendChangesNothing(t *testing.T) {
	server, dir := remotetest.New(t, remotetest.S3), t.TempDir()
	ctx, s := t.Context(), anywhere.Store{Remote: server.Launcher()}
	for _, name := range []string{dir + "/list", server.Address("list")} {
		must(t, s.Amend(ctx, name, false, adding("a")))
		err := s.Amend(ctx, name, false, func([]byte) ([]byte, error) { return []byte("half"), syscall.EINVAL })
		if got := storagetest.Get(t, s, name); !errors.Is(err, syscall.EINVAL) || string(got) != "a" {
			t.Errorf("%s has %q: %v", name, got, err)
		}
	}

	// What cannot be read must not count as empty.
	must(t, os.Mkdir(dir+"/folder", 0o777))
	for _, name := range []string{dir + "/folder", dir + "/missing/list", "s3://" + remotetest.MissingBucket + "/list"} {
		if s.Amend(ctx, name, false, func([]byte) ([]byte, error) { return nil, nil }) == nil {
			t.Errorf("%s counts as empty", name)
		}
	}
}

// Syncing fails for a file that is missing.
func TestOnlyADurableAmendSyncs(t *testing.T) {
	for _, durable := range []bool{false, true} {
		err := anywhere.Store{}.Amend(t.Context(), t.TempDir()+"/list", durable, func([]byte) ([]byte, error) { return nil, nil })
		if errors.Is(err, os.ErrNotExist) != durable {
			t.Errorf("durable %t: %v", durable, err)
		}
	}
}
