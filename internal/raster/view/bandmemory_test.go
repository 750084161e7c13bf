package view

import (
	"image"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/kernels/dtype"
)

// The tiles of labels set the chunk rows of an image with few bands, but not of one with many.
func TestChunkRowsUnderLabels(t *testing.T) {
	plane := func(bands int, kind dtype.Type, g chunkrows.Grid) source.Source {
		in := source.Info{Image: metadata.Image{Width: 4096, Height: 4096, Channels: bands, Type: kind}}
		v := source.ViewOf(must(noise(1, 1).Open(0, source.Request{Depth: samples.Keep})))
		v.Header.Info, v.Cost = in, source.Chunks{Grid: g}
		return &interleaved{several: several{View: v}}
	}
	labels := []source.Source{plane(1, dtype.Uint32, chunkrows.Grid{Width: 512, Height: 512})}
	for _, stored := range []chunkrows.Grid{{}, {Width: 4096, Height: 1}, {Width: 4096, Height: 32}} {
		few, many := sharedGrid(plane(3, dtype.Uint16, stored), labels), sharedGrid(plane(30, dtype.Uint16, stored), labels)
		if few.Height != 512 || many.Height > 32 || many.Height < max(1, stored.Height) {
			t.Errorf("chunks %v: %d rows with few bands, %d with many", stored, few.Height, many.Height)
		}
	}
}

// Bands are gathered in the result if they fit, and otherwise beside it.
func TestBandsOfAnyDepth(t *testing.T) {
	c := newCube(source.Info{Image: metadata.Image{Width: 9, Height: 5, Channels: 1, Type: dtype.Uint16}}, 1, 3, 1, 1)
	for band, plane := range c.planes {
		c.Series[0].Places[band] = metadata.Place{C: band}
		for i := range plane {
			plane[i] = byte(i/2*3 + band)
		}
	}
	for i, o := range []source.Request{{Depth: samples.Eight}, {Depth: samples.Keep}} {
		o.Bands = []int{1, 2, 3}
		size := i + 1
		got := make([]byte, 9*5*3*size)
		if err := must(ChannelsAsBands(c, nil, nil).Open(0, o)).Read(source.BoxIn(got, image.Rect(0, 0, 9, 5), 3*size)); err != nil {
			t.Fatal(err)
		}
		for at, b := range got {
			if int(b) != at/size {
				t.Fatalf("samples of %d bytes: byte %d is %d", size, at, b)
			}
		}
	}
}
