package raster

import (
	"strings"
	"testing"

	"halorun/internal/codec/metadata"
	"halorun/kernels/dtype"
)

func TestRefusalAdvisesARangeWhereOneIsNeeded(t *testing.T) {
	for kind, advice := range map[dtype.Type]string{dtype.Uint16: "depth=8", dtype.Int16: "scale=auto", dtype.Float32: "from=MIN,to=MAX"} {
		if err := (Output{Format: "jpeg", Channels: 1, Type: kind}).checkSamples(); err == nil || !strings.Contains(err.Error(), advice) {
			t.Errorf("%v: %v; want %s", kind, err, advice)
		}
	}
}

func TestDroppedNodataNamesTheOption(t *testing.T) {
	in := Info{Width: 1, Height: 1, Channels: 1, Tagged: true, Unheeded: true, Meta: metadata.Metadata{}.WithNoData("7")}
	o := Output{Format: "tiff", Width: 1, Height: 1, Channels: 1}
	if said := strings.Join(o.Carry(in, metadata.Identity, true), "\n"); !strings.Contains(said, "option nodata=file") {
		t.Errorf("notices %q", said)
	}
}

func TestOnlyAGreyTIFFKeepsTheTableOfChangedIntensities(t *testing.T) {
	in := Info{Width: 1, Height: 1, Channels: 1, Intensities: true, Palette: metadata.Palette{metadata.Opaque([3]byte{1, 2, 3})}}
	for i, o := range []Output{
		{Format: "tiff", Channels: 1}, {Format: "tiff", Channels: 3}, {Format: "tiff", Channels: 1, Type: dtype.Uint16}, {Format: "png", Channels: 1},
	} {
		o.Width, o.Height = 1, 1
		if notices := o.Carry(in, metadata.Identity, true); (o.Palette != nil) != (i == 0) || (len(notices) == 0) != (i == 0) {
			t.Errorf("%+v: notices %q", o, notices)
		}
	}
}
