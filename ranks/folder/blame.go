package folder

import (
	"errors"
	"slices"
	"strings"

	"halorun/internal/notice"
)

// A rank may be lost because of its image: the image needs more memory than the machine has, or
// crashes its decoder. If the rank had several images, the cause is unknown. All of them become
// suspects, and each is computed by a rank that has no other image. If that rank is lost too, the
// suspect fails, unless both ranks were on one host and another host can try it (retry.go).
//
// A large image has all ranks for a long time, so it also meets losses that it has not caused. It fails
// only if the same host loses ranks again and again.

// lossHistory is the evidence against an unfinished image.
type lossHistory struct {
	outages        int      // lost hosts that were not held against it
	deaths         int      // number of times that a rank was lost while it had the image
	lost           []uint32 // the members lost
	last           *service // the last of them
	onSeveralHosts bool     // they were on several hosts
	// lossesByHost counts for a large image, by host, the epochs in which the host lost a rank. It
	// begins again when an epoch ends without a loss.
	lossesByHost map[string]int
	how          string // how the last one was lost
}

// blame decides whether lost ranks count against the limit for restarts.
type blame struct {
	excused map[uint32]bool // members that ended on an image that has ended several ranks
	inRow   int             // how many images in a row have ended ranks repeatedly
}

// maxInRow is how many images in a row may end their ranks. After that, something else must be to
// blame.
const maxInRow = 16

// mostOutages is how many lost hosts an image may meet before it is suspected of freezing them.
const mostOutages = 4

// excuses reports whether the loss of a member is more likely a fault of the network than of the image.
func (s *lossHistory) excuses(how error) bool {
	var loss interface{ IsOfHost() bool }
	if !errors.As(how, &loss) || !loss.IsOfHost() {
		return false
	}
	s.outages++
	return s.outages <= mostOutages
}

// suspect adds the loss of a member to the evidence against an image that it had. d.mu must be held.
func (d *Dispatcher) suspect(t *ticket, s *service, how error) {
	t.onSeveralHosts = t.onSeveralHosts || t.last != nil && t.last.place.Host != s.place.Host
	t.last = s
	t.deaths++
	t.lost, t.how = append(t.lost, s.member), strings.TrimSpace(how.Error())
	if t.deaths == 2 {
		d.blame.inRow++
	}
	if t.deaths > 1 {
		for _, m := range t.lost {
			d.blame.excused[m] = true
		}
	}
}

// countHostLosses adds an epoch of a large image in which these hosts have lost ranks.
//
// An epoch without a loss resets the counts of all hosts.
func (s *lossHistory) countHostLosses(hosts map[string]bool) {
	if len(hosts) == 0 || s.lossesByHost == nil {
		s.lossesByHost = make(map[string]int)
	}
	for host := range hosts {
		s.lossesByHost[host]++
	}
}

// lostTooManyRanks reports whether the image has ended enough ranks to be given up. A large image
// gets at least one more chance: if it took too much memory, its next tiles are half as high.
func (s *lossHistory) lostTooManyRanks(j *Job) bool {
	if s.lossesByHost == nil {
		return j.Patience > 1 && s.deaths >= j.Patience
	}
	for _, n := range s.lossesByHost {
		if j.Patience > 0 && n >= max(j.Patience+1, j.Restarts) {
			return true
		}
	}
	return false
}

// record returns the record of an image that has lost too many ranks.
func (s *lossHistory) record(e *Entry) *Record {
	return &Record{
		N: e.N, In: e.In, Page: e.Page, Polygon: e.Polygon, Out: e.Out, Size: e.Size, ModTime: e.ModTime, State: Failed, Kind: RankLost, Members: slices.Clone(s.lost),
		Reason: notice.Textf("its rank was lost %d times while processing this image; last time: %s", s.deaths, s.how),
	}
}
