package job

import (
	"slices"
	"testing"
	"time"
)

// The timeline has the ranks that have ended the job. User code has all cores of its rank.
func TestTimelineOfRanks(t *testing.T) {
	began := time.Unix(100, 0)
	rank := process{rank: 1, threads: 2, ended: began.Add(10 * time.Second)}
	rank.AgeSeconds, rank.Worked.Until, rank.Seconds.Compute = 10, 10, 8
	head, lost := rank, rank
	head.rank, head.threads = 2, 0
	lost.rank, lost.ended = 3, time.Time{}

	for _, c := range []struct {
		code    bool
		images  *ImagesReport
		waiting float64
	}{{false, nil, 6}, {true, nil, 2}, {true, new(ImagesReport), 6}} {
		r := Report{began: began, processes: []process{rank, head, lost}, figures: figures{code: c.code}, Images: c.images}
		if got := r.Timeline(); !slices.Equal(got, []Span{{Rank: 1, To: 10, Waiting: c.waiting}}) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
