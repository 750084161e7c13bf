package compute

import "testing"

func TestOnlyWideImagesHaveSections(t *testing.T) {
	for _, c := range []struct {
		job
		width   int
		divided bool
	}{
		{job{ops: "blur", format: "ome-zarr"}, leastDivided, true},
		{job{ops: "blur", format: "ome-zarr"}, leastDivided - 1, false},
		{job{ops: "blur", format: "npy"}, leastDivided, false},
		{job{ops: "equalize", format: "ome-zarr"}, leastDivided, false},
	} {
		out := c.open(t, blank(t, 1, 1, 1024, c.width)).image.Output
		if divided := out.Section > 0; divided != c.divided {
			t.Errorf("%s as %s with %d columns: sections of %d", c.ops, c.format, c.width, out.Section)
		}
	}
}

// Sections for idle threads consist of whole chunks, and give the busiest thread less work.
func TestWidthForThreads(t *testing.T) {
	const width, side = 100_000, 512
	rng := random(t)
	for range 10 {
		chunkRows, threads := 1+rng.IntN(6), 8+rng.IntN(16)
		p := job{ops: "invert", format: "ome-zarr", settings: "block=512"}.open(t, blank(t, 1, 1, chunkRows*side, width)).image
		if got := WidthFor(p, chunkRows); got != 0 {
			t.Errorf("sections of %d for as many threads as chunk rows", got)
		}

		got := WidthFor(p, threads)
		if got == 0 || got%side != 0 {
			t.Fatalf("sections of %d for %d chunk rows and %d threads", got, chunkRows, threads)
		}
		if busiest := ceilDiv(chunkRows*ceilDiv(width, got), threads) * got; busiest >= width {
			t.Errorf("with sections of %d, one of %d threads has %d columns", got, threads, busiest)
		}
	}
}

// Each section would decode the compressed chunks beside it again, so an image with few of them has no sections.
func TestNoSectionsOfWideChunks(t *testing.T) {
	p := job{ops: "blur", format: "ome-tiff"}.open(t, blank(t, 1, 1, 1024, leastDivided)).image
	p.Packed, p.Chunks.Width = true, leastDivided/sectionChunks
	if width := usualWidth(p); width != 0 {
		t.Errorf("sections of %d", width)
	}
}
