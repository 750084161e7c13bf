package tasks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/notice"
)

// Folder is a Rendezvous through a file in a folder that all tasks see.
type Folder struct {
	Dir   string
	Group string // the same for the tasks of one start, and only for them
}

const (
	suffix = ".halorun-tasks"
	// staleAge is the age at which the file of a killed task 0 is removed. Pods need theirs while
	// the job runs.
	staleAge = 14 * 24 * time.Hour
)

func (f Folder) path() string { return filepath.Join(f.Dir, url.PathEscape(f.Group)+suffix) }

func (f Folder) Announce(_ context.Context, in Invitation) error {
	if err := f.write(in); err != nil {
		return notice.Errorf("write the address of task 0: %w; name another folder with option rendezvous", err)
	}
	go f.prune()
	return nil
}

// write makes a file that appears whole, and that other users can never open.
func (f Folder) write(in Invitation) error {
	if err := os.MkdirAll(f.Dir, 0o700); err != nil {
		return err
	}
	file, err := os.CreateTemp(f.Dir, ".*"+suffix)
	if err != nil {
		return err
	}
	defer os.Remove(file.Name())
	if err := errors.Join(json.NewEncoder(file).Encode(in), file.Close()); err != nil {
		return err
	}
	return os.Rename(file.Name(), f.path())
}

func (f Folder) Withdraw() { _ = os.Remove(f.path()) } // it may be gone; prune removes what stays

func (f Folder) prune() {
	entries, _ := os.ReadDir(f.Dir)
	for _, e := range entries {
		if filepath.Ext(e.Name()) != suffix {
			continue
		}
		if st, err := e.Info(); err == nil && time.Since(st.ModTime()) > staleAge {
			_ = os.Remove(filepath.Join(f.Dir, e.Name()))
		}
	}
}

// Find trusts only a file of this user, because task 0 can run programs through the others.
func (f Folder) Find(context.Context) (in Invitation, err error) {
	files.RefreshName(f.path())
	file, st, err := files.OpenRegular(f.path(), os.O_RDONLY|syscall.O_NOFOLLOW)
	if errors.Is(err, fs.ErrNotExist) {
		return in, errors.New("it has left no address")
	} else if err != nil {
		return in, err
	}
	defer file.Close()
	if int(st.Sys().(*syscall.Stat_t).Uid) != os.Geteuid() || st.Mode().Perm()&0o077 != 0 {
		return in, fmt.Errorf("%s belongs to another user, or others can open it", f.path())
	}
	return in, json.NewDecoder(io.LimitReader(file, 1<<16)).Decode(&in)
}

func (f Folder) Remedy() notice.Text {
	return notice.Textf("check that all tasks run this command, see the same folder %s (option rendezvous), and can connect to task 0", f.Dir)
}
