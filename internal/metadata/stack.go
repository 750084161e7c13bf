package metadata

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata/xmltext"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Stack makes the description of a file of several pages, each of which is the result of a job on one page of
// a source. The source's description gives the axes. The pages' own descriptions give all that the job has
// changed, since each is already true of its page.
type Stack struct {
	Source []byte // the description in the first directory of the source
	Changes

	// OME says that the pages are OME-TIFFs, and that the description must be OME-XML. If that of the source does
	// not list them all, Series gives the axes. It also does if the source is not a TIFF.
	OME    bool
	Series []Series

	pages []StackPage
	notes []*xmltext.Node // the elements Description in the pages' OME-XML
}

// Changes says what a job does to the pages of a stack.
type Changes struct {
	// Moved says that pixels are not where they were stored, and Revalued that there are samples
	// that were not stored.
	Moved, Revalued bool
	Projected       bool // each page stands for all stored ones along the z axis
	Banded          bool // each page has the stored pages along c as its bands
	AlongZ          bool // the pages lie elsewhere along z, as Series says
	AlongT          bool // the pages are chosen along t, so only Series has their step
}

// StackPage is a page of a Stack.
type StackPage struct {
	Directory   int // its number in the new file, from 0
	Stored      int // the directory or slice of the source, from 0; the first one if Projected
	StoredBands int
	Form        PageForm
	BandPages   bool // each band has a directory of its own
	KeepsText   bool // its directory has its own description, beside that of the stack

	description []byte
	pixels      *xmltext.Node // the element of its OME-XML
}

// PageForm is what all pages along the axes of a stack must have in common.
type PageForm struct {
	Width, Height, Bands int
	Type                 dtype.Type
}

// Add adds the next page. Its description must not change later.
func (s *Stack) Add(p StackPage, description []byte) {
	p.description = withoutOverviewNote(description)
	if last := len(s.pages) - 1; last >= 0 && bytes.Equal(p.description, s.pages[last].description) {
		p.description, p.pixels = s.pages[last].description, s.pages[last].pixels
	} else if isOME(description) {
		if images := omeImages(xmltext.Parse(description), 1); len(images) == 1 {
			p.pixels = images[0].pixels
			if !p.KeepsText {
				s.notes = append(s.notes, images[0].image.ChildrenNamed("Description")...)
			}
		}
	}
	s.pages = append(s.pages, p)
}

// NameNotices returns a notice if the name of a file promises OME-XML, but its description is none.
func NameNotices(name string, description []byte) notice.List {
	if isOME(description) || !strings.HasSuffix(strings.ToLower(strings.TrimSuffix(name, filepath.Ext(name))), ".ome") {
		return nil
	}
	return notice.List{notice.Of("%s has no OME-XML despite its name: add option format=ome-tiff, or leave out .ome", filepath.Base(name))}
}

// IsPlane reports whether the description is that of a plane, by OME or ImageJ.
func (m Metadata) IsPlane() bool { return DescribesStack(m.description()) }

// IsImageJ reports whether the description is ImageJ's.
func (m Metadata) IsImageJ() bool { return isImageJ(m.description()) }

// OMENotices names what OMEXML leaves out: the user's entries in the description of tifffile.
func (m Metadata) OMENotices() (notices notice.List) {
	if text := m.description(); DescribesAxes(text) && !DescribesStack(text) && !onlyShape().Match(text) {
		notices.AddDropped("tifffile's metadata dropped: OME-XML takes only its axes")
	}
	return notices
}

// DescribesAxes reports whether programs take a description to be about the whole file.
func DescribesAxes(text []byte) bool {
	return DescribesStack(text) || bytes.HasPrefix(text, []byte("shape=(")) || bytes.HasPrefix(text, []byte("{")) && bytes.Contains(text, []byte(`"shape":`))
}

// Description returns the description for the first directory, or nil, and notices for the user.
func (s *Stack) Description() (text []byte, notices notice.List) {
	s.Source = withoutOverviewNote(s.Source)
	if s.OME = s.OME || (len(s.Series) > 0 || isImageJ(s.Source)) && isOME(s.first()); !DescribesAxes(s.Source) && !s.OME {
		return nil, nil
	}
	losses := new(lossReport)
	switch alike := alike(s.pages); {
	case s.OME:
		text = s.omeTIFF(losses)
	case isOME(s.Source):
		text, _ = s.ome(losses)
	case alike && isImageJ(s.Source) && isImageJ(s.first()):
		text = s.imageJ()
	case alike:
		text = s.tifffileDescription()
	}

	isLost := func(note *xmltext.Node) bool { return !bytes.Contains(text, note.EditedText(nil)) }
	if text == nil {
		losses.lose("the stack's axes and description")
	} else if !DescribesAxes(s.Source) && slices.ContainsFunc(s.notes, isLost) {
		notices.AddDropped("descriptions of later pages dropped: OME-TIFF holds one for each image")
	}
	return text, append(notices, losses.notices()...)
}

func (s *Stack) first() []byte { return s.pages[0].description }

func alike(pages []StackPage) bool {
	return !slices.ContainsFunc(pages, func(p StackPage) bool { return p.Form != pages[0].Form })
}

// imageJ returns ImageJ's description, or nil if its counts are not those of the pages.
func (s *Stack) imageJ() []byte {
	source, d := readImageJ(s.Source), readImageJ(s.first()).without("images")
	channels := 1
	if s.pages[0].BandPages {
		channels = s.pages[0].Form.Bands
	}
	images := channels * len(s.pages)
	lines, along := []string{fmt.Sprintf("images=%d\n", images)}, 1
	counts := map[string]int{"channels": source.count("channels"), "slices": source.count("slices"), "frames": source.count("frames")}
	if len(s.Series) == 1 { // a time lapse may end early, and channels may be samples
		counts["frames"] = min(counts["frames"], s.Series[0].T.Size)
		counts["channels"] = min(counts["channels"], s.Series[0].Channels())
	}
	for _, name := range []string{"channels", "slices", "frames"} {
		n := counts[name]
		if name == "channels" && s.Banded {
			n = channels
		}
		if n > 1 && (name != "slices" || !s.Projected) {
			lines, along = append(lines, fmt.Sprintf("%s=%d\n", name, n)), along*n
		}
	}
	if along > 1 && along != images {
		return nil
	}
	for _, name := range []string{"hyperstack", "loop"} {
		if value := source.value(name); value != "" {
			lines = append(lines, name+"="+value+"\n")
		}
	}
	if s.Projected {
		d = d.without("spacing", "zorigin", "zunit")
	}
	d[0] = strings.TrimSuffix(d[0], "\n") + "\n"
	return []byte(strings.Join(slices.Insert(d, 1, lines...), ""))
}

// tifffileDescription returns tifffile's description, or nil if the pages are not one array.
func (s *Stack) tifffileDescription() []byte {
	var source shape
	var object map[string]json.RawMessage
	if json.Unmarshal(s.Source, &source) != nil || json.Unmarshal(s.first(), &object) != nil || object == nil {
		return nil
	}
	named := len(source.Axes) == len(source.Shape)
	var shape []int
	axes, pages := "", 1
	for i, n := range source.Shape {
		if pages >= len(s.pages) && (n != 1 || !named || strings.Contains("YXS", source.Axes[i:i+1])) {
			break
		}
		if named && (s.Projected && source.Axes[i] == 'Z' || s.Banded && source.Axes[i] == 'C') {
			continue
		}
		shape, pages = append(shape, n), pages*n
		if named {
			axes += source.Axes[i : i+1]
		}
	}
	if pages != len(s.pages) {
		return nil
	}
	form := s.pages[0].Form
	shape, axes = append(shape, form.Height, form.Width), axes+"YX"
	if form.Bands > 1 {
		shape, axes = append(shape, form.Bands), axes+"S"
	}
	delete(object, "axes")
	if named {
		object["axes"] = []byte(strconv.Quote(axes))
	}
	delete(object, "shape")
	delete(object, "truncated")
	sizes, _ := json.Marshal(shape) // numbers, and what was parsed, cannot fail
	rest, _ := json.Marshal(object)
	if len(object) > 0 {
		sizes = append(sizes, ", "...)
	}
	return slices.Concat([]byte(`{"shape": `), sizes, rest[1:])
}
