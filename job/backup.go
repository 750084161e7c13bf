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
	"halorun/internal/notice"
)

// replaceOutput calls commit, which moves OUTPUT into place. With Request.Backup, it first keeps
// the old OUTPUT under a backup name.
func (c *committer) replaceOutput(commit func() error) error {
	old, err := os.Stat(c.output)
	if c.backup == nil || err != nil {
		return commit()
	}
	backup, isNew, err := backUp(c.output, old)
	if err != nil {
		return err
	}
	err = commit()
	if now, _ := os.Stat(c.output); err != nil && os.SameFile(old, now) && old.ModTime().Equal(now.ModTime()) {
		if isNew {
			_ = os.Remove(backup) // the first error is the one to report
		}
		return err
	}
	c.backup(backup)
	return err
}

// backUp keeps a file as NAME~. If that name is taken, it uses NAME.~1~, NAME.~2~ and so on, as cp does.
func backUp(name string, old fs.FileInfo) (backup string, isNew bool, err error) {
	backup = name + "~"
	for n := 1; ; n++ {
		if st, err := os.Lstat(backup); err == nil && os.SameFile(st, old) { // of a job that was killed
			return backup, false, nil
		}
		if err := duplicate(name, backup, old); err == nil {
			return backup, true, nil
		} else if !errors.Is(err, fs.ErrExist) {
			return "", false, notice.Errorf("cannot keep the old file as %s: %w; replace it with option overwrite", backup, err)
		}
		backup = fmt.Sprintf("%s.~%d~", name, n)
	}
}

// duplicate creates a hard link, or else a copy. It never replaces a file.
func duplicate(from, to string, old fs.FileInfo) error {
	if st, err := os.Lstat(from); err == nil && st.Mode().IsRegular() { // a symbolic link would show the new image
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
		_ = os.Remove(to) // the first error is the one to report
		return err
	}
	_ = os.Chtimes(to, time.Time{}, old.ModTime()) // some file systems refuse it
	return nil
}
