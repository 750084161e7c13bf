package ranks

import (
	"testing"
	"time"

	"halorun/internal/rankstats"
)

// Only a process that shares its cores asks for long turns, and a round of all turns stays short.
func TestTimeSlice(t *testing.T) {
	for sharing := 1; sharing < 300; sharing++ {
		u := rankstats.Usage{AgeSeconds: float64(sharing), CPUSeconds: 2, QueuedSeconds: 2 * float64(sharing-1)}
		if got := timeSlice(u, 2); got*time.Duration(sharing) > usageInterval || (got > 0) != (sharing > 2 && sharing <= 40) {
			t.Errorf("%d processes on the same cores: %v", sharing, got)
		}
		u.QueuedSeconds = 0
		if timeSlice(u, 2) != 0 {
			t.Errorf("a process that waits for data takes long turns: %+v", u)
		}
	}
}
