package job

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"halorun/internal/files"
)

// replaceOutput calls commit, which gives OUTPUT its name. With Options.Backup, it first gives the old file another one.
func (r *run) replaceOutput(commit func() error) error {
	old, err := os.Stat(r.Output)
	if r.Backup == nil || err != nil {
		return commit()
	}
	backup, isNew, err := backUp(r.Output, old)
	if err != nil {
		return fmt.Errorf("cannot keep the old file as %s: %w; replace it with option overwrite", backup, err)
	}
	err = commit()
	if now, _ := os.Stat(r.Output); err != nil && os.SameFile(old, now) && old.ModTime().Equal(now.ModTime()) {
		if isNew {
			_ = os.Remove(backup) // err says more
		}
		return err
	}
	r.Backup(backup)
	return err
}

// backUp keeps a file as NAME~. If that name is taken, it uses NAME.~1~, NAME.~2~ and so on, as cp does.
func backUp(name string, old fs.FileInfo) (backup string, isNew bool, err error) {
	backup = name + "~"
	for n := 1; ; n++ {
		if st, err := os.Lstat(backup); err == nil && os.SameFile(st, old) { // of a job that was killed
			return backup, false, nil
		}
		if err := duplicate(name, backup, old); !errors.Is(err, fs.ErrExist) {
			return backup, true, err
		}
		backup = fmt.Sprintf("%s.~%d~", name, n)
	}
}

// duplicate creates a hard link, or else a copy. It never replaces a file.
func duplicate(from, to string, old fs.FileInfo) error {
	if st, err := os.Lstat(from); err == nil && st.Mode().IsRegular() { // a symbolic link would show the new picture
		if err := os.Link(from, to); err == nil || errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	in, _, err := files.OpenRegular(from, os.O_RDONLY)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, old.Mode().Perm())
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	if err = cmp.Or(err, out.Sync(), out.Close()); err != nil {
		_ = os.Remove(to) // err says more
		return err
	}
	_ = os.Chtimes(to, time.Time{}, old.ModTime()) // some file systems refuse it
	return nil
}
