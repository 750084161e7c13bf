package links

import (
	"context"
	"errors"
	"iter"
	"os"
	"sync/atomic"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// looking counts the files that a host describes.
type looking struct {
	local.Store
	looks atomic.Int32
}

func (l *looking) Describe(ctx context.Context, name string) (storage.Info, error) {
	l.looks.Add(1)
	return l.Store.Describe(ctx, name)
}

func (*looking) Find(context.Context, string, func(string, bool) bool) iter.Seq2[storage.Info, error] {
	panic("the host lists the chunks")
}

// A host that trusts a sample reads no chunk but those of the survey, even if another has their
// size and time.
func TestHostsLookAtASample(t *testing.T) {
	dir, chunks := newZarr(t, 100)
	s := survey(t, dir+".zarray")
	s.ShareFingerprints()
	host := new(looking)
	if !s.IsHere(t.Context(), host) {
		t.Fatal("the very files are not here")
	}
	if n := host.looks.Load(); n > sampledFiles+1 {
		t.Errorf("%d looks for %d files", n, s.Files)
	}

	write(t, dir+"copy", make([]byte, len(chunks["0/0"])), then)
	must(t, os.Rename(dir+"copy", dir+"0/0"))
	write(t, dir+"0/6", []byte("new"), then)
	root, err := s.Open(t.Context(), host)
	must(t, err)
	defer root.Close()
	for name, want := range map[string]error{"0/0": storage.ErrUnseen, "0/6": storage.ErrUnseen, "0/2": nil} {
		if _, err := readAll(t.Context(), root, name); !errors.Is(err, want) {
			t.Errorf("%s: %v, want %v", name, err, want)
		}
	}
	if s.seemsHere(t.Context(), host) {
		t.Error("a sample with a copy passes")
	}
}
