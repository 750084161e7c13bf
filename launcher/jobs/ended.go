package jobs

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"halorun/internal/files"
)

// A host that is away when a job ends keeps its checkpoints. So the head notes the job, and tells the agents of later jobs.
// An error only leaves the checkpoints to Prune.

// mostEnded limits the result of Ended.
const mostEnded = 256

func endedFolder() string { return filepath.Join(filepath.Dir(HostRoot()), "ended") }

// NoteEnded notes a job that nobody will resume. dir has its checkpoints on each host, and is absolute or within HostRoot.
func NoteEnded(dir string) {
	if _, err := Root(); err == nil && os.MkdirAll(endedFolder(), 0o700) == nil {
		_ = os.WriteFile(filepath.Join(endedFolder(), filepath.Base(dir)), []byte(dir), 0o600)
	}
}

// Ended returns the latest folders of NoteEnded. It removes the notes that are older than MaxAge.
func Ended(now time.Time) (dirs []string) {
	if _, err := Root(); err != nil {
		return nil
	}
	entries, _ := os.ReadDir(endedFolder())
	var notes []os.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && isOld(info.ModTime().UnixNano(), now) {
			_ = os.Remove(filepath.Join(endedFolder(), e.Name()))
		} else if err == nil {
			notes = append(notes, info)
		}
	}
	slices.SortFunc(notes, func(a, b os.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	for _, note := range notes[:min(len(notes), mostEnded)] {
		if dir, err := os.ReadFile(filepath.Join(endedFolder(), note.Name())); err == nil {
			dirs = append(dirs, string(dir))
		}
	}
	return dirs
}

// SweepEnded removes this host's checkpoints in the folders of Ended. It spares a folder with the description of a job,
// which only that job's head may remove.
func SweepEnded(dirs []string) {
	for _, dir := range dirs {
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(HostRoot(), dir)
		}
		if _, err := files.Stat(filepath.Join(dir, file)); isID(filepath.Base(dir)) && os.IsNotExist(err) {
			_ = Sweep(dir)
		}
	}
}
