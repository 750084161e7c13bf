package folder

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
)

// A suspect has a rank to itself, and the job does not end without it.
func TestSuspectIsComputedAlone(t *testing.T) {
	for _, ops := range [][]string{nil, {"exec:command=a"}} {
		job := Job{Patience: DefaultPatience}
		job.Ops = ops
		d := newDispatcher(t, job, 9)
		members := join(t, d, "aa")
		lost, s := members[0], members[1]
		lost.ask(t)
		s.ask(t)
		suspect, first := lost.tickets()[0].N, s.tickets()[0].N
		d.lose(lost, errFault)
		if slices.Contains(s.ask(t), suspect) || d.Excused(s.member) {
			t.Errorf("%v: the suspect joins image %d", ops, first)
		}
		for _, image := range s.tickets() {
			s.finish(&Record{N: image.N, State: Done})
		}
		s.ask(t)
		if has := s.ask(t); !slices.Equal(has, []int{suspect}) || !d.Excused(s.member) {
			t.Errorf("%v: the member has %v; want only %d", ops, has, suspect)
		}
	}
}

func TestJobDoesNotEndWhileAnImageWaitsAgain(t *testing.T) {
	for about, c := range map[string]struct {
		ops  []string
		fail func(*service)
	}{
		"a suspect": {nil, func(s *service) { s.lose(s, errFault) }},
		"a retry":   {nil, func(s *service) { s.finish(&Record{N: 1, State: Failed, Kind: IOError}) }},
		"a window":  {[]string{"exec:command=a,block=whole,batch-images=2"}, func(s *service) { s.lose(s, errFault) }},
	} {
		var job Job
		job.Ops = c.ops
		d := newDispatcher(t, job, 1+len(c.ops))
		d.End()
		d.loaded = true
		members := join(t, d, "ab")
		members[0].ask(t)
		c.fail(members[0])
		if members[1].got(orderEnd) || !slices.Contains(members[1].ask(t), 1) {
			t.Errorf("%s is not dealt out", about)
		}
	}
}

// An image that has ended two ranks of one host gets one chance on another.
func TestHostThatLosesRanksIsBlamed(t *testing.T) {
	d, blamed := newDispatcher(t, Job{Patience: DefaultPatience}, 1), false
	d.Blame = func(Blame) { blamed = true }
	members := join(t, d, "aab")
	for _, s := range members[:2] {
		s.ask(t)
		d.lose(s, errFault)
	}
	if members[2].ask(t) == nil {
		t.Fatal("the other host does not get the image")
	}
	members[2].finish(&Record{N: 1, State: Done})
	if all := d.Recorded(); len(all) != 1 || all[0].State != Done || !blamed {
		t.Errorf("%d records; blamed: %t", len(all), blamed)
	}
}

// Wherever an image is when its client leaves or the server stops, it is not computed again, and
// the work can end.
func TestImageIsGivenUp(t *testing.T) {
	for where, move := range map[string]func(*testing.T, *service){
		"in the queue": func(t *testing.T, s *service) { must(t, s.handle(&report{Kind: tellReturn, N: 1}, nil)) },
		"at work":      func(*testing.T, *service) {},
		"a suspect":    func(_ *testing.T, s *service) { s.lose(s, errFault) },
		"a retry":      func(_ *testing.T, s *service) { s.finish(&Record{N: 1, State: Failed, Kind: IOError}) },
	} {
		for _, why := range []error{context.Canceled, errFault} {
			synctest.Test(t, func(t *testing.T) {
				d, answer := newDispatcher(t, Job{Serves: true}, 0), make(chan error)
				members := join(t, d, "ab")
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				go func() {
					_, err := d.Do(ctx, Entry{})
					answer <- err
				}()
				synctest.Wait()
				members[0].ask(t)
				move(t, members[0])

				if why == errFault {
					d.Stop(why)
					d.Stop(errors.New("a second reason"))
				} else {
					cancel()
					synctest.Wait()
					d.End()
				}
				if members[0].got(orderCancel) != (where == "at work" && why != errFault) {
					t.Errorf("%s, %v: the member is misinformed", where, why)
				}
				d.lose(members[0], errFault)
				if err := <-answer; err != why || members[1].ask(t) != nil || !members[1].got(orderEnd) || d.Recorded() != nil {
					t.Errorf("%s, %v: %v, or the work goes on", where, why, err)
				}
				if _, err := d.Do(t.Context(), Entry{}); err == nil || (err == why) != (why == errFault) {
					t.Errorf("%s, %v: a later image gets %v", where, why, err)
				}
			})
		}
	}
}

func TestMemberLeavesAfterItsImages(t *testing.T) {
	d := newDispatcher(t, Job{}, 9)
	s := join(t, d, "ab")[1]
	s.ask(t)
	must(t, s.handle(&report{Kind: tellEpoch, Epoch: &place{Epoch: 2, Size: 2, Ranks: 2, Rank: 1, Host: "b", Leaving: true}}, nil))
	if has := s.ask(t); len(has) != 1 || s.got(orderLeave) {
		t.Errorf("the member has %v, or may leave with it", has)
	}
	s.finish(&Record{N: 1, State: Done})
	if !s.got(orderLeave) || s.ask(t) != nil || s.got(orderLeave) {
		t.Error("the member is not told once that it may leave")
	}
}

// A host that lacks a module must be able to end the job before any image is begun.
func TestCodeWaitsForAllRanks(t *testing.T) {
	var job Job
	job.Ops = []string{"exec:command=a"}
	d := newDispatcher(t, job, 9)
	members := join(t, d, "ab")
	if has := members[0].ask(t); has != nil {
		t.Errorf("the first rank has %v", has)
	}
	members[1].ask(t)
	for _, s := range members {
		if has := s.ask(t); len(has) != 1 { // its speed is not known yet
			t.Errorf("member %d has %v", s.member, has)
		}
	}
}
