// Package sourcetest checks the laws of package source.
package sourcetest

import (
	"bytes"
	"cmp"
	"errors"
	"image"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/internal/testutil/testsample"
)

// Laws checks the sources that open returns. Each must be new, and have the same samples in so many planes.
func Laws(t *testing.T, planes int, open func() source.Source) {
	t.Helper()
	first := open()
	all := first.Describe().Bounds()
	whole := read(t, first, all, slices.Repeat([]bool{true}, planes))
	first.Close()

	s := open()
	for area := range chunksOf(s).Parts(all) {
		check(t, s, whole.Part(area), slices.Repeat([]bool{true}, planes))
	}
	s.Close()
	s.Close()
	if once, got := first.Tally(), s.Tally(); once.Decoded == 0 || got.Decoded > once.Decoded || got.Damage != once.Damage {
		t.Errorf("chunk by chunk the tally is %+v, but at once %+v", got, once)
	}

	s = open()
	defer s.Close()
	var readers sync.WaitGroup
	for n := range uint64(3) {
		random := rand.New(rand.NewPCG(testsample.Seed(t), n))
		readers.Go(func() {
			for range 4 {
				area := image.Rect(random.IntN(all.Dx()), random.IntN(all.Dy()), random.IntN(all.Dx()), random.IntN(all.Dy()))
				area.Max = area.Max.Add(image.Pt(1, 1))
				wanted := make([]bool, planes)
				for range planes {
					wanted[random.IntN(planes)] = true
				}
				var ahead storage.Prefetch
				s.Prefetch(area, &ahead)
				ahead.Start()
				ahead.Settle()
				check(t, s, whole.Part(area), wanted)
				ahead.End()
			}
		})
	}
	readers.Wait()
}

// chunksOf returns boxes that a source calls cheap.
func chunksOf(s source.Source) chunkrows.Grid {
	c := s.Chunks()
	g := cmp.Or(c.Grid, chunkrows.Grid{Width: 29, Height: 7})
	if c.FromTop || c.WholeRows {
		g.Width, g.Left = s.Describe().Width, 0
	}
	return g
}

// check compares the wanted planes of a box with what the source reads there.
func check(t *testing.T, s source.Source, want source.Box, wanted []bool) {
	for plane, rows := range read(t, s, want.Rectangle, wanted).Planes {
		if wanted[plane] && !slices.EqualFunc(rows, want.Planes[plane], bytes.Equal) {
			t.Errorf("the box %v of plane %d differs from that part of the whole", want.Rectangle, plane)
		}
	}
}

// read returns an area of the wanted planes. Its rows lie between bytes that must not change.
func read(t *testing.T, s source.Source, area image.Rectangle, wanted []bool) source.Box {
	const fence = 0xa5
	b := source.Box{Rectangle: area, PixelBytes: s.Describe().PixelBytes(), Planes: make([][][]byte, len(wanted))}
	rowBytes := area.Dx() * b.PixelBytes
	memory := bytes.Repeat([]byte{fence}, len(wanted)*area.Dy()*(rowBytes+1)+1)
	for i, row := range rowbuf.In(memory, len(wanted)*area.Dy(), rowBytes+1) {
		if plane := i / area.Dy(); wanted[plane] {
			b.Planes[plane] = append(b.Planes[plane], row[1:])
		}
	}
	err := s.Read(b)
	for at := 0; err == nil && at < len(memory); at += rowBytes + 1 {
		if memory[at] != fence {
			err = errors.New("a byte beside a row has changed")
		}
	}
	if err != nil {
		t.Errorf("read the box %v: %v", area, err)
	}
	return b
}
