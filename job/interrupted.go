package job

import (
	"errors"
	"io/fs"
	"path/filepath"
	"syscall"

	"halorun/internal/storage"
	"halorun/launcher/observe"
)

// interrupted ends a job whose head will soon be taken away.
type interrupted struct{ why string }

func (e interrupted) Error() string { return "stopped because this machine " + e.why }

// ExitStatus is that of SIGTERM, with which the machine's shutdown would end the job.
func (interrupted) ExitStatus() int { return 128 + int(syscall.SIGTERM) }

func (interrupted) State() string { return observe.Interrupted }

// saveHandler returns the function that the launcher calls when SIGUSR1 asks for checkpoints. save
// writes what only this process records.
func (r *run) saveHandler(rec *jobRecord, save func()) func() {
	return func() {
		go func() {
			if rec == nil {
				r.Log.Warn("SIGUSR1: this job has no checkpoints to save")
				return
			}
			save()
			r.Log.Info("SIGUSR1: saving checkpoints; the job goes on")
		}()
	}
}

// sync writes the temporary OUTPUT and this machine's checkpoints to the disk. It needs no
// deadline, because the machine is about to shut down.
func (rec *jobRecord) sync() {
	paths := []string{rec.Checkpoint.Root}
	_ = filepath.WalkDir(filepath.Join(rec.Checkpoint.Root, rec.job.ID), func(path string, _ fs.DirEntry, _ error) error {
		paths = append(paths, path) // errors come again when it is opened
		return nil
	})
	for _, path := range rec.job.Remove {
		paths = append(paths, storage.Dir(path), path)
	}
	for _, path := range paths {
		err := rec.Store.Sync(path)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			rec.warnUnsynced(err)
		}
	}
}

func (rec *jobRecord) warnUnsynced(err error) {
	rec.warnf("the latest checkpoints may be lost: %v", err)
}
