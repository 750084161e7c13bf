package metadata

import (
	"strings"
	"testing"

	"halorun/kernels/dtype"
)

// restacked returns the description of a stack of some stored pages, halved to 3×2 pixels of float32.
func restacked(source string, changes Changes, stored ...int) (string, []string) {
	s := Stack{Source: []byte(source), Changes: changes}
	for i, page := range stored {
		k, text := Stored(1), s.Source
		k.Width, k.Height, k.Type = 3, 2, dtype.Float32
		if DescribesStack(text) {
			text, _ = k.placedOME(k.OfPlane(text, page), Placement{2, 0, 0, 0, 2, 0}, 3, 2)
		}
		s.Add(StackPage{Directory: i, Stored: page, StoredBands: 1, Form: PageForm{Width: 3, Height: 2, Bands: 1}}, k.describe(text, new(lossReport)))
	}
	text, notices := s.Description()
	return string(text), notices.Lines()
}

func TestStackDescriptions(t *testing.T) {
	const ome = `<OME UUID="u"><Image><Pixels DimensionOrder="XYCZT" Type="uint16" SizeX="6" SizeY="4" SizeZ="2" SizeC="2" SizeT="1" ` +
		`PhysicalSizeX="0.5" PhysicalSizeY="0.5" PhysicalSizeZ="3"><Channel ID="a" Name="DAPI"/><Channel ID="b" Name="GFP"/><TiffData/>` +
		`<Plane TheZ="1" TheC="1" TheT="0" DeltaT="7"/></Pixels><ROIRef/></Image><ROI/></OME>`
	const channels = `<Channel ID="Channel:0:0" Name="DAPI"/><Channel ID="Channel:0:1" Name="GFP"/>`
	const imageJ = "ImageJ=1\nimages=4\nchannels=2\nslices=2\nhyperstack=true\nspacing=3\n"
	for _, c := range []struct {
		source  string
		changes Changes
		stored  []int
		want    string
		notices int
	}{
		{ome, Changes{}, []int{0, 1, 2, 3}, `<OME ><Image><Pixels DimensionOrder="XYCZT" Type="float" SizeX="3" SizeY="2" SizeZ="2" SizeC="2" SizeT="1" ` +
			`PhysicalSizeX="1" PhysicalSizeY="1" PhysicalSizeZ="3">` + channels + `<TiffData IFD="0" FirstZ="0" FirstC="0" FirstT="0" PlaneCount="4"/>` +
			`<Plane TheZ="1" TheC="1" TheT="0" DeltaT="7"/></Pixels><ROIRef/></Image><ROI/></OME>`, 0},
		{ome, Changes{Projected: true}, []int{0, 1}, `<OME ><Image><Pixels DimensionOrder="XYCZT" Type="float" SizeX="3" SizeY="2" SizeZ="1" SizeC="2" SizeT="1" ` +
			`PhysicalSizeX="1" PhysicalSizeY="1" >` + channels + `<TiffData IFD="0" FirstZ="0" FirstC="0" FirstT="0" PlaneCount="2"/></Pixels></Image></OME>`, 1},
		{imageJ, Changes{}, []int{0, 1, 2, 3}, imageJ, 0},
		{imageJ, Changes{Projected: true}, []int{0, 1}, "ImageJ=1\nimages=2\nchannels=2\nhyperstack=true\n", 0},
		{imageJ, Changes{}, []int{0, 1, 2}, "", 1},
		{`{"shape": [2, 1, 2, 4, 6], "axes": "ZTCYX", "by": 1}`, Changes{}, []int{0, 1, 2, 3}, `{"shape": [2,1,2,2,3], "axes":"ZTCYX","by":1}`, 0},
		{`{"shape": [2, 2, 4, 6], "axes": "ZCYX"}`, Changes{Projected: true}, []int{0, 1}, `{"shape": [2,2,3], "axes":"CYX"}`, 0},
		{`{"shape": [2, 4, 6]}`, Changes{}, []int{0, 1}, `{"shape": [2,2,3]}`, 0},
		{"a book", Changes{}, []int{0, 1}, "", 0},
	} {
		if got, notices := restacked(c.source, c.changes, c.stored...); got != c.want || len(notices) != c.notices {
			t.Errorf("%+v:\n%s\nwant\n%s\n%s", c.changes, got, c.want, strings.Join(notices, "; "))
		}
	}
}
