package head

import "time"

// Portion is the size of messages that are sent one at a time. A new plan waits for those that are under way, so each should
// take about portionTime, or four round trips. The zero value is ready.
type Portion struct {
	bytes    int
	quickest time.Duration
}

const (
	leastPortion, mostPortion = 64 << 10, 8 << 20
	portionTime               = 200 * time.Millisecond
	mostGrowth                = 4 // a link may carry its first bytes faster
)

// Bytes returns the size for the next message.
func (p *Portion) Bytes() int { return max(p.bytes, leastPortion) }

// Time notes how long a message of n bytes takes until done is called.
func (p *Portion) Time(n int) (done func()) {
	began := time.Now()
	return func() {
		took := time.Since(began)
		if p.quickest == 0 || took < p.quickest {
			p.quickest = took
		}
		if limit := max(portionTime, 4*p.quickest); took > limit || n >= p.Bytes() {
			fitting := float64(max(n, p.Bytes()/2)) * limit.Seconds() / max(took, 1).Seconds()
			p.bytes = int(min(fitting, float64(mostGrowth*p.Bytes()), mostPortion))
		}
	}
}
