package ranks

import (
	"context"
	"slices"
	"strings"
	"testing"

	"halorun/comm"
	"halorun/comm/commtest"
	"halorun/internal/rankstats"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/ranks/group"
	"halorun/ranks/meter"
	"halorun/ranks/plan"
)

// headOf returns the group of the head, whose members are on the hosts with these letters.
func headOf(t *testing.T, letters string) *group.Group {
	hosts := strings.Split(letters, "")
	board, network, head := commtest.NewBootstrap(len(hosts)), new(commtest.Memory), make(chan *comm.World, 1)
	for m, host := range hosts {
		go func() {
			w, err := comm.Join(context.Background(), comm.Config{
				Rank: m, Size: len(hosts), Host: host, Hosts: hosts, Key: make([]byte, 16), NoEncrypt: true,
				Bootstrap: board, Transport: network,
			})
			if m == 0 {
				head <- w
			}
			if <-t.Context().Done(); err == nil {
				w.Abandon()
			}
		}()
	}
	return &group.Group{World: <-head, Ranks: len(hosts)}
}

func TestSlowLinksAreKnownInTheNextEpoch(t *testing.T) {
	for _, c := range []struct {
		name, hosts string
		link        float64
		want        []float64
	}{
		{"a rank is replaced", "abcd", 1000, []float64{9, 0, 2, 3}},
		{"a host is lost", "acd", 1000, []float64{9, 2, 3}},
		{"a host joins", "abecd", 1000, []float64{9, 0, 2, 2, 3}},
		{"only the head is left", "aa", 1000, nil},
		{"no link was the limit", "abcd", 0, nil},
	} {
		r := &Rank{world: headOf(t, c.hosts), speeds: plan.Measured{Weights: []float64{9, 0, 2, 3}, Link: c.link}}
		r.carrySpeeds(headOf(t, "abcd"))
		if !slices.Equal(r.speeds.Weights, c.want) {
			t.Errorf("%s: the weights are %v, want %v", c.name, r.speeds.Weights, c.want)
		}
		if (r.speeds.Link > 0) != (c.want != nil) {
			t.Errorf("%s: the link carries %v", c.name, r.speeds.Link)
		}
	}
}

// An estimate keeps a large uncompressed image on the head. Only a measured cost that is far higher shares it out.
func TestCostlyRowsLeaveTheHead(t *testing.T) {
	var info raster.Info
	info.Width, info.Height, info.Channels, info.Depth = 16384, 16384, 3, 8
	job := Job{Recipe: recipe.Recipe{Ops: []string{"invert"}, Format: "ppm"}}
	image, err := job.Describe(info, raster.Reading{Direct: true})
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name string
		used rankstats.Usage
		done float64
		// searched is the head's speed in a search that it has given up.
		searched float64
		want     bool
	}{
		{"costly", rankstats.Usage{AgeSeconds: 1, CPUSeconds: 1}, 0.01, 0, true},
		{"waiting for a processor", rankstats.Usage{AgeSeconds: 1, CPUSeconds: 0.005}, 0.01, 0, false},
		{"too early to tell", rankstats.Usage{AgeSeconds: 0.1, CPUSeconds: 0.1}, 0.001, 0, false},
		{"nearly done", rankstats.Usage{AgeSeconds: 100, CPUSeconds: 100}, 0.99, 0, false},
		{"as slow as the search", rankstats.Usage{AgeSeconds: 1, CPUSeconds: 1}, 0.01, 1e5, false},
		{"costly after a quick search", rankstats.Usage{AgeSeconds: 1, CPUSeconds: 1}, 0.01, 1e9, true},
	} {
		r := New(meter.Began, meter.Probe{})
		r.costASecond = c.searched
		r.world, r.job, r.image, r.plan.Readers = headOf(t, "abc"), job, image, []bool{true, false, false}
		if weights := r.estimateWeights(r.plan.Readers, false, 0); weights[1] > 0 {
			t.Fatalf("the first weights are %v", weights)
		}
		if got := r.isUnderestimated(c.used, c.done); got != c.want {
			t.Errorf("%s: plans again: %t", c.name, got)
		}
	}
}

// Sharing this PNG pays only on links that are faster than the first plan assumes.
func TestOnlyLongJobsTryTheLinks(t *testing.T) {
	var info raster.Info
	info.Width, info.Height, info.Channels, info.Depth = 16384, 16384, 3, 8
	job := Job{Recipe: recipe.Recipe{Ops: []string{"median:size=9"}, Format: "png"}}
	image, err := job.Describe(info, raster.Reading{})
	if err != nil {
		t.Fatal(err)
	}

	const cpuSeconds = 8
	for _, c := range []struct {
		name          string
		seconds, done float64
		want          bool
	}{
		{"long", 60, 0.05, true},
		{"short", 10, 0.05, false},
		{"much to decode again", 60, 0.5, false},
	} {
		r := New(meter.Began, meter.Probe{})
		r.world, r.job, r.image, r.plan.Readers = headOf(t, "abcdefgh"), job, image, make([]bool, 8)
		r.plan.Readers[0], r.part.Image = true, image
		if weights := r.estimateWeights(r.plan.Readers, true, 0); weights[1] > 0 {
			t.Fatalf("the first weights are %v", weights)
		}
		used := rankstats.Usage{AgeSeconds: c.seconds * c.done, CPUSeconds: cpuSeconds * c.done}
		if got := r.isUnderestimated(used, c.done); got != c.want {
			t.Errorf("%s: plans again: %t", c.name, got)
		}
	}
}
