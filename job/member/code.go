package member

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"halorun/internal/platform"
	"halorun/internal/pythonenv"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/launcher/client"
	"halorun/launcher/sent"
)

// Code says how ranks run the operations python and exec.
type Code struct {
	worker.Config
	Calls   []kernels.UserCode `json:"calls"`
	Threads int                `json:"threads"` // that the code of a rank may use; 0 is the rank's share of its host
	// Sent has files of option send, with which a rank that uses them in place notices changes.
	Sent []sent.File `json:"sent,omitempty"`
}

// UseSent tells the code where it finds the files of option send.
func (c *Code) UseSent(set *sent.Set) {
	c.Dir, c.Imports = set.Dir, set.Imports()
	c.Sent, c.Paths = set.Files[:min(len(set.Files), sent.ListedFiles)], make(map[string]string)
}

// newPool returns a Pool whose code finds the sent files where this host has them.
func (c *Code) newPool(place worker.Place) *worker.Pool {
	root := os.Getenv(sent.RootVariable)
	if c.Sent == nil {
		return worker.NewPool(c.Config, place)
	}
	if root != "" {
		return worker.NewPool(c.Config.Below(root), place)
	}
	pool := worker.NewPool(c.Config, place)
	var mu sync.Mutex
	pool.Starting = append(pool.Starting, func() error {
		mu.Lock()
		defer mu.Unlock()
		if err := sent.Unchanged(c.Sent); err != nil {
			return fmt.Errorf("%w; restore it and resume the job, or start again", err)
		}
		return nil
	})
	return pool
}

// Imported is a rank's news of its Python environment. The rank sends it as a question, so that the
// launcher has it before any result that depends on it.
type Imported struct {
	Member uint32 `json:"member"`
	Rank   int    `json:"rank"`
	Host   string `json:"host"`
	worker.Environment
}

// importedMark distinguishes Imported from questions about stores.
const importedMark = "imported "

// ParseImported decodes a rank's question, and reports whether it is an Imported.
func ParseImported(question []byte) (news Imported, ok bool) {
	body, ok := bytes.CutPrefix(question, []byte(importedMark))
	ok = ok && json.Unmarshal(body, &news) == nil
	return news, ok
}

func placeOf(self *client.Rank) worker.Place {
	place := worker.Place{Host: self.Host, Rank: self.Rank, LocalRank: self.Local}
	if self.Rank < self.Ranks {
		place.Rank = self.Number
	}
	for _, host := range self.Hosts[:self.Ranks] {
		if host == self.Host {
			place.LocalSize++
		}
	}
	place.LocalSize = max(place.LocalSize, place.LocalRank+1)
	return place
}

// openWorkers returns this process's Pool. It is nil for a job without user code.
func (s *Spec) openWorkers(self *client.Rank) *worker.Pool {
	if s.Code == nil {
		return nil
	}
	place := placeOf(self)
	place.Threads = cmp.Or(s.Code.Threads, max(1, platform.CPUs()/place.LocalSize))
	pool := s.Code.newPool(place)
	if s.PythonEnv != nil && os.Getenv(pythonenv.PrefixVariable) == "" { // a head without slots has not unpacked it
		pool.Starting = append(pool.Starting, sync.OnceValue(func() error {
			_, err := sent.UseEnvironment(self.Context(), s.PythonEnv) // a later job releases it
			return err
		}))
	}
	pool.Imported = func(ctx context.Context, e worker.Environment) { sendImported(ctx, self, place, e) }
	return pool
}

func sendImported(ctx context.Context, self *client.Rank, place worker.Place, e worker.Environment) {
	news, _ := json.Marshal(Imported{Member: self.Member, Rank: place.Rank, Host: place.Host, Environment: e})
	_, _ = self.Ask(ctx, append([]byte(importedMark), news...)) // an error means that the call or the job has ended
}

// loadBeforeJoining returns an error if this rank cannot run its code. Until it has connected to the others,
// they can go on without its host, however long the code takes to load.
func (s *Spec) loadBeforeJoining(self *client.Rank, code *retryingWorkers) error {
	isSpread := slices.ContainsFunc(self.Hosts, func(host string) bool { return host != self.Host })
	mayBeLate := s.BeginsEarly && self.Epoch == 1 && isSpread && self.Rank < self.Ranks
	if code == nil || !(self.Planned || self.Required || mayBeLate) {
		return nil
	}
	return code.load(self.Context(), s.Code.Calls)
}

// checkReader returns an error if this host lacks the library of the job's reader.
func (s *Spec) checkReader(self *client.Rank) error {
	read := s.Job.Read
	if s.Folder != nil {
		read = s.Folder.Read
	}
	if read.Reader == nil {
		return nil
	}
	place := placeOf(self)
	worker.PlaceReaders(place, self.Ask, func(ctx context.Context, e worker.Environment) {
		e.Start = -e.Start // the interpreters of functions count upwards
		sendImported(ctx, self, place, e)
	})
	return beforeJoining(self, func() error { return read.Reader.Check(self.Context(), s.ownInput(self.Context())) })
}

// ownInput returns the path of INPUT if that is one file for the reader, and this host has it. Otherwise it returns "".
func (s *Spec) ownInput(ctx context.Context) string {
	f, err := local.Open(ctx, s.Job.Input.Path)
	if err != nil {
		return ""
	}
	defer f.Close()
	if s.Job.Input.Links != nil || s.Job.Read.ReaderFor(s.Job.Input.Path) == nil || s.Job.InputID.Check(f) != nil {
		return ""
	}
	return s.Job.Input.Path
}

// beforeJoining runs a check and returns its error. After half of client.JoinTime it returns nil, and the
// check goes on in the background, unless the job needs its verdict.
func beforeJoining(self *client.Rank, check func() error) error {
	if self.Required {
		return check()
	}
	started := make(chan error, 1)
	go func() { started <- check() }()
	select {
	case err := <-started:
		return err
	case <-time.After(client.JoinTime / 2): // the other ranks must not wait longer for a host that loads a large library
		return nil
	}
}
