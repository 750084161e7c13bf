package source_test

import (
	"testing"

	"halorun/internal/raster/source"
)

func TestMemoryMustFitOnlyForLargeReadsFromTheTop(t *testing.T) {
	in := &source.Info{}
	in.Width, in.Height, in.Channels = 100, 100, 1

	for _, c := range []struct {
		chunks  source.Chunks
		mustFit bool
	}{
		{source.Chunks{FromTop: true, Work: 64 << 20}, false},
		{source.Chunks{FromTop: true, Work: 64<<20 + 1}, true},
		{source.Chunks{FromTop: true, Grid: tiles.Grid, Work: 1}, true},
		{source.Chunks{Work: 64<<20 + 1}, false},
	} {
		got := c.chunks.WithMemory(in)

		if got.Memory.Least < c.chunks.Work || got.Memory.Full < got.Memory.Least {
			t.Errorf("%+v: the memory is %+v", c.chunks, got.Memory)
		}

		var want source.Need
		if c.mustFit {
			want = got.Memory
		}
		if got.MustFit != want {
			t.Errorf("%+v: %+v must fit, want %+v", c.chunks, got.MustFit, want)
		}
	}
}
