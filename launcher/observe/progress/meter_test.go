package progress

import (
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"halorun/internal/rankstats"
	"halorun/internal/readable"
	"halorun/launcher/observe"
)

// report is a rank's report on a single image.
func report(epoch uint32, all, left, since int64) []byte {
	b, err := json.Marshal(rankstats.Part{Epoch: epoch, All: all, Left: left, Since: since, Computed: since})
	if err != nil {
		panic(err)
	}
	return b
}

// Whatever happens to a job: the shown fraction never falls, never exceeds the finished part, and
// is 1 only when the job is done. The remaining time is never negative or infinite.
func TestMonotone(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		size := rapid.IntRange(1, 4).Draw(rt, "ranks")
		all := rapid.Int64Range(1, 1000).Draw(rt, "rows")
		left := rapid.Int64Range(0, all).Draw(rt, "not restored")
		b := observe.NewBoard(observe.Job{Began: time.Unix(1000, 0)})
		b.Describe("j", observe.Image{Width: 10, Height: 10, Channels: 1}, nil)
		epoch, next := uint32(1), uint32(size)
		members, since := make([]uint32, size), make([]int64, size)
		for i := range members {
			members[i] = uint32(i)
		}
		var m Meter
		at, last := time.Unix(1000, 0), 0.0
		best := 0.0 // the largest finished part so far
		look := func() {
			at = at.Add(time.Duration(rapid.Int64Range(0, 3000).Draw(rt, "ms")) * time.Millisecond)
			s := b.Snapshot()
			s.Time = at
			st := m.Take(&s)
			if st.Fraction >= 0 {
				if st.Fraction < last || st.Fraction > 1 || st.Fraction == 1 && s.State != observe.Done {
					rt.Fatalf("%v after %v in state %s", st.Fraction, last, s.State)
				}
				last = st.Fraction
				if s.State != observe.Done && st.Fraction > best+1e-9 {
					rt.Fatalf("%v is shown, but at most %v was finished", st.Fraction, best)
				}
			}
			if st.Left < -1 || st.Left > 1e9*time.Second || st.MegapixelsPerSecond < 0 || math.IsNaN(st.MegapixelsPerSecond) || math.IsInf(st.MegapixelsPerSecond, 0) {
				rt.Fatalf("%+v", st)
			}
			if p := Percent(st.Fraction); p == 100 && s.State != observe.Done {
				rt.Fatalf("100 %% in state %s", s.State)
			}
			_ = st.Sentence()
		}
		look()
		for range rapid.IntRange(0, 30).Draw(rt, "steps") {
			switch rapid.IntRange(0, 5).Draw(rt, "what") {
			case 0: // a rank is lost with some of its work, and a new epoch begins
				epoch++
				lost := rapid.IntRange(0, size-1).Draw(rt, "who")
				done := int64(0)
				for _, n := range since {
					done += n
				}
				left = min(all, left-done+rapid.Int64Range(0, since[lost]).Draw(rt, "lost"))
				clear(since)
				members[lost] = next
				next++
			default:
				i := rapid.IntRange(0, size-1).Draw(rt, "who")
				done := int64(0)
				for _, n := range since {
					done += n
				}
				since[i] += rapid.Int64Range(0, left-done).Draw(rt, "rows")
			}
			i := rapid.IntRange(0, size-1).Draw(rt, "says")
			b.Progress(reported(i, members[i], fmt.Sprint("h", i%2), report(epoch, all, left, since[i])))
			done := all - left
			for _, n := range since {
				done += n
			}
			best = max(best, float64(done)/float64(all))
			look()
		}
		b.Finish(observe.End{Time: at, State: observe.Done})
		look()
		if last != 1 {
			rt.Fatalf("a finished job is shown as %v", last)
		}
	})
}

// Speed and remaining time of a steady job are right, and a suspension does not count.
func TestRate(t *testing.T) {
	b := observe.NewBoard(observe.Job{Began: time.Unix(1000, 0)})
	b.Describe("j", observe.Image{Width: 1000, Height: 1000}, nil)
	var m Meter
	take := func(at float64, rows int64) Standing {
		b.Progress(reported(0, 0, "h", report(1, 2000, 2000, rows)))
		s := b.Snapshot()
		s.Time = time.Unix(1000, 0).Add(time.Duration(at * float64(time.Second)))
		return m.Take(&s)
	}
	var st Standing
	for i := range 41 { // 40 of 2000 rows a second
		st = take(float64(i)/4, int64(i)*10)
	}
	if math.Abs(st.MegapixelsPerSecond-0.02) > 1e-9 || st.Left != 40*time.Second || math.Abs(st.Fraction-0.2) > 1e-9 {
		t.Errorf("%v megapixels/s, %v left, %v done", st.MegapixelsPerSecond, st.Left, st.Fraction)
	}
	if h := st.Hosts; len(h) != 1 || h[0].Name != "h" || h[0].Ranks != 1 || math.Abs(h[0].Megapixels-0.02) > 1e-9 {
		t.Errorf("%+v", h)
	}
	take(3610, 400)
	for i := range 9 {
		st = take(3610.25+float64(i)/4, 410+int64(i)*10)
	}
	if math.Abs(st.MegapixelsPerSecond-0.02) > 1e-9 {
		t.Errorf("after an hour's pause: %v megapixels/s", st.MegapixelsPerSecond)
	}
}

// All finished images of a batch count as done, but those of earlier attempts do not count for
// the speed.
func TestImages(t *testing.T) {
	b := observe.NewBoard(observe.Job{Began: time.Unix(1000, 0)})
	var m Meter
	take := func(at int64, p observe.Images) Standing {
		b.CountImages(p)
		s := b.Snapshot()
		s.Time = time.Unix(1000+at, 0)
		return m.Take(&s)
	}
	if st := take(1, observe.Images{Done: 1, Resumed: 50, All: 60}); st.Fraction >= 0 || st.Left >= 0 {
		t.Errorf("%+v, although the number of pictures is unknown", st)
	}
	take(5, observe.Images{Done: 3, Failed: 1, Resumed: 50, All: 100, Listed: true})
	st := take(11, observe.Images{Done: 18, Failed: 3, Resumed: 50, All: 100, Listed: true})
	if st.Fraction != 0.71 || st.ImagesPerSecond != 2 || st.Left != 14500*time.Millisecond {
		t.Errorf("%v done, %v pictures/s, %v left", st.Fraction, st.ImagesPerSecond, st.Left)
	}
	text := st.Sentence()
	for _, number := range []string{"68", "100", "3", "2.00"} {
		if !strings.Contains(text, number) || !strings.Contains(text, "14 s") && !strings.Contains(text, "15 s") {
			t.Errorf("%q, want %s, and 14 s or 15 s", text, number)
		}
	}
}

func TestText(t *testing.T) {
	for x, want := range map[float64]string{0: "0", 0.004: "0.00", 1.234: "1.23", 9.994: "9.99", 9.996: "10.0", 99.94: "99.9", 99.96: "100", 12345: "12345"} {
		if got := readable.Number(x); got != want {
			t.Errorf("%v is %q, want %q", x, got, want)
		}
	}
	for x, want := range map[float64]string{0: "0 B", 999: "999 B", 1000: "0.98 KiB", 1 << 20: "1.00 MiB", 3 << 50: "3072 TiB"} {
		if got := readable.Bytes(x); got != want {
			t.Errorf("%v is %q, want %q", x, got, want)
		}
	}
	for x, want := range map[time.Duration]string{0: "0 s", 59 * time.Second: "59 s", 61 * time.Second: "1 min 01 s", 3 * time.Hour: "3 h 00 min", 100 * time.Hour: "4 days"} {
		if got := Duration(x); got != want {
			t.Errorf("%v is %q, want %q", x, got, want)
		}
	}
	for x, want := range map[float64]int{0: 0, 0.29: 29, 0.999: 99, 1: 100} {
		if got := Percent(x); got != want {
			t.Errorf("%v is %d %%, want %d", x, got, want)
		}
	}
}

// The remaining time includes the encoding and writing of computed tiles. When everything is
// computed the time counts down, and is unknown when it is up or OUTPUT is being put in place.
func TestWriting(t *testing.T) {
	const height = 1000
	b := observe.NewBoard(observe.Job{Began: time.Unix(1000, 0)})
	b.Describe("j", observe.Image{Width: 1000, Height: height}, nil)
	var m Meter
	take := func(at int, computed, written int64) Standing {
		p, err := json.Marshal(rankstats.Part{
			Epoch: 1, All: height, Left: height, Since: computed, Rows: computed, TileRows: 100, Taken: map[string]int64{"1/0": written / 100},
			Report: rankstats.Report{Seconds: rankstats.Seconds{Compute: float64(computed) / 200, Write: float64(computed) / 200, Gather: 7}},
		})
		if err != nil {
			t.Fatal(err)
		}
		b.Progress(reported(0, 0, "h", p))
		s := b.Snapshot()
		s.Time = time.Unix(1000+int64(at), 0)
		return m.Take(&s)
	}
	take(0, 0, 0)
	for at := 1; at < 10; at++ {
		st := take(at, int64(at)*100, int64(at-1)*100)
		// 100 rows a second; half of the work on the last tile, the writing, is left.
		want := time.Duration(10-at)*time.Second + time.Second/2
		if at == 1 { // no tile is written yet
			want = 9 * time.Second
		}
		if st.Left != want || st.Writing {
			t.Errorf("after %d s: %v left, want %v", at, st.Left, want)
		}
	}
	for _, at := range []int{10, 12} {
		if st := take(at, height, height-100); !st.Writing || st.left() != "writing OUTPUT" || !strings.HasSuffix(st.Sentence(), "writing OUTPUT") {
			t.Errorf("after %d s: %+v, %q", at, st, st.Sentence())
		}
	}
	m = Meter{}
	take(0, 0, 0)
	// nine tiles at 50 rows a second
	for i, want := range []time.Duration{9 * time.Second, 8 * time.Second, 7 * time.Second} {
		if st := take(20+i, height, 100); st.Left != want || !st.Writing {
			t.Errorf("%d s after the last tile was computed: %v left, want %v", i, st.Left, want)
		}
	}
	b.Commit()
	if st := take(25, height, height); st.Left >= 0 || !strings.Contains(st.Bar(80), "writing OUTPUT") {
		t.Errorf("%v left: %s", st.Left, st.Bar(80))
	}
}

// reported returns the report of a rank that has sent result.
func reported(rank int, member uint32, host string, result []byte) observe.Rank {
	r := observe.Rank{Rank: rank, Member: member, Host: host, Result: result}
	_ = json.Unmarshal(result, &r.Part) // the test sees what is missing
	return r
}
