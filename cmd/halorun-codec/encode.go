package main

import (
	"bufio"
	"errors"
	"fmt"
	"image"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"

	"github.com/gen2brain/vpx/webp"

	"halorun/internal/raster/codec"
)

// encode encodes the rows of an image as a WebP. args are its width, height, channels and quality.
func encode(from, to *os.File, args []string) error {
	if len(args) != 4 {
		return fmt.Errorf("%d arguments instead of 4", len(args))
	}
	var numbers [4]int
	for i, arg := range args {
		var err error
		if numbers[i], err = strconv.Atoi(arg); err != nil && arg != codec.Lossless {
			return err
		}
	}
	width, height := numbers[0], numbers[1]
	channels, lossless := numbers[2], args[3] == codec.Lossless

	pixels := int64(width) * int64(height)
	if err := limitTime(codec.EncodingSeconds(pixels)); err != nil {
		return err
	}
	defer limitHeap(codec.EncodingMemory(pixels, lossless || channels%2 == 0))()

	m := image.NewNRGBA(image.Rect(0, 0, width, height))
	rows := bufio.NewReaderSize(io.NewSectionReader(from, 0, pixels*int64(channels)), 128<<10)
	if err := readRGBA(m.Pix, rows, width, channels); err != nil {
		return err
	}

	// One thread is enough, since the job runs a process for each of its own threads.
	options := webp.EncodeOptions{Quality: encoderQuality(numbers[3]), Lossless: lossless, Exact: lossless, Method: webp.DefaultMethod, Threads: 1}
	err := webp.Encode(to, m, options)
	if failed, ok := errors.AsType[*os.PathError](err); ok {
		return &fullError{failed.Err}
	}
	return err
}

// limitHeap makes the collector keep to so many bytes for one image. The function that it returns gives
// a large heap back, because the process may then be idle. A small heap serves the next image.
func limitHeap(bytes int64) (release func()) {
	before := debug.SetMemoryLimit(codec.ProgramBytes/2 + bytes)
	return func() {
		debug.SetMemoryLimit(before)
		if bytes > codec.ProgramBytes {
			runtime.GC() // the encoder's sync.Pool outlasts one collection
			debug.FreeOSMemory()
		}
	}
}

// equalSizes pairs a quality of cwebp and libvips with the one at which this encoder writes files of
// the same mean size and SSIM. libwebp quantises busy areas more coarsely than the rest, and this encoder does not.
var equalSizes = [][2]int{{1, 1}, {50, 38}, {75, 64}, {80, 76}, {95, 95}, {100, 100}}

// encoderQuality interpolates in equalSizes.
func encoderQuality(quality int) int {
	for i, to := range equalSizes[1:] {
		if from := equalSizes[i]; quality <= to[0] {
			return from[1] + (quality-from[0])*(to[1]-from[1])/(to[0]-from[0])
		}
	}
	return quality
}

// readRGBA reads samples of 1 to 4 channels as red, green, blue and alpha.
func readRGBA(dst []byte, from io.Reader, width, channels int) error {
	if channels == 4 {
		_, err := io.ReadFull(from, dst)
		return err
	}
	row := make([]byte, width*channels)
	for len(dst) > 0 {
		if _, err := io.ReadFull(from, row); err != nil {
			return err
		}
		for p := row; len(p) > 0; p, dst = p[channels:], dst[4:] {
			switch channels {
			case 1:
				dst[0], dst[1], dst[2], dst[3] = p[0], p[0], p[0], 255
			case 2:
				dst[0], dst[1], dst[2], dst[3] = p[0], p[0], p[0], p[1]
			default:
				dst[0], dst[1], dst[2], dst[3] = p[0], p[1], p[2], 255
			}
		}
	}
	return nil
}
