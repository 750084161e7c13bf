package member

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"halorun/launcher/jobs"
)

// pruneTime is how long a rank waits for pruneBeside, which then continues in the background.
const pruneTime = 5 * time.Second

// pruneBeside removes old jobs beside the folder of this one. The launcher passes on the lines that name them.
func pruneBeside(ctx context.Context, dir, host string) {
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
