package hostwatch

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"halorun/hostfiles"
	"halorun/launcher/roster"
)

// fleet notes its changes: +host:slots, -host, ?host for a failure, and ! for a warning.
type fleet struct {
	sync.Mutex
	ranks map[string]int // 0: lost
	notes []string
}

func (f *fleet) Add(ctx context.Context, hosts ...hostfiles.Host) error {
	h := hosts[0]
	if h.Name == "mute" {
		<-ctx.Done()
		return ctx.Err()
	}
	time.Sleep(time.Millisecond)
	f.Lock()
	defer f.Unlock()
	switch {
	case h.Name == "down":
		f.ranks[h.Name], f.notes = 0, append(f.notes, "?down")
		return errors.New("unreachable")
	case f.ranks[h.Name] >= h.Slots:
		return roster.ErrWorking
	}
	f.ranks[h.Name], f.notes = h.Slots, append(f.notes, fmt.Sprint("+", h.Name, ":", h.Slots))
	return nil
}

func (f *fleet) Remove(_ context.Context, hosts ...hostfiles.Host) error {
	f.Lock()
	defer f.Unlock()
	switch {
	case hosts[0].Name == "head":
		return roster.ErrHead
	case len(f.ranks) == 1:
		return roster.ErrLastHost
	}
	delete(f.ranks, hosts[0].Name)
	f.notes = append(f.notes, "-"+hosts[0].Name)
	return nil
}

func (f *fleet) Hosts() (all []roster.HostStatus) {
	f.Lock()
	defer f.Unlock()
	for name, n := range f.ranks {
		s := roster.HostStatus{Host: hostfiles.Host{Name: name}, State: roster.StateWorking, Ranks: make([]int, n)}
		if n == 0 {
			s.State = roster.StateLost
		}
		all = append(all, s)
	}
	return all
}

func (f *fleet) note(text string) {
	f.Lock()
	defer f.Unlock()
	f.notes = append(f.notes, text)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// In the texts, a semicolon is a line break. A bar stands between edits, and after their effects.
func TestEdits(t *testing.T) {
	for _, c := range []struct{ name, working, texts, want string }{
		{"add before remove", "a", "a;|b:2;", "+b:2 -a |"},
		{"more slots", "a,b", "a;b;|b:3;", "+b:3 -a |"},
		{"fewer slots", "a,b:2,c:2", "a;b:2;c:2;|b;c;", "-b +b:1 -c +c:1 -a |"},
		{"unused slots", "a", "a:4;b;|a:2;b;c;", "+c:1 |"},
		{"unused host takes over", "a", "a;b;|b;", "+b:1 -a |"},
		{"added by other means", "a,b,x", "a;b;|a;", "-b |"},
		{"removed by other means", "a", "a;b;|a;b;c;", "+c:1 |"},
		{"head", "head,a", "head;a;|a;|a;b;", "! | +b:1 |"},
		{"last host", "a:2", "a:2;|a;|a;b;", "! | +b:1 -a +a:1 |"},
		{"failed host", "a,b", "a;b;|a;down;|a;down;#;", "?down ! | ?down -b |"},
		{"script that pauses", "a,b", "a;b:2;|a;#soon;|a;b:2;", "| |"},
		{"slow host", "a", "a;|a;mute;|a;mute;b;", "| +b:1 |"},
		{"wrong files", "a,b2", "a;b2;|||a:x;|a;b|v[1-999]:9;|DELETE|a;b2;|DELETE", "! | | ! | ! | ! | ! | | ! |"},
		{"no last line break", "a", "a|a;b:2|a;b|a", "+b:2 | ! | -b |"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				path, texts := filepath.Join(t.TempDir(), "hosts"), strings.Split(strings.ReplaceAll(c.texts, ";", "\n"), "|")
				must(t, os.WriteFile(path, []byte(texts[0]), 0o666))
				listed, _ := hostfiles.Read(path)
				working, _ := hostfiles.ParseList(c.working)
				f := &fleet{ranks: map[string]int{}}
				for _, h := range working {
					f.ranks[h.Name] = h.Slots
				}
				go Watch(t.Context(), f, path, listed, func(string) { f.note("!") })
				time.Sleep(pollTime / 2)
				for _, text := range texts[1:] {
					must(t, errors.Join(os.WriteFile(path+"~", []byte(text), 0o666), os.Rename(path+"~", path)))
					if text == "DELETE" {
						must(t, os.Remove(path))
					}
					time.Sleep(time.Second)
					if !strings.Contains(text, "soon") {
						time.Sleep(time.Second)
					}
					f.note("|")
				}
				if got := strings.Join(f.notes, " "); got != c.want {
					t.Errorf("%s, want %s", got, c.want)
				}
			})
		})
	}
}

// A file counts only when it has stopped changing and its writer has closed it.
func TestUnfinishedFile(t *testing.T) {
	path, warnings := filepath.Join(t.TempDir(), "hosts"), 0
	writer, err := os.Create(path)
	must(t, err)
	f := newHostfile(path, nil, func(string) { warnings++ })
	for _, line := range slices.Concat(slices.Repeat([]string{"a\n"}, 5), make([]string, doubtPolls)) {
		if _, err := writer.WriteString(line); err != nil || f.poll() != nil || line != "" && warnings > 0 {
			t.Fatal(err, f.hosts, warnings)
		}
	}
	must(t, writer.Close())
	if hosts := f.poll(); hostfiles.Slots(hosts) != 5 || warnings != 1 || f.poll() != nil {
		t.Errorf("%v after %d warnings", hosts, warnings)
	}
}
