package bench

import (
	"math"
	"slices"
	"strings"
	"testing"

	"halorun/kernels"
)

func jobOf(t *testing.T, shape kernels.Shape, ops ...string) *peerJob {
	t.Helper()
	chain, err := kernels.Parse(ops)
	if err != nil {
		t.Fatal(err)
	}
	j, err := newPeerJob(chain, shape)
	if err != nil {
		t.Fatal(err)
	}
	j.input, j.format, j.ranks = "in.tif", "tiff", 2
	return j
}

// libvips' own benchmark is one command, or one for each operation with the program vips.
func TestVipsPlans(t *testing.T) {
	j := jobOf(t, kernels.Shape{Width: 1000, Height: 800, Channels: 3}, "crop:x=100,y=50,width=-100,height=-50", "resize:width=90%,height=90%,filter=linear",
		"conv:kernel=-1 -1 -1;-1 16 -1;-1 -1 -1,scale=0.125")
	steps, err := forVips(j.calls)
	if err != nil {
		t.Fatal(err)
	}
	text := func(p plan) (lines []string) {
		for _, c := range p.commands {
			lines = append(lines, strings.Join(c, " "))
		}
		return lines
	}
	p := steps.pipeline(j, "python3", "out.tif")
	if got, want := text(p), []string{"python3 vips.py in.tif out.tif crop 100 50 800 700 , resize 0.9 --vscale 0.9 --kernel linear , conv vips0.mat --precision integer"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q", got, want)
	}
	if got, want := p.files["vips0.mat"], "3 3 8 0\n-1 -1 -1\n-1 16 -1\n-1 -1 -1\n"; got != want || len(p.notes) > 0 {
		t.Errorf("%q, want %q; notes %q", got, want, p.notes)
	}
	p = steps.processes(j, "out.tif")
	if got, want := text(p), []string{"vips crop in.tif vips0.v 100 50 800 700", "vips resize vips0.v vips1.v 0.9 --vscale 0.9 --kernel linear",
		"vips conv vips1.v out.tif vips0.mat --precision integer"}; !slices.Equal(got, want) || len(p.notes) != 1 {
		t.Errorf("%q, want %q; notes %q", got, want, p.notes)
	}
}

func TestInverse(t *testing.T) {
	p := kernels.Placement{2, 0.5, 7, -1, 3, 11}
	q := inverse(p)
	for _, at := range [][2]float64{{0, 0}, {1, 0}, {0, 1}, {-3, 8}} {
		x, y := p[0]*at[0]+p[1]*at[1]+p[2], p[3]*at[0]+p[4]*at[1]+p[5]
		if x, y = q[0]*x+q[1]*y+q[2], q[3]*x+q[4]*y+q[5]; math.Abs(x-at[0])+math.Abs(y-at[1]) > 1e-9 {
			t.Errorf("%v comes back to %v, %v", at, x, y)
		}
	}
}
