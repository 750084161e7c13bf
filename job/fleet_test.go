package job_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"halorun/hostfiles"
	"halorun/internal/machine"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testsample"
	"halorun/internal/testutil/teststack"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// host returns a host that pretend starts on this machine. With a port, its name is not looked up.
func host(name string, slots int) hostfiles.Host {
	return hostfiles.Host{Name: name, Port: 1, Slots: slots, Origin: "test"}
}

// pretend makes a job slow, and starts its first rank on the host "first". The host "down" cannot be
// reached, and ranks fail to start on "broken".
func pretend(t *testing.T, o *job.Request) *launcher.Fleet {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	const ssh = `for a; do h=$last last=$a; done; case $h in down) exit 255;; broken) cd /;; esac; exec sh -c "$last"`
	o.Launch = launcher.Setup{
		Hosts: []hostfiles.Host{host("first", 1)}, Placement: []int{0}, SSH: []string{"sh", "-c", ssh, "ssh"}, RemotePath: self,
		Dir: "../job", Fleet: launcher.NewFleet(),
	}
	o.Inject = []member.Injection{{What: member.Slow, At: "compute", Rank: member.AnyRank}}
	return o.Launch.Fleet
}

// outcome runs a job, and returns the bytes of its outputs and how many tiles were computed.
func outcome(t *testing.T, o job.Request) (all []byte, tiles int64) {
	dir := t.TempDir()
	o.Output = dir
	if o.Many == nil {
		o.Output = filepath.Join(dir, "out")
	}
	report, err := job.Run(t.Context(), o)
	if err != nil || report.Restarts > 0 {
		t.Errorf("%v: %+v", err, report)
	}
	for _, r := range report.Ranks {
		tiles += r.Tiles
		if r.TilesRedone > 0 {
			t.Errorf("tiles were computed again: %+v", r)
		}
	}
	return teststack.Content(t, dir), tiles
}

// The bytes are the same and no tile is computed twice, whichever hosts join and leave. No restart is
// allowed.
func TestHostsComeAndGo(t *testing.T) {
	t.Parallel()
	in := image(t, 64, 640)
	for i := range 10 {
		if err := os.Rename(image(t, 20, 30+i), fmt.Sprint(in, i, ".ppm")); err != nil {
			t.Fatal(err)
		}
	}
	seed := testsample.Seed(t)
	for i := range uint64(4) {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, i))
			o := job.Request{
				Input: in, Options: ranks.Options{TileRows: 16}, Resources: machine.Resources{Threads: 1 + rng.IntN(2)}, Recipe: recipe.Recipe{Format: []string{"ppm", "jpg"}[i%2], Ops: [][]string{{"blur:size=9"}, {"blur:size=5", "edges", "dilate"}, {"equalize", "flip", "sharpen"}}[rng.IntN(3)]}, Launch: launcher.Setup{Size: 1},
			}
			stack := i == seed%2
			if stack {
				z := teststack.Any(rng, 33, 99)
				o.Input, o.Split = z.Write(t, filepath.Join(t.TempDir(), "in.zarr")), 1+rng.Int64N(2)*10000
				o.Format, o.Block = []string{"ome-tiff", "ome-zarr"}[rng.IntN(2)], 16
			} else if i >= 2 {
				o.Input, o.Many, o.Split = filepath.Dir(in), new(job.Many), 10000
			}
			want, wantTiles := outcome(t, o)
			fleet := pretend(t, &o)
			var changing sync.WaitGroup
			changing.Go(func() {
				var err error
				n := 0
				for old := host("first", 0); err == nil; n++ {
					next := host(fmt.Sprint("h", n%3), 1+rng.IntN(2))
					if err = fleet.Add(t.Context(), next); err == nil {
						err, old = fleet.Remove(t.Context(), old), next
					}
				}
				t.Logf("%v: %d hosts were exchanged", o.Ops, n-1)
				if !errors.Is(err, roster.ErrEnded) {
					t.Error(err)
				}
			})
			got, tiles := outcome(t, o)
			fleet.Close()
			changing.Wait()
			if !bytes.Equal(got, want) || tiles != wantTiles && !stack { // the stages of a plane count only if ranks share it
				t.Errorf("%v: same bytes: %v; %d tiles, want %d", o.Ops, bytes.Equal(got, want), tiles, wantTiles)
			}
		})
	}
}

// A change that is impossible is refused with its reason, and the job goes on.
func TestRefusedChanges(t *testing.T) {
	t.Parallel()
	o := job.Request{Input: image(t, 64, 20000), Output: filepath.Join(t.TempDir(), "out.ppm"), Options: ranks.Options{TileRows: 1}, Recipe: recipe.Recipe{Ops: []string{"invert"}}}
	fleet := pretend(t, &o)
	ctx, stop := context.WithCancel(t.Context())
	go func() {
		defer stop()
		for want, err := range map[error]error{
			roster.ErrLastHost: fleet.Remove(ctx, hostfiles.Host{Name: "first"}),
			roster.ErrHead:     fleet.Remove(ctx, hostfiles.Host{Name: "localhost"}),
			roster.ErrNoPart:   fleet.Remove(ctx, host("other", 1)),
			roster.ErrWorking:  fleet.Add(ctx, host("first", 1)),
		} {
			if !errors.Is(err, want) {
				t.Errorf("%v, want %v", err, want)
			}
		}
		for _, name := range []string{"down", "broken"} {
			if e, ok := errors.AsType[*roster.HostError](fleet.Add(ctx, host(name, 2), host("good-"+name, 1))); !ok || e.Host != name {
				t.Errorf("%s: %v", name, e)
			}
		}
		if fleet.Add(ctx, host("down", 2)) == nil {
			t.Error("the second attempt has no error")
		}
		if err := errors.Join(fleet.Add(ctx, host("first", 2)), fleet.Remove(ctx, host("good-down", 0))); err != nil {
			t.Error(err)
		}
		var states string
		for _, h := range fleet.Hosts() {
			states += fmt.Sprint(h.Name, " ", h.State, " ", len(h.Ranks), ",")
			if (len(h.Drained) == 1) != (h.State == roster.StateLeft) {
				t.Errorf("drained ranks: %+v", h)
			}
		}
		if want := "first working 2,down lost 0,good-down left 0,broken lost 0,good-broken working 1,"; states != want {
			t.Errorf("%s, want %s", states, want)
		}
	}()
	report, err := job.Run(ctx, o)
	fleet.Close()
	<-ctx.Done()
	if !errors.Is(err, context.Canceled) || report.Restarts > 0 {
		t.Errorf("%v: %+v", err, report)
	}
	events := 0
	for _, e := range report.Events {
		if e.Host == "down" {
			events++
		}
	}
	if events != 2 {
		t.Errorf("want one arrival and one refusal of the host that is down: %+v", report.Events)
	}
}
