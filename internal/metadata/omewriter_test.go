package metadata

import (
	"bytes"
	"testing"

	"halorun/internal/metadata/xmltext"
	"halorun/kernels/dtype"
)

// Whatever the description is, the OME-XML lists each plane once, alone and in a stack.
func FuzzOMEXML(f *testing.F) {
	for _, text := range []string{
		"", "a < b \xff", "ImageJ=1\nunit=um\nspacing=2\nchannels=2\n", slideTitle + "MPP = 1|AppMag = 20|Name = <", `{"shape": [2, 3, 4]}`,
		`<o:OME><o:Image><o:Pixels SizeC='9' Type='"'><o:Channel Name='"'/><o:BinData/><o:Plane TheC="7"/></o:Pixels></o:Image></o:OME>`, "<OME/>",
	} {
		f.Add(text, true)
	}
	f.Fuzz(func(t *testing.T, text string, apart bool) {
		m, planes := Metadata{Texts: []Text{{Comment, text}}}, 1
		if apart {
			planes = 3
		}
		page := m.OMEXML(OMEForm{Width: 4, Height: 3, Bands: 3, Type: dtype.Uint16, BandPages: apart})
		s := Stack{Source: []byte(text), OME: true}
		for i := range 2 {
			s.Add(StackPage{Directory: i * planes, Stored: i, StoredBands: 3, Form: PageForm{Bands: 3}, BandPages: apart}, page)
		}
		stack, _ := s.Description()
		for pages, xml := range map[int][]byte{1: page, 2: stack} {
			images := omeImages(xmltext.Parse(xml), 1)
			for directory := range pages * planes {
				listed := 0
				for _, m := range images {
					for _, b := range m.tiffDataElements("") {
						if _, ok := m.run(b).plane(directory); ok {
							listed++
						}
					}
				}
				if listed != 1 || !bytes.Contains(xml, []byte(`Type="uint16"`)) {
					t.Fatalf("directory %d is listed %d times in %s", directory, listed, xml)
				}
			}
		}
	})
}

func TestDescriptionsOfLaterPagesAreNamed(t *testing.T) {
	for second, want := range map[string]int{"frame 0": 0, "frame 1": 1} {
		s := Stack{Source: []byte("frame 0"), OME: true}
		for i, text := range []string{"frame 0", second} {
			page := Metadata{Texts: []Text{{Comment, text}}}.OMEXML(OMEForm{Width: 4, Height: 3, Bands: 1})
			s.Add(StackPage{Directory: i, Stored: i, StoredBands: 1, Form: PageForm{Bands: 1}}, page)
		}
		if _, notices := s.Description(); len(notices) != want {
			t.Errorf("%s: %v", second, notices)
		}
	}
}

func TestEntriesOfTifffileAreNamed(t *testing.T) {
	for text, want := range map[string]int{`{"shape": [3, 4], "axes": "YX"}`: 0, `{"shape": [3, 4], "exposure": 2}`: 1, "a note": 0} {
		var m Metadata
		m.setDescription([]byte(text))
		if notices := m.OMENotices(); len(notices) != want {
			t.Errorf("%s: %v", text, notices)
		}
	}
}
