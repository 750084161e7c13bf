package grow

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"halorun/hostfiles"
	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/readable"
)

const (
	releaseTries = 5
	bootKept     = time.Hour // one slow boot must not prevent growing permanently
)

// account is the right to call a script, which one job has at a time, and the note of its requests.
type account struct {
	script  Script
	base    string // of the files' paths
	lock    *os.File
	watcher *watcher // nil in the watcher itself

	inherited  func() (bool, error) // as in Config
	succession []string
}

// note is on the disk from before the first request until all machines are given back.
type note struct {
	Script Script    `json:"script"`
	Wanted int       `json:"wanted"`
	Remove []string  `json:"remove,omitempty"`
	Time   time.Time `json:"time"`
}

func openAccount(dir string, s Script) (a *account, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	a = &account{script: s, base: filepath.Join(dir, fmt.Sprintf("%.8x", sha256.Sum256([]byte(s.Path))))}
	a.lock, err = os.OpenFile(a.base+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	return a, err
}

func (a *account) notePath() string { return a.base + ".json" }
func (a *account) bootPath() string { return a.base + ".boot" }

// acquire waits until no other job uses the script, and gives back what an earlier one has left.
func (a *account) acquire(ctx context.Context, log *slog.Logger) error {
	err := platform.Lock(a.lock)
	long := time.After(finishTime)
	for ; errors.Is(err, platform.ErrLocked); err = platform.Lock(a.lock) {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-long:
			log.Warn("another job or server uses the provider " + a.script.Path + "; no machines are requested until it has ended")
		case <-time.After(checkEvery):
		}
	}
	if err != nil {
		return err
	}
	if a.watcher, err = startWatcher(a); err != nil {
		return fmt.Errorf("start the process that gives them back after a crash: %w", err)
	}
	if b, err := os.ReadFile(a.notePath()); err == nil {
		log.Debug("giving back the machines of an earlier job", "provider", a.script.Path)
		earlier := *a
		if n := new(note); json.Unmarshal(b, n) == nil {
			earlier.script.Dir = n.Script.Dir
		}
		if err := earlier.release(); err != nil {
			log.Error(err.Error())
		}
	}
	return nil
}

var errInherited = errors.New("the machines now work for another head")

// checkOwner returns an error unless the machines still belong to this head.
func (a *account) checkOwner() error {
	if a.inherited == nil {
		return nil
	}
	inherited, err := a.inherited()
	if err != nil {
		return fmt.Errorf("cannot check whether a standby has taken over: %w", err)
	} else if inherited {
		return errInherited
	}
	return nil
}

// request notes a request, and then makes it. Without a note, only 0 may be requested.
func (a *account) request(ctx context.Context, wanted int, remove []string) ([]hostfiles.Host, error) {
	if err := a.checkOwner(); err != nil {
		return nil, err
	}
	if err := a.write(note{a.script, wanted, remove, time.Now()}); err != nil && wanted > 0 {
		return nil, fmt.Errorf("note the request for machines: %w", err)
	}
	return a.script.call(ctx, wanted, remove, a.watcher.tell)
}

func (a *account) write(n note) error {
	b, err := json.Marshal(n)
	if err != nil {
		return err
	}
	if err := files.Write(a.notePath(), b, 0o600); err != nil {
		return err
	}
	return files.SyncFolder(filepath.Dir(a.base))
}

// release gives back all machines, and removes the note.
func (a *account) release() error {
	if err := requestNone(a.request); err != nil && err != errInherited {
		return fmt.Errorf("MACHINES MAY STILL RUN AND COST MONEY: %w; run '%s 0' in %s", err, a.script.Path, a.script.Dir)
	}
	_ = os.Remove(a.notePath()) // a stale note costs only one more call
	return nil
}

// provider sets the number of machines, and returns those that exist.
type provider func(ctx context.Context, wanted int, remove []string) ([]hostfiles.Host, error)

// requestNone asks for 0 machines until none are left.
func requestNone(request provider) error {
	var retry backoff
	for try := 1; ; try++ {
		hosts, err := request(context.Background(), 0, nil)
		if len(hosts) > 0 {
			err = fmt.Errorf("the provider still has %s, such as %s", readable.Count(len(hosts), "host"), hosts[0].Name)
		}
		if err == nil || err == errInherited || try == releaseTries {
			return err
		}
		retry.delay()
		time.Sleep(retry.pause)
	}
}

// loadBoot returns the boot time that a recent job has measured, or 0.
func (a *account) loadBoot() time.Duration {
	if st, err := os.Stat(a.bootPath()); err != nil || time.Since(st.ModTime()) > bootKept {
		return 0
	}
	b, _ := os.ReadFile(a.bootPath())
	boot, _ := time.ParseDuration(string(b))
	return boot
}

func (a *account) saveBoot(boot time.Duration) {
	_ = os.WriteFile(a.bootPath(), []byte(boot.String()), 0o600) // otherwise the next job measures it again
}

func (a *account) close() {
	a.watcher.dismiss()
	a.lock.Close()
}
