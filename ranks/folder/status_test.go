package folder_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"halorun/ranks/folder"
)

// TestStatus checks what a Dispatcher knows of a slow image: its part grows from 0 to at most 1 on
// one thread or on all ranks, and nothing remains of an image that was cancelled or whose rank was lost.
func TestStatus(t *testing.T) {
	t.Parallel()
	p := &photos{dir: t.TempDir(), ops: []string{"invert"}}
	image(t, filepath.Join(p.dir, "slow.ppm"), 2000, 1600, 3, 1)
	for _, large := range []int64{folder.DefaultLarge, 1} {
		t.Run(fmt.Sprint(large), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testStatus(t, p, large) })
		})
	}
}

func testStatus(t *testing.T, p *photos, large int64) {
	empty := &photos{dir: t.TempDir(), ops: p.ops}
	a := empty.begin(t, setup{size: 2, threads: 1, hosts: 2, large: large}, t.TempDir(), journalFile(t), func(j *folder.Job) { j.Serves = true })
	a.at = func(step string) {
		if step == "compute" {
			time.Sleep(time.Second) // in the time of synctest, so that each tile takes long
		}
	}
	ended := make(chan error)
	go func() { ended <- a.run() }()
	synctest.Wait()
	begin := func() (cancel func(), done chan error) {
		ctx, cancel := context.WithCancel(t.Context())
		done = make(chan error, 1)
		go func() {
			_, err := a.dispatcher.Do(ctx, p.entry(t, "slow.ppm"))
			done <- err
		}()
		return cancel, done
	}
	working := func() (all []folder.Working) {
		ranks := a.dispatcher.Status()
		for i, r := range ranks {
			if r.Rank != i || r.Host != fmt.Sprint(i) || r.Lost {
				t.Errorf("rank %d: %+v", i, r)
			}
			all = append(all, r.Images...)
		}
		if len(ranks) != 2 {
			t.Errorf("%d ranks", len(ranks))
		}
		return all
	}
	atWork := map[bool]int{false: 1, true: 2}[large == 1] // ranks that compute the image

	_, done := begin()
	var parts []float64
	for began := time.Now(); len(done) == 0; time.Sleep(100 * time.Millisecond) { // in the time of synctest, so that parts grow
		synctest.Wait()
		for _, w := range working() {
			parts = append(parts, w.Part)
			if filepath.Base(w.In) != "slow.ppm" || w.Since.Before(began) || w.Since.After(time.Now()) {
				t.Errorf("after %v: %+v", time.Since(began), w)
			}
		}
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	if different := slices.Compact(slices.Clone(parts)); !slices.IsSorted(parts) || parts[0] != 0 || len(different) < 4 || slices.Max(parts) > 1 {
		t.Errorf("parts: %v", different)
	}
	if left := working(); len(left) > 0 {
		t.Errorf("after the end: %+v", left)
	}

	cancel, done := begin()
	time.Sleep(1500 * time.Millisecond) // in the time of synctest, so that one tile ends
	if now := working(); len(now) != atWork || now[0].Part == 0 {
		t.Errorf("before it is cancelled: %+v", now)
	}
	cancel()
	<-done
	if left := working(); len(left) > 0 {
		t.Errorf("after it was cancelled: %+v", left)
	}

	_, done = begin()
	time.Sleep(1500 * time.Millisecond) // in the time of synctest, so that the image is at work
	a.mu.Lock()
	at := slices.IndexFunc(a.dispatcher.Status(), func(s folder.Status) bool { return len(s.Images) > 0 })
	a.kill(a.seats[at])
	a.mu.Unlock()
	synctest.Wait()
	if r := a.dispatcher.Status()[at]; !r.Lost || len(r.Images) > 0 {
		t.Errorf("a lost rank: %+v", r)
	}
	a.mu.Lock()
	a.start(at)
	a.beginEpoch()
	a.mu.Unlock()
	time.Sleep(1500 * time.Millisecond) // in the time of synctest, so that the other rank ends its tile
	if now := working(); len(now) != atWork {
		t.Errorf("with another rank: %+v", now)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	a.dispatcher.End()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
