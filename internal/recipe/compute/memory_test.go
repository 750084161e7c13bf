package compute

import (
	"errors"
	"testing"

	"halorun/internal/recipe"
	"halorun/internal/testutil/testfacts"
)

func TestCallBeyondAnyMemory(t *testing.T) {
	const blocks = "exec:command=a,block=65536,type=float64,bands=60000"
	f := blank(t, 3, 2, 1<<16, 1<<16)
	for options, advice := range map[string]string{"": "block", ",halo-t=1": "halo-t", ",block-z=2": "block-z"} {
		code := recipe.Recipe{Ops: []string{blocks + options}}.Chain().UserCode()[0]
		if err := checkCall(code, 1<<60); !errors.As(err, new(*recipe.UsageError)) || !testfacts.States(err, "exec", advice) {
			t.Errorf("%q: %v", options, err)
		}
		must(t, checkCall(code, 1<<10))
	}

	o := job{ops: blocks, settings: "page=1"}.open(t, f)
	if err := CheckHostMemory(o.image, 1); !errors.As(err, new(*recipe.UsageError)) {
		t.Errorf("a job with such blocks: %v", err)
	}
}

func TestHalosAlongZBeyondAnyMemory(t *testing.T) {
	o := job{ops: "dilate:size-z=9"}.open(t, blank(t, 1, 20, 256, 256))
	must(t, CheckHostMemory(o.image, 1))

	if err := CheckHostMemory(o.image, 1<<30); !errors.As(err, new(*recipe.UsageError)) || !testfacts.States(err, "threads") {
		t.Errorf("error %v", err)
	}
}

// A chain that streams needs no more memory for more rows. One with a decision keeps all rows.
func TestMemoryOfAll(t *testing.T) {
	const width, height = 1 << 12, 1 << 16
	memory := func(ops string, depth, height int) int64 {
		return MemoryOfAll(job{ops: ops}.open(t, blank(t, 1, depth, height, width)).image)
	}
	if low, high := memory("blur", 1, height), memory("blur", 1, 4*height); low != high {
		t.Errorf("blur needs %d bytes, and %d for more rows", low, high)
	}
	for depth := 1; depth <= 2; depth++ {
		if got := memory("blur equalize", depth, height); got < width*height {
			t.Errorf("equalize needs only %d bytes for %d planes", got, depth)
		}
	}
}

func TestSmallPlanes(t *testing.T) {
	for _, c := range []struct {
		ops         string
		depth, side int
		small       bool
	}{
		{"blur", 9, 256, true},
		{"blur", 1, 256, false},
		{"blur", 9, 1 << 16, false},
		{"exec:command=a,type=uint8,bands=1", 9, 4096, false},
	} {
		o := job{ops: c.ops, format: "ome-zarr"}.open(t, blank(t, 1, c.depth, c.side, c.side))
		if HasSmallPlanes(o.image) != c.small {
			t.Errorf("%+v: wrong answer", c)
		}
	}
}
