package member

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"halorun/launcher/jobs"
)

// pruneTime is how long a rank waits for pruneOldJobs, which then continues in the background.
const pruneTime = 5 * time.Second

// pruneOldJobs removes old jobs from the parent of dir, which is this job's folder. It names each
// one on stderr, which the launcher forwards.
func pruneOldJobs(ctx context.Context, dir, host string) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		jobs.Place{Root: filepath.Dir(dir)}.Prune(ctx, filepath.Base(dir), time.Now(), func(line string) {
			fmt.Fprintf(os.Stderr, "halorun: %s: %s\n", host, line)
		})
	}()
	select {
	case <-done:
	case <-time.After(pruneTime):
	}
}
