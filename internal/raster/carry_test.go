package raster

import (
	"encoding/json"
	"reflect"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels"
)

// fullMetadata returns metadata of every kind, for an image of orientation 6.
func fullMetadata() metadata.Metadata {
	icc := make([]byte, 128)
	copy(icc[16:], "RGB ")
	copy(icc[36:], "acsp")
	return metadata.Metadata{
		ICC: icc, XMP: []byte(`<a tiff:Orientation="6">`), EXIF: []byte("MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"),
		Resolution: &metadata.Resolution{X: 300, Y: 150, Unit: metadata.Inch},
		Geo:        []metadata.Tag{{Number: 33922, Type: 12, Count: 6, Data: make([]byte, 48)}},
	}
}

// withMeta returns the description of an image that is read with some metadata.
func withMeta(t *testing.T, in Info, m metadata.Metadata, orientation int, o Options) Info {
	h := &source.Header{Info: in, Step: stepOf(t, o)}
	h.Meta = m
	o.takeMeta(h, orientation, o.Units)
	return h.Info
}

// stepOf returns the step for RGB of 8 bits.
func stepOf(t *testing.T, o Options) *samples.Step {
	s, err := samples.New(samples.Plain(3, 8), o.ForStep())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestMetadataOfAnInput(t *testing.T) {
	in := Info{Image: metadata.Image{Width: 3, Height: 2, Channels: 1}, Notices: notice.Plain("before")}
	in = withMeta(t, in, fullMetadata(), 6, Options{})
	in.Meta, _ = in.UpToDate()
	if (metadata.Metadata{EXIF: in.Meta.EXIF}).Orientation() != 1 || string(in.Meta.XMP) != `<a tiff:Orientation="1">` || in.Meta.Resolution.X != 150 || len(in.Meta.ICC) != 128 || in.Meta.Geo != nil {
		t.Errorf("%+v", in.Meta)
	}
	if !testfacts.StateEach(in.Notices.Lines(), "before", "GeoTIFF") {
		t.Errorf("%q", in.Notices)
	}
	// One rank sends the Info to all others as JSON.
	b, err := json.Marshal(in)
	if err != nil {
		t.Fatal(err)
	}
	var got Info
	if err := json.Unmarshal(b, &got); err != nil || !reflect.DeepEqual(got, in) {
		t.Errorf("%+v is not what was sent, %v", got, err)
	}
	// With Strip, notices about metadata are not wanted either.
	in.Notices = nil
	in = withMeta(t, in, fullMetadata(), 6, Options{MetaOptions: MetaOptions{Strip: true}})
	if m, _ := in.UpToDate(); m.Bytes() > 0 || m.Resolution != nil || in.Notices != nil {
		t.Errorf("%+v", in)
	}
}

func TestMetadataOfAnOutput(t *testing.T) {
	in := Info{Image: metadata.Image{Width: 3, Height: 2, Channels: 3, Meta: fullMetadata()}}
	for _, test := range []struct {
		out     Output
		p       metadata.Placement
		notices []string // the facts in each
		geo     bool
	}{
		{outputOf(3, 2, 3, "tiff", 0), metadata.Identity, nil, true},
		{outputOf(2, 3, 3, "tiff", 0), metadata.Placement{0, 1, 0, -1, 0, 3}, nil, true},
		{outputOf(3, 2, 3, "tiff", 0), metadata.Placement{}, []string{"GeoTIFF"}, false},
		{outputOf(3, 2, 3, "npy", 0), metadata.Identity, []string{"ICC EXIF XMP GeoTIFF .npy"}, false},
		{outputOf(3, 2, 1, "png", 0), metadata.Identity, []string{"GeoTIFF PNG"}, false},
	} {
		o := test.out
		if notices := o.Carry(in, test.p, false); !testfacts.StateEach(notices.Lines(), test.notices...) {
			t.Errorf("%+v: %q", test.out, notices)
		}
		if (len(o.Meta.Geo) > 0) != test.geo || (o.Meta.Resolution != nil) != (o.Format != "npy") {
			t.Errorf("%+v: %+v", test.out, o.Meta)
		}
	}
	if !reflect.DeepEqual(in.Meta, fullMetadata()) {
		t.Error("Carry changed the metadata of the input")
	}
}

func TestStatisticsOfOtherSamples(t *testing.T) {
	const item = `<Item name="STATISTICS_MEAN">1</Item>`
	m := metadata.Metadata{Geo: []metadata.Tag{{Number: 42112, Type: 2, Count: uint64(len(item) + 1), Data: []byte(item + "\x00")}}}
	for name, c := range map[string]struct {
		read  Options
		width int
	}{"same": {Options{}, 3}, "crop": {Options{}, 2}, "bands": {Options{Request: Request{Bands: []int{3, 2, 1}}}, 3}, "scale": {Options{Request: Request{Scale: new(Scale)}}, 3}} {
		in, o := Info{Image: metadata.Image{Width: 3, Height: 2, Channels: 3}}, outputOf(c.width, 2, 3, "tiff", 0)
		in = withMeta(t, in, m, 1, c.read)
		o.Carry(in, metadata.Identity, false)
		if reflect.DeepEqual(o.Meta.Geo, m.Geo) != (name == "same") {
			t.Errorf("%s: %+v", name, o.Meta.Geo)
		}
	}
}

func TestMetadataOfATurnedAndConvertedInput(t *testing.T) {
	in := Info{Image: metadata.Image{Width: 3, Height: 2, Channels: 3, Meta: metadata.Metadata{
		XMP:     []byte(`<rdf:RDF><a exif:PixelXDimension="2" exif:ColorSpace="65535"/></rdf:RDF>`),
		Colours: []metadata.Chunk{{Kind: "cICP", Data: []byte{12, 13, 0, 1}}},
	}}}
	s, err := view.SRGB(&source.Decoder{Header: &source.Header{Info: in, Step: stepOf(t, Options{})}})
	if err != nil {
		t.Fatal(err)
	}
	Options{}.takeMeta(s.Describe(), 6, kernels.Units{})
	in.Meta, _ = s.Describe().UpToDate()
	if string(in.Meta.XMP) != `<rdf:RDF><a exif:PixelXDimension="3" /></rdf:RDF>` || in.Meta.ColourChunk("cICP") != nil {
		t.Errorf("%s, %v", in.Meta.XMP, in.Meta.Colours)
	}
}
