package main

import (
	"bytes"
	"errors"
	"image"
	"io"
	"math"
	"math/rand/v2"
	"strconv"
	"syscall"
	"testing"

	"github.com/gen2brain/webp"

	"halorun/internal/codec/libwebp"
	"halorun/internal/raster/codec"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testsample"
)

func encoded(t *testing.T, samples []byte, width, height, channels, quality int) ([]byte, error) {
	t.Helper()
	var files [2]*scratch.File
	for i := range files {
		var err error
		if files[i], err = scratch.New(scratch.InMemory); err != nil {
			t.Fatal(err)
		}
		defer files[i].Close()
	}
	if _, err := files[0].WriteAt(samples, 0); err != nil {
		t.Fatal(err)
	}
	err := codec.Run(files[0].Descriptor(), files[1], codec.Encode, strconv.Itoa(width), strconv.Itoa(height), strconv.Itoa(channels), strconv.Itoa(quality))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.NewSectionReader(files[1].Descriptor(), 0, math.MaxInt64))
}

// patchwork returns squares that are flat, sloped, noisy, or striped with the extreme values.
func patchwork(r *rand.Rand, width, height, channels int) []byte {
	samples, side := make([]byte, width*height*channels), 1+r.IntN(64)
	for top := 0; top < height; top += side {
		for left := 0; left < width; left += side {
			kind, dx, dy, noise := r.IntN(4), r.IntN(9)-4, r.IntN(9)-4, 1<<r.IntN(9)
			for c := range channels {
				base := r.IntN(256)
				for y := top; y < min(top+side, height); y++ {
					for x := left; x < min(left+side, width); x++ {
						slope := base + x*dx + y*dy
						samples[(y*width+x)*channels+c] = byte([]int{base, slope, slope + r.IntN(noise), -((x*dx + y*dy) / noise & 1)}[kind])
					}
				}
			}
		}
	}
	return samples
}

// TestBytesOfLibwebp compares the tuned encoder with the unchanged module.
func TestBytesOfLibwebp(t *testing.T) {
	r, cases, most := rand.New(rand.NewPCG(testsample.Seed(t), 0)), 24, 100
	for i := range cases {
		width, height, channels := 1+r.IntN(most), 1+r.IntN(most), 1+i%4
		quality := []int{1, 100, 1 + r.IntN(100)}[i%3]
		samples := patchwork(r, width, height, channels)
		m := image.NewNRGBA(image.Rect(0, 0, width, height))
		for j := range width * height {
			p := samples[j*channels:][:channels]
			copy(m.Pix[4*j:], [][]byte{{p[0], p[0], p[0], 255}, {p[0], p[0], p[0], p[channels-1]}, append(p[:channels:channels], 255), p}[channels-1])
		}
		var want bytes.Buffer
		if err := webp.Encode(&want, m, webp.Options{Quality: quality, Method: libwebp.Method}); err != nil {
			t.Fatal(err)
		}
		if got, err := encoded(t, samples, width, height, channels, quality); err != nil || !bytes.Equal(got, want.Bytes()) {
			t.Errorf("%d×%d×%d at quality %d has other bytes: %v", width, height, channels, quality, err)
		}
	}
}

// TestAfterFailure checks that a failed task does not harm the next one, and that Stop leaves no process.
func TestAfterFailure(t *testing.T) {
	for _, samples := range []string{"abc", "", "abc", "abc"} {
		if _, err := encoded(t, []byte(samples), 1, 1, 3, 75); (err != nil) != (samples == "") {
			t.Errorf("%q: %v", samples, err)
		}
	}
	if codec.RunningTime() == 0 {
		t.Error("no process waits for the next task")
	}
	codec.Stop()
	if _, err := syscall.Wait4(-1, nil, syscall.WNOHANG, nil); !errors.Is(err, syscall.ECHILD) {
		t.Errorf("a process is left: %v", err)
	}
}
