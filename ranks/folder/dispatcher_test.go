package folder_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/testutil/testsample"
	"halorun/job/listing"
	"halorun/ranks/folder"
)

// entry returns an entry for an image in p's folder.
func (p *photos) entry(t testing.TB, name string) folder.Entry {
	t.Helper()
	pattern, err := listing.ParsePattern("", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	all, err := addAll(listing.NewLister("/nowhere", pattern), filepath.Join(p.dir, name), name)
	if err != nil {
		t.Fatal(err)
	}
	return *all[0]
}

// TestDo checks the law of a server: every request is answered once, with the same bytes, whichever
// ranks are lost and whichever other requests are cancelled.
func TestDo(t *testing.T) {
	t.Parallel()
	p := newPhotos(t, "blur:size=3", "edges:low=20,high=60")
	first := testsample.Seed(t)
	for seed := first; seed < first+12; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 5))
			out, log := t.TempDir(), journalFile(t)
			other := &photos{dir: t.TempDir(), ops: p.ops} // the list is empty
			s := setup{size: 1 + rng.IntN(3), threads: 1 + rng.IntN(3), hosts: 1 + rng.IntN(2), large: []int64{folder.DefaultLarge, 3000}[rng.IntN(2)]}
			s.onlyHeadReads = s.size > 1 && rng.IntN(2) == 0
			a := other.begin(t, s, out, log, func(j *folder.Job) { j.Serves = true })
			deaths, fates := rng.IntN(4), rand.New(rand.NewPCG(seed, 6)) // another goroutine draws fates
			a.steps = func(int) int64 {
				deaths--
				if deaths < 0 {
					return 0
				}
				return 1 + fates.Int64N(60)
			}
			ended := make(chan error)
			go func() { ended <- a.run() }()
			var clients sync.WaitGroup
			ask := func(client int, name string, want string, limit time.Duration) {
				e := p.entry(t, name)
				e.Out, e.Client, e.Preview = fmt.Sprintf("%d/%s", client, name), fmt.Sprint(client), client == 0
				clients.Go(func() {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					if limit > 0 {
						defer time.AfterFunc(limit, cancel).Stop()
					}
					r, err := a.dispatcher.Do(ctx, e)
					if limit > 0 && errors.Is(err, context.Canceled) {
						return
					}
					if err != nil || r.State != want {
						t.Errorf("%s: %+v, %v; want %s", name, r, err, want)
					}
				})
			}
			for client := range 3 {
				for name := range p.outputs {
					var limit time.Duration
					if client == 2 { // an impatient one
						limit = time.Duration(1+rng.IntN(20)) * time.Millisecond
					}
					ask(client, name, folder.Done, limit)
				}
				for _, name := range p.failures {
					ask(client, name, folder.Failed, 0)
				}
			}
			clients.Wait()
			a.dispatcher.End()
			if err := <-ended; err != nil {
				t.Fatal(err)
			}
			for client := range 2 {
				for name, want := range p.outputs {
					got, err := os.ReadFile(filepath.Join(out, fmt.Sprint(client), name))
					if err != nil || string(got) != string(want) {
						t.Errorf("client %d, %s: another file, or %v", client, name, err)
					}
				}
			}
			if _, err := a.dispatcher.Do(t.Context(), folder.Entry{}); err == nil {
				t.Error("a picture was accepted after the end")
			}
		})
	}
}

// TestStop checks that each image ends in one of two ways when a server stops: a rank has begun it
// and finishes it, or it is refused.
func TestStop(t *testing.T) {
	t.Parallel()
	p := newPhotos(t, "blur:size=3")
	why := errors.New("the server stops")
	first := testsample.Seed(t)
	for seed := first; seed < first+6; seed++ {
		rng := rand.New(rand.NewPCG(seed, 7))
		out := t.TempDir()
		a := (&photos{dir: t.TempDir(), ops: p.ops}).begin(t, setup{size: 1 + rng.IntN(2), threads: 1 + rng.IntN(2), hosts: 1, large: 3000}, out, journalFile(t), func(j *folder.Job) { j.Serves = true })
		ended := make(chan error)
		go func() { ended <- a.run() }()
		if err := a.dispatcher.Ping(t.Context()); err != nil {
			t.Fatal(err)
		}
		var clients sync.WaitGroup
		var done atomic.Int64
		stopAfter := rng.Int64N(int64(len(p.outputs)))
		for name, want := range p.outputs {
			e := p.entry(t, name)
			clients.Go(func() {
				r, err := a.dispatcher.Do(t.Context(), e)
				if done.Add(1) > stopAfter {
					a.dispatcher.Stop(why)
				}
				if errors.Is(err, why) {
					return
				}
				got, readErr := os.ReadFile(filepath.Join(out, name))
				if err != nil || r.State != folder.Done || readErr != nil || string(got) != string(want) {
					t.Errorf("%s: %+v, %v, %v", name, r, err, readErr)
				}
			})
		}
		clients.Wait()
		if err := <-ended; err != nil {
			t.Fatal(err)
		}
		if _, err := a.dispatcher.Do(t.Context(), folder.Entry{}); err != why {
			t.Errorf("after the end: %v", err)
		}
		gone, cancel := context.WithCancel(t.Context())
		cancel()
		if err := a.dispatcher.Ping(gone); err == nil {
			t.Error("a ping was answered although all members have ended")
		}
	}
}

// TestTime checks that an image fails when it takes too long.
func TestTime(t *testing.T) {
	t.Parallel()
	p := newPhotos(t, "blur:size=31")
	a := (&photos{dir: t.TempDir(), ops: p.ops}).begin(t, setup{size: 2, threads: 1, hosts: 1}, t.TempDir(), journalFile(t), func(j *folder.Job) { j.Serves = true })
	ended := make(chan error)
	go func() { ended <- a.run() }()
	for name := range p.outputs {
		e := p.entry(t, name)
		e.Time = time.Nanosecond
		r, err := a.dispatcher.Do(t.Context(), e)
		if err != nil || r.State != folder.Failed || r.Kind != folder.BadData || !strings.HasPrefix(r.Reason.String(), "takes longer than 1ns") {
			t.Errorf("%s: %+v, %v", name, r, err)
		}
	}
	a.dispatcher.End()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

// TestCancelLarge checks that ranks go on after large images were cancelled at any moment.
func TestCancelLarge(t *testing.T) {
	t.Parallel()
	p := newPhotos(t, "blur:size=3")
	rng := rand.New(rand.NewPCG(testsample.Seed(t), 8))
	a := (&photos{dir: t.TempDir(), ops: p.ops}).begin(t, setup{size: 2, threads: 1, hosts: 1, large: 1}, t.TempDir(), journalFile(t), func(j *folder.Job) { j.Serves = true })
	ended := make(chan error)
	go func() { ended <- a.run() }()
	for range 300 {
		ctx, cancel := context.WithTimeout(t.Context(), time.Duration(rng.IntN(1000))*time.Microsecond)
		_, _ = a.dispatcher.Do(ctx, p.entry(t, "a.ppm")) // either result is right
		cancel()
	}
	if r, err := a.dispatcher.Do(t.Context(), p.entry(t, "a.ppm")); err != nil || r.State != folder.Done {
		t.Errorf("%+v, %v", r, err)
	}
	a.dispatcher.End()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}

// An image fails if one of its many files, or one of its partner's, changes while it is computed.
func TestFilesChangeBeforeTheCommit(t *testing.T) {
	const mosaic = `<VRTDataset rasterXSize="2" rasterYSize="2"><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">a.pgm</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`
	p, out := &photos{dir: t.TempDir()}, t.TempDir()
	image(t, p.dir+"/a.pgm", 2, 2, 1, 1)
	image(t, p.dir+"/b.pgm", 2, 2, 1, 1)
	if err := os.WriteFile(p.dir+"/a.vrt", []byte(mosaic), 0o666); err != nil {
		t.Fatal(err)
	}
	s := setup{size: 1, threads: 1, hosts: 1, large: folder.DefaultLarge}
	a := (&photos{dir: t.TempDir()}).begin(t, s, out, journalFile(t), func(j *folder.Job) { j.Serves = true })
	var changes atomic.Int64 // the next modification time, or 0
	a.at = func(step string) {
		if seconds := changes.Load(); step == "compute" && seconds > 0 {
			_ = os.Chtimes(p.dir+"/a.pgm", time.Time{}, time.Unix(seconds, 0)) // otherwise the image is done
		}
	}
	ended := make(chan error)
	go func() { ended <- a.run() }()
	for i, c := range []struct{ isPartner, changes bool }{{false, false}, {true, false}, {false, true}, {true, true}} {
		e, err := new(listing.Catalog).Entry(t.Context(), p.dir+"/a.vrt")
		if c.isPartner {
			var partner *links.Partner
			with := raster.With{Name: "m", File: e.In}
			partner, err = links.DescribePartner(t.Context(), e.Store, with, nil, func(string) bool { return true })
			e = p.entry(t, "b.pgm")
			e.With = links.Partners{partner}
		}
		if err != nil {
			t.Fatal(err)
		}
		if e.Out = fmt.Sprint(i, ".png"); c.changes {
			changes.Store(int64(i))
		}
		r, err := a.dispatcher.Do(t.Context(), e)
		_, missing := os.Stat(filepath.Join(out, e.Out))
		if err != nil || (r.Kind == folder.IOError) != c.changes || (missing != nil) != c.changes {
			t.Errorf("%+v: %+v, %v; the output: %v", c, r, err, missing)
		}
	}
	a.dispatcher.End()
	if err := <-ended; err != nil {
		t.Fatal(err)
	}
}
