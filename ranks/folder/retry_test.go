package folder

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/backlog"
	"halorun/internal/raster/links"
	"halorun/internal/worker"
)

// join adds a ready member with one thread for each letter, which is the name of its host. The test
// then makes the reports of these members, one after the other.
func join(t *testing.T, d *Dispatcher, hosts string) (all []*service) {
	t.Helper()
	for rank, host := range hosts {
		s := &service{
			Dispatcher: d, ctx: t.Context(), member: uint32(rank), files: make(map[int]*servedFiles), outbox: backlog.New[order](),
			has: make(map[int]*ticket), perThread: make(map[int]int), freed: make(map[int]time.Time),
		}
		at := &place{Epoch: 1, Size: len(hosts), Ranks: len(hosts), Rank: rank, Host: string(host)}
		must(t, s.handle(&report{Kind: tellEpoch, Epoch: at}, nil))
		must(t, s.handle(&report{Kind: tellReady, Threads: 1}, nil))
		all = append(all, s)
	}
	return all
}

// ask asks for an image, and returns the numbers of those that the member then has.
func (s *service) ask(t *testing.T) (has []int) {
	t.Helper()
	must(t, s.handle(&report{Kind: askNext}, nil))
	for _, image := range s.tickets() {
		has = append(has, image.N)
	}
	return has
}

// got reports whether the member has got an order of a kind since the last call.
func (s *service) got(kind string) (found bool) {
	s.post(order{})
	for o, _ := s.outbox.Take(); o.Kind != ""; o, _ = s.outbox.Take() {
		found = found || o.Kind == kind
	}
	return found
}

// newDispatcher returns a Dispatcher with a journal and some images.
func newDispatcher(t *testing.T, job Job, images int) *Dispatcher {
	_, log := newJournal(t)
	d := NewDispatcher(job, log)
	for n := range images {
		d.Add(&Entry{N: n + 1})
	}
	return d
}

func TestFailureOfAHostIsRetriedElsewhere(t *testing.T) {
	for _, c := range []struct {
		hosts, kind string
		outage      int
		second      int // the member that tries again, or 0
		blames      bool
	}{
		{"ab", IOError, 0, 1, true}, {"ab", DiskFull, 0, 1, true}, {"ab", IOError, 1, 1, true}, {"aab", IOError, 0, 2, true},
		{"aa", IOError, 0, 1, false}, {"a", IOError, 0, 0, false}, {"ab", BadData, 0, 0, false}, {"ab", IOError, 4, 0, false},
	} {
		for _, then := range []string{Done, Failed} {
			d, blamed := newDispatcher(t, Job{}, 1), false
			d.Blame = func(b Blame) { blamed = b.Member == 0 && int(b.Second) == c.second }
			members := join(t, d, c.hosts)
			members[0].ask(t)
			members[0].finish(&Record{N: 1, State: Failed, Kind: c.kind, Outage: c.outage})

			second, want := 0, Failed
			for i, s := range members {
				if s.ask(t) != nil {
					second, want = i, then
					s.finish(&Record{N: 1, State: then, Kind: c.kind})
				}
			}
			if all := d.Recorded(); len(all) != 1 || all[0].State != want || second != c.second || blamed != (c.blames && then == Done) {
				t.Errorf("%+v, then %s: member %d, blamed %t, %d records", c, then, second, blamed, len(all))
			}
		}
	}
}

// Errors of a store add up until an image is done.
func TestOutageEndsTheJob(t *testing.T) {
	const half = FullOutage / 2
	for _, c := range []struct {
		weights       []int // 0 is an image that is done
		refused, ends bool
	}{
		{[]int{half, half}, false, true}, {[]int{half, half - 1}, false, false}, {[]int{half, 0, half}, false, false},
		{[]int{half, half}, true, false}, {[]int{FullOutage}, true, true},
	} {
		d := newDispatcher(t, Job{}, 0)
		s := join(t, d, "a")[0]
		for i, weight := range c.weights {
			d.Add(&Entry{N: i + 1, Refused: c.refused})
			s.ask(t)
			s.finish(&Record{N: i + 1, State: map[bool]string{true: Done, false: Failed}[weight == 0], Outage: weight})
		}
		if s.got(orderFail) != c.ends {
			t.Errorf("%+v", c)
		}
	}
}

func TestFirstFailureEndsTheJob(t *testing.T) {
	d := newDispatcher(t, Job{FailFast: true}, 3)
	s := join(t, d, "a")[0]
	for _, state := range []string{Done, Failed} {
		s.finish(&Record{N: s.ask(t)[0], State: state})
	}
	d.Fail(errFault)
	if _, err := d.Do(t.Context(), Entry{}); !errors.As(err, new(*Failure)) || d.queue.count != 1 {
		t.Errorf("a later image gets %v, and %d wait", err, d.queue.count)
	}
	if !s.got(orderFail) || s.ask(t) != nil || !join(t, d, "a")[0].got(orderFail) {
		t.Error("a member goes on")
	}
}

func TestOnlyTheMemberWithAnImageCanEndIt(t *testing.T) {
	d := newDispatcher(t, Job{}, 1)
	members := join(t, d, "ab")
	d.AwaitEnd()
	if members[0].ask(t) != nil {
		t.Error("an image was dealt out before the end of the list")
	}
	d.End()
	members[1].finish(&Record{N: 1, State: Done})
	if d.Recorded() != nil || members[0].got(orderEnd) {
		t.Error("another member has ended the image")
	}
	members[0].finish(&Record{N: 1, State: Done}, &Record{N: 1, State: Done})
	if len(d.Recorded()) != 1 || !members[0].got(orderEnd) {
		t.Error("the image has not ended once")
	}
}

// If too many images in a row end their ranks, the machine is to blame.
func TestImagesExcuseTheLossOfRanks(t *testing.T) {
	for _, oneSucceeds := range []bool{false, true} {
		d := newDispatcher(t, Job{Patience: DefaultPatience}, maxInRow+1)
		for n := range maxInRow {
			for range DefaultPatience {
				s := join(t, d, "a")[0]
				s.ask(t)
				d.lose(s, errFault)
			}
			if n == 0 && oneSucceeds {
				s := join(t, d, "a")[0]
				s.finish(&Record{N: s.ask(t)[0], State: Done})
			}
			if want := oneSucceeds || n < maxInRow-1; d.Excused(0) != want {
				t.Errorf("after %d images, the loss is excused: %t", n+1, !want)
			}
		}
	}
}

type lostHost struct{ error }

func (lostHost) IsOfHost() bool { return true }

func TestWhichLossesCountAgainstAnImage(t *testing.T) {
	for how, want := range map[error]int{errFault: 2, lostHost{errFault}: mostOutages + 2, context.Canceled: 10} {
		d, losses := newDispatcher(t, Job{Patience: DefaultPatience}, 1), 0
		for ; losses < 10 && d.Recorded() == nil; losses++ {
			s := join(t, d, "a")[0]
			s.ask(t)
			d.lose(s, how)
		}
		if losses != want {
			t.Errorf("%T: %d losses; want %d", how, losses, want)
		}
	}
}

// A window is dealt out again only as a whole.
func TestWindowWaitsForAllItsImages(t *testing.T) {
	job := Job{}
	job.Ops = []string{"exec:command=a,block=whole,batch-images=2"}
	d := newDispatcher(t, job, 3)
	d.Add(&Entry{N: 5}) // image 4 cannot be listed
	d.End()
	s := join(t, d, "a")[0]
	s.ask(t)
	s.finish(&Record{N: 1, State: Done})
	must(t, s.handle(&report{Kind: tellReturn, N: 2}, nil))
	if has := s.ask(t); !slices.Equal(has, []int{1, 2}) || !s.has[1].Filler || s.has[2].Filler {
		t.Fatalf("the member has %v", has)
	}
	for _, want := range []int{3, 5} {
		for _, image := range s.tickets() {
			s.finish(&Record{N: image.N, State: Done})
		}
		if has := s.ask(t); !slices.Equal(has, []int{want}) {
			t.Errorf("the member has %v; want only %d", has, want)
		}
	}
}

// A later attempt gets the headers from the journal only for the very same files.
func TestHeadersAreKept(t *testing.T) {
	for _, c := range []struct {
		update  bool
		headers string
		kept    bool
	}{{false, "[1]", true}, {true, "[1]", false}, {false, "", false}} {
		synctest.Test(t, func(t *testing.T) {
			f, log := newJournal(t, Record{Attempt: "1"})
			job, before := Job{Update: c.update}, log.Bytes()
			job.Read.Reader = new(worker.Reader)
			d, files, got := NewDispatcher(job, log), &links.Set{Sum: "a", Exact: "b"}, make(chan []byte)
			go func() { got <- d.Headers(t.Context(), files) }()
			synctest.Wait()
			s := join(t, d, "a")[0]
			s.finish(&Record{N: s.ask(t)[0], Headers: append([]byte(nil), c.headers...)})
			if headers := <-got; string(headers) != c.headers || d.Recorded() != nil {
				t.Errorf("%+v: %q, or a record of an image", c, headers)
			}

			all := readJournal(t, f)
			if kept := all.Headers(files); (string(kept) == "[1]") != c.kept || (log.Bytes() > before) != c.kept {
				t.Errorf("%+v: the journal has %q", c, kept)
			}
			if all.Headers(&links.Set{Sum: "a"}) != nil || all.Headers(&links.Set{Exact: "b"}) != nil ||
				(*Earlier)(nil).Headers(files) != nil {
				t.Error("other files have headers")
			}
		})
	}
}

func TestPagesOfAReaderAreReserved(t *testing.T) {
	for _, serves := range []bool{false, true} {
		job := Job{Serves: serves}
		job.Read.Reader = new(worker.Reader)
		d := newDispatcher(t, job, 0)
		for page := 1; page <= 9; page++ {
			d.Add(&Entry{N: page, In: "a.mp4", Page: page})
		}
		members := join(t, d, "ab")
		members[0].ask(t)
		if has := members[1].ask(t); (has[0] == 2) != serves {
			t.Errorf("in a server: %t; the second member has %v", serves, has)
		}
	}
}
