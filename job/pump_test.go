package job

import (
	"cmp"
	"context"
	"errors"
	"os"
	"syscall"
	"testing"

	"halorun/internal/files"
	"halorun/internal/files/filestest"
)

func TestStreamReportsAnErrorAtClose(t *testing.T) {
	p, err := newPump(filestest.OnFullShare(t))
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	_, err = p.out.WriteString("P5")
	if err = cmp.Or(err, p.flush(t.Context())); !files.IsFull(err) {
		t.Errorf("the stream ends with %v", err)
	}
}

// A stream gets each byte once, however much a lost sink has written.
func TestStreamSurvivesItsSink(t *testing.T) {
	s := newImageSite(t)
	to, err := os.Create(s.Output)
	s.must(err)
	defer to.Close()
	p, err := newPump(to)
	s.must(err)
	defer p.close()

	for _, written := range []string{"abc", "a", "abcde", "abcdefg"} {
		p.restart()
		_, err := p.out.WriteString(written)
		s.must(err)
	}
	s.must(p.flush(t.Context()))
	if s.read("out.pgm") != "abcdefg" {
		t.Errorf("the stream has %q", s.read("out.pgm"))
	}

	ended, end := context.WithCancel(t.Context())
	end()
	if err := p.flush(ended); err != context.Canceled {
		t.Errorf("the stream of a stopped job ends with %v", err)
	}
}

// Only a reader of stdout that has left ends a job silently.
func TestErrorsOfAStream(t *testing.T) {
	for _, c := range []struct {
		why            error
		stdout, unread bool
	}{{syscall.EPIPE, true, true}, {syscall.EPIPE, false, false}, {syscall.ENOSPC, true, false}} {
		o := &output{stdout: c.stdout, pump: &pump{err: c.why}}
		if err := o.commit(t.Context(), false); !errors.Is(err, c.why) || isA[*Unread](err) != c.unread {
			t.Errorf("%+v: %T, %[2]v", c, err)
		}
	}
}
