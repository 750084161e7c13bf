package plan

import (
	"cmp"
	"iter"
	"slices"
	"time"
)

// One that would get less than one turn in leastTurnShare rounds gets none, since it would only hold up the others.
const leastTurnShare = 16

// turns yields without end whose turn it is. One that has less weight than another one misses some turns.
func turns(weights []float64) iter.Seq[int] {
	most, dealt := slices.Max(weights), make([]int, len(weights))
	return func(yield func(int) bool) {
		for round := 1; ; round++ {
			for i, weight := range weights {
				if weight*leastTurnShare < most || float64(dealt[i]+1)*most > float64(round)*weight {
					continue
				}
				dealt[i]++
				if !yield(i) {
					return
				}
			}
		}
	}
}

// judgeTurns reports whether a stage whose tiles are dealt in turn should get other weights. No thread ends early there,
// since all wait for the slowest. So the judge looks at the latest period, and at how fast each member is while it does not wait.
func (j *Judge) judgeTurns(now time.Duration) bool {
	const (
		mostly = 0.7 // if no thread and no decoder works so much of the time, the link is the limit
		share  = 5   // a new plan must save a fifth of the stage's time
	)
	before, next := j.judged, moment{now, j.Decoder.Spent, byMember(j.paces, j.Plan.Threads)}
	if before.members == nil {
		j.judged = next
	}
	if before.members == nil || now-before.at < max(leastPeriod, now/share/2) {
		return false
	}

	var done, left, remoteLeft, moved float64
	period, busiest := slices.Clone(next.members), (next.decoding-before.decoding).Seconds()/(now-before.at).Seconds()
	for m := range period {
		p := period[m].since(before.members[m])
		period[m], done, left = p, done+float64(p.Done), left+float64(p.Left)
		if p.Busy > 0 {
			busiest = max(busiest, 1-p.Starved.Seconds()/p.Busy.Seconds())
		}
		if p.Busy > 0 && j.Remote[m] {
			remoteLeft, moved = remoteLeft+float64(p.Left), moved+float64(p.Moved)/p.Busy.Seconds()
		}
	}
	tileRows, linkIsLimit := j.Plan.Stages[j.Stage].TileRows, busiest < mostly && remoteLeft > 0
	if done == 0 || (!linkIsLimit && done < float64(2*len(j.paces)*tileRows)) { // the period goes on
		return false
	}
	j.judged = next

	speeds, serial := j.ownSpeeds(period, tileRows), j.Decoder.Spent.Seconds()/max(1, j.Decoder.Rows)
	end, link := left*serial, j.Link
	for m, p := range period {
		if p.Left > 0 {
			end = max(end, float64(p.Left)/speeds[m])
		}
	}
	if linkIsLimit {
		link = max(moved, 1)
		end = max(end, remoteLeft*j.RowBytes/link)
		link = min(link, cmp.Or(j.Link, link)) * mostly // turns never fill it
	}

	decodedAgain := (float64(j.Of.Out.Height) - left) * serial
	sooner := seconds(end - max(left*serial, left/j.limitToLink(speeds, link)) - decodedAgain)
	if sooner <= max(j.Least, leastGain, planCosts*j.Planning, (now+seconds(end))/share) {
		return false
	}
	j.Weights, j.Link = speeds, link
	return true
}

// moment is the state of a stage at some time.
type moment struct {
	at, decoding time.Duration
	members      []Pace
}

// ownSpeeds returns the rows a second of each member if it never waits. One that was given no rows gets none, except for the head.
func (j *Judge) ownSpeeds(period []Pace, tileRows int) []float64 {
	var sum Pace
	for _, p := range period {
		sum.Done, sum.Busy = sum.Done+p.Done, sum.Busy+p.Busy-p.Starved
	}
	speeds := make([]float64, len(period))
	for m, p := range period {
		p.Busy -= p.Starved
		switch {
		case p.Done > 0:
			speeds[m] = p.speed()
		case p.Left > 0: // it is within its first tile
			speeds[m] = min(sum.speed(), Pace{Done: int64(tileRows), Busy: p.Busy}.speed())
		case m == j.Head && m < j.Ranks && sum.Done > 0:
			speeds[m] = sum.speed()
		}
	}
	return speeds
}

// limitToLink lowers the speeds of the members on other hosts to what the link carries, and returns the sum of all.
func (j *Judge) limitToLink(speeds []float64, link float64) (sum float64) {
	var bytes float64
	for m, speed := range speeds {
		if j.Remote[m] {
			bytes += speed * j.RowBytes
		}
	}
	for m := range speeds {
		if j.Remote[m] && link > 0 && bytes > link {
			speeds[m] *= link / bytes
		}
		sum += speeds[m]
	}
	return sum
}
