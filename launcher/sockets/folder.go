package sockets

import (
	"fmt"
	"os"
	"path/filepath"

	"halorun/launcher/jobs"
)

// folders returns the possible folders for sockets, in order of preference. The first is next to
// the resumable jobs, with a subfolder for each host, since hosts may share a home folder. The
// second, in the folder for temporary files, is for users whose home folder is missing or cannot
// hold sockets.
func folders() []string {
	var all []string
	if root, err := jobs.Root(); err == nil {
		if host, err := os.Hostname(); err == nil {
			all = append(all, filepath.Join(filepath.Dir(root), "run", host))
		}
	}
	return append(all, filepath.Join(os.TempDir(), fmt.Sprintf("halorun-run-%d", os.Getuid())))
}
