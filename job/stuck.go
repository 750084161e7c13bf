package job

import (
	"context"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"halorun/internal/notice"
	"halorun/internal/worker"
	"halorun/launcher/roster"
)

// A call of user code or of a reader is stuck if it takes far longer than the finished calls of its kind, on all ranks.
// So nothing is stuck before one of them has finished.
const (
	// A stuck call has taken overMean times the mean, and overLongest times the longest call.
	overMean, overLongest = 20, 2
	// stuckTime is the least time for which a call is named while the job runs, and lastStuckTime when it is stopped.
	stuckTime, lastStuckTime = 20 * time.Second, 2 * time.Second
	// maxStuckWarnings limits how many running calls are named. Blocks that are slow only in some
	// part of an image would be many.
	maxStuckWarnings = 4
)

// stuckWatch finds stuck calls in the results of ranks.
type stuckWatch struct {
	job  context.Context
	warn func(lines ...notice.Text)

	mu    sync.Mutex
	ranks map[int]*rankPace
}

// rankPace is the latest news of a rank.
type rankPace struct {
	paces []worker.Pace
	host  string
	named []string // the running calls already warned about, as Pace.Code plus Where
}

func newStuckWatch(job context.Context, warn func(...notice.Text)) *stuckWatch {
	return &stuckWatch{job: job, warn: warn, ranks: make(map[int]*rankPace)}
}

// follow warns about the calls of a rank that are newly stuck.
func (w *stuckWatch) follow(rank int, host string, paces []worker.Pace) {
	if w.job.Err() == nil { // stopping the job ends the calls
		w.warn(w.add(rank, host, paces)...)
	}
}

// end warns about the calls that were stuck if the job was stopped.
func (w *stuckWatch) end() {
	if w.job.Err() != nil {
		w.warn(w.last()...)
	}
}

// watchOpening warns about stuck calls of the reader in this process, which opens the inputs before
// ranks start.
func (cw *codeWatch) watchOpening(ctx context.Context) {
	if !cw.hasReader {
		return
	}
	w, ended := newStuckWatch(ctx, cw.warn), make(chan struct{})
	host, _ := os.Hostname()
	var watching sync.WaitGroup
	watching.Go(func() {
		for {
			select {
			case <-time.After(time.Second):
			case <-ended:
				return
			}
			w.follow(roster.HeadRank, host, worker.Paces())
		}
	})
	cw.stopOpening = sync.OnceFunc(func() {
		close(ended)
		watching.Wait()
		w.end()
	})
}

// add takes the news of a rank, and returns a line for each of its calls that is newly stuck.
func (w *stuckWatch) add(rank int, host string, paces []worker.Pace) (lines []notice.Text) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before, now := w.ranks[rank], &rankPace{paces: paces, host: host}
	w.ranks[rank] = now
	for place, line := range w.stuck(rank, stuckTime) {
		if before != nil && slices.Contains(before.named, place) {
			now.named = append(now.named, place)
		} else if w.countNamed() < maxStuckWarnings {
			now.named, lines = append(now.named, place), append(lines, line)
		}
	}
	return lines
}

func (w *stuckWatch) countNamed() (n int) {
	for _, p := range w.ranks {
		n += len(p.named)
	}
	return n
}

// last returns lines for the calls that were stuck when the job was stopped.
func (w *stuckWatch) last() (lines []notice.Text) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, rank := range slices.Sorted(maps.Keys(w.ranks)) {
		lines = slices.AppendSeq(lines, maps.Values(w.stuck(rank, lastStuckTime)))
	}
	return lines[:min(len(lines), maxStuckWarnings)]
}

// stuck returns a line for each stuck call of a rank that has taken at least some time, by its place.
func (w *stuckWatch) stuck(rank int, least time.Duration) map[string]notice.Text {
	lines, of := make(map[string]notice.Text), w.ranks[rank]
	for _, p := range of.paces {
		for _, call := range p.Running {
			if call.Took < least {
				continue
			}
			baseline := w.baseline(p.Kind)
			if baseline.Done == 0 || call.Took < max(overMean*baseline.Sum/time.Duration(baseline.Done), overLongest*baseline.Longest) {
				continue
			}
			remedy := notice.Text("add timeout= to the operation")
			if p.Reader {
				remedy = "add :timeout= to option reader"
			}
			const text = "%s on %s%s: the call of %s has run for %v, while other calls took at most %v; to try such a call again, %s"
			who, longest := roster.RankLabel(rank), max(baseline.Longest, 100*time.Millisecond)
			lines[p.Code+call.Where] = notice.Textf(text, p.Code, of.host, call.Where, who, call.Took.Round(time.Second), longest, remedy)
		}
	}
	return lines
}

// baseline sums up the finished calls of a kind on all ranks, as the yardstick for a running call.
// The first call of a process may load a model, so first calls are a kind of their own. They are
// the yardstick for later calls only until one of those has finished.
func (w *stuckWatch) baseline(kind worker.Kind) worker.Pace {
	sums := make(map[worker.Kind]worker.Pace)
	for _, rank := range w.ranks {
		for _, p := range rank.paces {
			sum := sums[p.Kind]
			sums[p.Kind] = worker.Pace{Done: sum.Done + p.Done, Sum: sum.Sum + p.Sum, Longest: max(sum.Longest, p.Longest)}
		}
	}
	kind.First = kind.First || sums[kind].Done == 0
	return sums[kind]
}
