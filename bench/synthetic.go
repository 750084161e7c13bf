package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"halorun/internal/files"
	"halorun/internal/rowbuf"

	"golang.org/x/sync/errgroup"
)

const (
	maxSyntheticSide   = 1 << 24
	maxSyntheticPixels = 1 << 36 // default limit of 'halorun run'
)

// Size is the size of a painted image.
type Size struct{ Width, Height int }

// ParseSynthetic parses an INPUT such as synthetic:40000x30000, a painted image of that size. ok
// is false if s names a file.
func ParseSynthetic(s string) (size Size, ok bool, err error) {
	text, ok := strings.CutPrefix(s, "synthetic:")
	if !ok {
		return Size{}, false, nil
	}
	w, h, _ := strings.Cut(text, "x")
	width, errW := strconv.Atoi(w)
	height, errH := strconv.Atoi(h)
	if errW != nil || errH != nil || !digits(w) || !digits(h) || width < 1 || height < 1 {
		return Size{}, true, fmt.Errorf("%.40q is not synthetic:WIDTHxHEIGHT, such as synthetic:40000x30000", s)
	}
	if width > maxSyntheticSide || height > maxSyntheticSide || width > maxSyntheticPixels/height {
		return Size{}, true, fmt.Errorf("%.40s is too large; the limits are 2^24 pixels a side and 2^36 pixels in all", s)
	}
	return Size{width, height}, true, nil
}

func digits(s string) bool { return strings.Trim(s, "0123456789") == "" }

func (s Size) header() string { return fmt.Sprintf("P6\n%d %d\n255\n", s.Width, s.Height) }

func (s Size) bytes() int64 {
	return int64(len(s.header())) + 3*int64(s.Width)*int64(s.Height)
}

// Outline writes a PPM without pixel data, as a sparse file. It suffices to check whether a job
// accepts the size.
func (s Size) Outline(name string) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.WriteString(s.header()); err != nil {
		return err
	}
	return errors.Join(f.Truncate(s.bytes()), f.Close())
}

// paintBytes is the approximate size of a painted block.
const paintBytes = 4 << 20

// Paint paints the image into a file made by Outline, several blocks at a time.
func (s Size) Paint(ctx context.Context, name string) error {
	f, err := os.OpenFile(name, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := files.Reserve(f, s.bytes()); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	p := newPainter(s.Width)
	rowBytes, head := 3*s.Width, int64(len(s.header()))
	rows := max(1, paintBytes/rowBytes)
	g, painting := errgroup.WithContext(ctx)
	g.SetLimit(runtime.GOMAXPROCS(0))
	for y := 0; y < s.Height && painting.Err() == nil; y += rows {
		g.Go(func() error {
			n := min(rows, s.Height-y)
			b := make([]byte, n*rowBytes)
			for i := range n {
				if painting.Err() != nil {
					return painting.Err()
				}
				p.row(y+i, b[i*rowBytes:][:rowBytes])
			}
			_, err := f.WriteAt(b, head+int64(y)*int64(rowBytes))
			return err
		})
	}
	if err := g.Wait(); err != nil && ctx.Err() == nil {
		return err
	}
	return cmp.Or(context.Cause(ctx), f.Close())
}

// synthetic paints the image and passes it to write, in blocks of adjacent rows.
func synthetic(ctx context.Context, size Size, write func(y int, rows [][]byte) error) error {
	rows := rowBlock(3*size.Width, size.Height)
	p := newPainter(size.Width)
	for y := 0; y < size.Height; y += len(rows) {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		rows = rows[:min(len(rows), size.Height-y)]
		for i, row := range rows {
			p.row(y+i, row)
		}
		if err := write(y, rows); err != nil {
			return err
		}
	}
	return nil
}

// rowBlock returns about a mebibyte of adjacent rows, at least one and at most n.
func rowBlock(rowBytes, n int) [][]byte {
	n = min(max(1, 1<<20/rowBytes), n)
	return rowbuf.New(n, rowBytes)
}
