package main

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"image/draw"
	"image/jpeg"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
	"testing"

	"golang.org/x/image/webp"

	"halorun/internal/raster/codec"
	"halorun/internal/scratch"
	"halorun/internal/testutil/testsample"
)

func decoded(t *testing.T, file []byte) image.Image {
	t.Helper()
	m, err := webp.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func encoded(t *testing.T, samples []byte, width, height, channels int, quality string) []byte {
	t.Helper()
	file, err := tryEncoding(t, samples, width, height, channels, quality)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func tryEncoding(t *testing.T, samples []byte, width, height, channels int, quality string) ([]byte, error) {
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
	err := codec.Run(files[0].Descriptor(), files[1], codec.Encode, strconv.Itoa(width), strconv.Itoa(height), strconv.Itoa(channels), quality)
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

// A lossless WebP has the samples of the image, also under transparent pixels. A lossy one has its alpha.
func TestSamplesOfWebP(t *testing.T) {
	r := rand.New(rand.NewPCG(testsample.Seed(t), 0))
	for i := range 24 {
		width, height, channels := 1+r.IntN(100), 1+r.IntN(100), 1+i%4
		samples := patchwork(r, width, height, channels)
		for _, quality := range []string{codec.Lossless, strconv.Itoa(1 + r.IntN(100))} {
			m := decoded(t, encoded(t, samples, width, height, channels, quality))
			for j := range width * height {
				p := samples[j*channels:][:channels]
				want := [4]byte{p[0], p[0], p[0], 255}
				if channels >= 3 {
					copy(want[:], p)
				} else if channels == 2 {
					want[3] = p[1]
				}
				got := color.NRGBAModel.Convert(m.At(j%width, j/width)).(color.NRGBA)
				if got.A != want[3] || (quality == codec.Lossless && [4]byte{got.R, got.G, got.B, got.A} != want) {
					t.Fatalf("%d×%d×%d at quality %s: pixel %d is %v, not %v", width, height, channels, quality, j, got, want)
				}
			}
		}
	}
}

// A quality gives about the size that it gives in libwebp 1.4.0, which wrote these sizes with method 4.
func TestSizesAreThoseOfLibwebp(t *testing.T) {
	file, err := os.ReadFile("../../testdata/rocket.jpg")
	if err != nil {
		t.Fatal(err)
	}
	photo, err := jpeg.Decode(bytes.NewReader(file))
	if err != nil {
		t.Fatal(err)
	}
	m := image.NewNRGBA(photo.Bounds())
	draw.Draw(m, m.Rect, photo, image.Point{}, draw.Src)

	for quality, want := range map[string]float64{"50": 13488, "75": 19084, "80": 24294, "95": 58240} {
		got := float64(len(encoded(t, m.Pix, m.Rect.Dx(), m.Rect.Dy(), 4, quality)))
		if math.Abs(got/want-1) > 0.1 {
			t.Errorf("quality %s gives %v bytes, not about %v", quality, got, want)
		}
	}
}

// TestAfterFailure checks that a failed task does not harm the next one, and that Stop leaves no process.
func TestAfterFailure(t *testing.T) {
	for _, samples := range []string{"abc", "", "abc", "abc"} {
		if _, err := tryEncoding(t, []byte(samples), 1, 1, 3, "75"); (err != nil) != (samples == "") {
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
