package metadata

import (
	"encoding/json"
	"fmt"
	"testing"
)

// Descriptions of four pages, with their places as z, c and t, or "" if they do not form a stack.
var describedPlanes = map[string]string{
	"":                                   "[{0 0 0} {1 0 0} {2 0 0} {3 0 0}]",
	"ImageJ=1\nchannels=2\nframes=2\n":   "[{0 0 0} {0 1 0} {0 0 1} {0 1 1}]",
	"ImageJ=1\nchannels=3\n":             "",
	`{"shape":[2,2,5,5],"axes":"CZYX"}`:  "[{0 0 0} {1 0 0} {0 1 0} {1 1 0}]",
	`{"shape":[2,2,5,5],"axes":"QTYX"}`:  "[{0 0 0} {0 0 1} {1 0 0} {1 0 1}]",
	`{"shape":[2,2,5,5],"axes":"EZYX"}`:  "",
	"<PerkinElmer-QPI-ImageDescription>": "[{0 0 0} {0 1 0} {0 2 0} {0 3 0}]",

	`<OME><Image><Pixels DimensionOrder="XYTZC" SizeZ="2" SizeT="2"/></Image></OME>`:                                                             "[{0 0 0} {0 0 1} {1 0 0} {1 0 1}]",
	`<OME><Image><Pixels SizeZ="2"><TiffData/></Pixels></Image><Image><Pixels><TiffData IFD="2"/></Pixels></Image></OME>`:                        "",
	`<OME><Image><Pixels SizeC="3"><TiffData IFD="1" PlaneCount="3"/></Pixels></Image><Image><Pixels><TiffData IFD="0"/></Pixels></Image></OME>`: "[{0 0 0} {0 1 0} {0 2 0}][{0 0 0}]",
	`<OME><Image><Pixels SizeZ="2"/></Image><Image><Pixels SizeZ="4"/></Image></OME>`:                                                            "",
}

func TestReadPlanes(t *testing.T) {
	for text, want := range describedPlanes {
		all, err := contentsOf(text, 4, 1).Series([]int{0, 1, 2, 3})
		got := ""
		for _, s := range all {
			got += fmt.Sprint(s.Places)
		}
		if (err != nil) != (want == "") || got != want {
			t.Errorf("%s: %v, %v", text, got, err)
		}
	}
}

type twoPagesEach struct{}

func (twoPagesEach) Directories(int) int { return 2 }
func (twoPagesEach) Bands(int, int) int  { return 1 }

// Whatever a description says, pages fill their stack, and axes have only numbers that JSON can hold.
func FuzzPlanes(f *testing.F) {
	for text := range describedPlanes {
		f.Add([]byte(text))
	}
	f.Add([]byte(`<OME><Image><Pixels PhysicalSizeX="1e308" PhysicalSizeY="2"><Channel Color="-1"/><Plane PositionX="1e308"/></Pixels></Image></OME>`))
	f.Fuzz(func(t *testing.T, text []byte) {
		c, planes := contentsOf(string(text), 4, 1), 0
		p, err := c.Series([]int{0, 1, 2, 3})
		for _, s := range p {
			planes += s.Z.Size * s.Channels() * s.T.Size
		}
		if err == nil && planes != 4 {
			t.Errorf("%+v", p)
		}
		for directory := range 4 {
			c.Plane(directory, 1+directory%3)
		}
		for _, letters := range []string{"yx", "tyx", "czyx", "tzyxc"} {
			_, _ = c.NameAxes(letters, p, 4)
		}
		if j, err := c.Join(twoPagesEach{}, true); err == nil {
			_, _ = c.JoinedSeries(j)
			c.Listed(j, 0, 1)
		}
		var m Metadata
		m.setDescription(text)
		m, _ = m.WithAxes("", m.Written(1), Placement{4, 0, 8, 0, 4, 8})
		if _, err := json.Marshal([]any{m.Axes, p}); err != nil {
			t.Error(err)
		}
	})
}

// Pixel size and position follow a crop and a resize, and a mirror loses the position.
func TestAxesFollowPixels(t *testing.T) {
	read := Image{Place: AffineOf(Placement{2, 0, 101, 0, 3, 0}, "µm", ByOME)}
	for p, want := range map[Placement]Axis{
		Identity: {Step: 2, Origin: 101, Unit: "µm"}, {4, 0, 10, 0, 4, 0}: {Step: 8, Origin: 124, Unit: "µm"}, {0, 1, 0, 1, 0, 0}: {Step: 3, Unit: "µm"},
	} {
		if m, notices := read.Meta.WithAxes("", read, p); m.Axes.X != want || (len(notices) > 0) != (want.Origin == 0) {
			t.Errorf("%v: %+v, %q", p, m.Axes.X, notices)
		}
	}
}
