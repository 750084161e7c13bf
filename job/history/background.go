package history

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/secret"
)

const (
	// CourierName is the first argument with which this program must call Deliver.
	CourierName = "__history"
	// uriVariable passes the database to the courier process, since process lists show arguments.
	uriVariable = "HALORUN_LOG_DB"
	// roundTime limits one round of a courier process, so that a server that hangs cannot keep it alive.
	roundTime = 2 * time.Minute
	// noteTime is how long a note stays valid.
	noteTime = 7 * 24 * time.Hour
)

// note is the path of a file that marks a database as slow. The file holds the error of the last courier
// process, if any, and is locked while such a process runs.
type note string

// noteOf returns the note for a folder of spools.
func noteOf(dir string, temporary bool) note {
	if temporary {
		return note(filepath.Join(dir, "courier"))
	}
	return note(filepath.Join(dir, "..", "..", "courier-"+filepath.Base(dir)))
}

func (n note) read() (failure string, slow bool) {
	if st, err := os.Stat(string(n)); err != nil || time.Since(st.ModTime()) > noteTime {
		return "", false
	}
	b, err := os.ReadFile(string(n))
	return string(b), err == nil
}

func (n note) write(failure error) {
	var text []byte
	if failure != nil {
		text = []byte(failure.Error())
	}
	_ = os.WriteFile(string(n), text, 0o600) // without a note, jobs wait and warn
}

func (n note) open() (*os.File, error) { return os.OpenFile(string(n), os.O_RDWR|os.O_CREATE, 0o600) }

// startCourier starts a process that outlives the job and delivers its spool, unless one runs.
func (r *Recorder) startCourier(n note) error {
	f, err := n.open()
	if err != nil {
		return err
	}
	defer f.Close()
	if platform.IsLocked(f) {
		return nil
	}
	cmd := exec.Command(platform.Self, CourierName, r.dir)
	cmd.Args[0], cmd.Env = os.Args[0], append(secret.CommandEnviron(), uriVariable+"="+cmp.Or(r.target.uri, r.target.path))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return err
	}
	return cmd.Process.Release()
}

// Deliver is the main function of a courier process. It delivers the spools of ended jobs until none
// is left or the server fails. Its only argument is their folder.
func Deliver(args []string) error {
	t, err := ParseTarget(os.Getenv(uriVariable))
	if err != nil || len(args) != 1 {
		return errors.New(CourierName + " is for Halorun's own use")
	}
	closeInherited()
	usual, _ := t.spoolFolder()
	temporary := args[0] != usual && strings.HasPrefix(filepath.Base(args[0]), temporaryPrefix)
	if temporary {
		defer os.RemoveAll(args[0])
	}
	c, n := newCourier(args[0]), noteOf(args[0], temporary)
	defer c.close()
	// Jobs start no courier while the note is locked, so look for their spools after unlocking it.
	for tried := make(map[string]bool); len(c.untried(tried)) > 0; {
		lock, err := n.open()
		if err != nil {
			return err
		}
		if err = platform.Lock(lock); err == nil {
			if err = c.drain(t, tried); err != nil {
				c.limit()
			}
			n.write(err)
		}
		platform.Unlock(lock)
		if err != nil {
			return err
		}
	}
	return nil
}

// drain delivers spools, also those that arrive meanwhile, and adds them to tried.
func (c *courier) drain(t Target, tried map[string]bool) error {
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	limit := time.AfterFunc(roundTime, cancel)
	defer limit.Stop()
	s, err := Open(ctx, t, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	for runs := c.untried(tried); len(runs) > 0; runs = c.untried(tried) {
		limit.Reset(roundTime)
		_, err := c.deliverRuns(ctx, s, runs, nil)
		if ctx.Err() != nil {
			return t.about(fmt.Errorf("timed out after %v", roundTime))
		} else if err != nil && !errors.As(err, new(spoolError)) {
			return t.about(err)
		}
		for _, run := range runs {
			tried[run] = true
		}
	}
	return nil
}

// untried returns the attempts that are not in tried and whose launchers have unlocked their spools.
func (c *courier) untried(tried map[string]bool) []string {
	runs, _ := spools(c.dir)
	return slices.DeleteFunc(runs, func(run string) bool {
		f, err := os.Open(filepath.Join(c.dir, run+spoolSuffix))
		if err != nil {
			return true
		}
		defer f.Close()
		return tried[run] || platform.IsLocked(f)
	})
}

// closeInherited closes the pipes and locks that the job got from its caller, who may wait for them.
func closeInherited() {
	for _, fd := range platform.Inherited() {
		unix.Close(fd)
	}
}
