package zarr

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Image is an image or stack: an OME-Zarr, or a plain array.
type Image struct {
	Kind string // such as "0.4" or "plain array of Zarr 3"
	// Title is the name of an OME-Zarr's multiscales, or "".
	Title string
	Element
	Levels      []Level // the largest first, but those with fewer planes than level 0 last
	Bands       int
	Axes        []Axis // along which the pages lie, the slowest first
	Alpha       bool   // the last band
	Masked      bool   // that band is a mask
	Labels      bool   // the samples number objects
	RGB         bool   // the first three of more bands are red, green and blue
	Plain       bool   // an array without OME's multiscales
	NamesAxes   bool   // the file names its dimensions
	HasOrigin   bool   // level 0 has a translation, even one of 0
	Nodata      dtype.Nodata
	Notices     notice.List // for the user
	Corrections []string    // name the reasons why earlier versions read something else

	x, y, band   int                   // indexes of axes; band is -1 if there is none
	named        bool                  // some axis has a known name or a type, so bands are not guessed
	given        string                // Store.Axes
	rgb          bool                  // a Writer has written the bands as RGB
	legend       string                // the colours and properties of labels, as JSON
	ignored      notice.List           // see metadata.Metadata
	times        *metadata.Coordinates // may be nil
	rest         metadata.Rest
	units        []string
	channels     []metadata.Channel
	remote       *Remote
	geo          []metadata.Tag // without nodata
	group        *node          // nil for a plain array
	level        int            // whose pages Axes has
	listedLevels int            // with those that are left out
}

// Remote is for a Zarr whose files each take a request.
type Remote struct {
	Version any               // as in File, for all files
	Expect  func(name string) // says that a file will be opened
}

// Level is an array of an Image.
type Level struct {
	Width, Height           int
	ChunkWidth, ChunkHeight int
	Depth, ChunkDepth       int // along z; 1 without that axis
	Compression             string
	Downsample              [2]float64 // the size of a pixel, in those of level 0

	files *chunkFiles
	transform
}

// BandKind returns what the Zarr calls its bands. Those of photographs follow the columns.
func (m *Image) BandKind() metadata.Kind {
	switch {
	case m.Labels:
		return metadata.Labels
	case m.named && !m.rgb && m.band < m.x:
		return metadata.Channels
	}
	return metadata.Colours
}

// depthAxis returns the index of z in Axes, or -1.
func (m *Image) depthAxis() int {
	return slices.IndexFunc(m.Axes, func(a Axis) bool { return a.role == depthRole })
}

// At returns the image with the pages of a level. That is m unless the level exists and has fewer planes along z.
func (m *Image) At(level int) *Image {
	if level < 0 || level >= len(m.Levels) || m.Levels[level].Depth == m.Levels[m.level].Depth {
		return m
	}
	thinner := *m
	thinner.level, thinner.Axes = level, slices.Clone(m.Axes)
	thinner.Axes[m.depthAxis()].Size = m.Levels[level].Depth
	return &thinner
}

// Covering returns the page of a level with fewer planes that covers a page of level 0, both from 0,
// and its thickness in planes of level 0. The last plane also stands for those that rounding has cut off.
func (m *Image) Covering(level, page int) (covering int, thickness float64) {
	at, z := m.place(page), m.depthAxis()
	thickness = m.downsample(level, m.Axes[z].index)
	at[z] = int((float64(at[z]) + 0.5) / thickness)
	for i, a := range m.At(level).Axes {
		covering = covering*a.Size + min(at[i], a.Size-1)
	}
	return covering, thickness
}

// Limits on what metadata may say.
const (
	maxLevels = 64
	maxPages  = 1 << 20
	maxBands  = 1<<16 - 1
)

// Store is a Zarr, and how to read it. No method reads a chunk.
type Store struct {
	Root   *io.SectionReader // one of RootFiles
	Open   Opener
	List   Lister  // yields at least the files that describe arrays; may be nil
	Remote *Remote // may be nil
	Name   string  // of Root, which tells a level of a GeoZarr which one it is
	Axes   string  // a letter of tczyx for each dimension, or ""
}

// First reads the metadata of the one image of a Zarr, or of its first series.
func (s Store) First() (*Image, error) {
	n, err := openRoot(s.Root, s.Open)
	if err != nil {
		return nil, err
	}
	return s.first(n)
}

func (s Store) first(n *node) (m *Image, err error) {
	m = &Image{remote: s.Remote, given: s.Axes}
	if n, err = m.choose(n, s.Open); err != nil {
		return nil, err
	}
	if !n.isArray() && (n.isImage() || n.folder != "") {
		err = m.readOME(n, s.Open)
	} else {
		err = s.readPlain(m, n)
	}
	if err != nil {
		return nil, err
	}
	return m, nil
}

func openRoot(root *io.SectionReader, open Opener) (*node, error) {
	var top object
	if err := readJSON(root, &top); err != nil {
		return nil, inFile("its metadata", err)
	}
	format := 2
	if top["node_type"] != nil && top["zarr_format"] != nil {
		format = 3
	}
	n, err := open.node("", format, true)
	if n == nil && err == nil {
		n = &node{Format: format, file: ".zgroup"}
	}
	return n, err
}

// ome returns the attributes that OME-Zarr defines.
func (n *node) ome() object { return n.Attributes.innerOrSelf("ome") }

// choose returns the array, OME-Zarr or group of arrays that a node stands for.
func (m *Image) choose(n *node, open Opener) (*node, error) {
	switch kind, paths := n.parts(); {
	case n.isImage():
		return n, nil
	case kind == plate:
		return nil, fieldsError("a plate", paths[0]+"/0")
	case kind == well:
		return nil, fieldsError("a well of a plate", paths[0])
	case kind == bioformats:
		first, err := open.node("0", n.Format, true)
		if first == nil {
			return nil, cmp.Or(err, errors.New("damaged Zarr: its first image, the folder 0, is missing"))
		}
		if second, _ := open.node("1", n.Format, true); second != nil {
			m.Notices.Add(notice.Dropped.Of("other images dropped: only the first series was read").
				Use("series=N", "choose another one with {}"))
		}
		return first, nil
	}
	var labels []string
	if n.ome().get("labels", &labels) && len(labels) > 0 {
		return nil, severalError("a group of label images", labels[0])
	}
	return n, nil
}

func fieldsError(what, example string) error {
	return notice.Errorf("the Zarr is %s, not one image; write all fields to an OME-Zarr, choose one with option series=N, "+
		"or add its folder to the path, such as %.80q", what, example)
}

func severalError(what, example string) error {
	return fmt.Errorf("the Zarr is %s, not one image; add the folder of an image to the path, such as %.80q", what, example)
}

// arrayAt reads the array to which a path in the metadata of n leads.
func (n *node) arrayAt(name string, open Opener, attributes bool) (*node, error) {
	folder, err := n.childPath(name)
	if err != nil {
		return nil, err
	}
	found, err := open.node(folder, n.Format, attributes)
	if err == nil && (found == nil || !found.isArray()) {
		err = fmt.Errorf("damaged Zarr: the array %.80q is missing", path.Clean(folder))
	}
	return found, err
}

// readPlain reads the array that a node stands for, or several as its bands.
func (s Store) readPlain(m *Image, root *node) error {
	arrays, err := s.images(root)
	if err != nil {
		return err
	}
	n := arrays[0]
	files, err := n.chunkFiles(s.Open, 2)
	if err != nil {
		return err
	}
	m.Kind, m.Plain = fmt.Sprint("plain array of Zarr ", n.Format), true
	c := m.newConventionReader(n, s.Open)
	c.nodes["."] = root
	c.inherit(s.Name)
	names := c.names
	switch {
	case len(arrays) == 1:
		c.applyStatedAxes()
		c.findTime()
		arrays = nil
	case len(n.Shape) != 2 || m.given != "" && m.given != "cyx":
		return severalError(fmt.Sprintf("a group of %d arrays", len(arrays)), n.folder)
	default:
		names, err = []axisName{{Name: "band"}, {Name: "y"}, {Name: "x"}}, files.asBands(arrays)
	}
	if files.applyUnsigned(n) {
		m.addCorrection(signCorrection)
	}
	if err = cmp.Or(err, m.setFirst(files, names, transform{})); err != nil {
		return err
	}
	return c.readPlain(arrays)
}

// addCorrection records that a correction applies to the image.
func (m *Image) addCorrection(name string) { m.Corrections = append(m.Corrections, name) }

func (n *node) axisNames() (axes []axisName) {
	names := n.Names
	if names == nil {
		n.Attributes.get("_ARRAY_DIMENSIONS", &names)
	}
	for _, name := range names {
		axes = append(axes, axisName{Name: name})
	}
	return axes
}

// setFirst adds level 0.
func (m *Image) setFirst(files *chunkFiles, names []axisName, t transform) error {
	m.Element = files.Element
	if err := m.assignGiven(files.shape, names); err != nil {
		return err
	}
	m.add(files, t)
	return nil
}

func (m *Image) add(files *chunkFiles, t transform) {
	l := Level{
		Width: files.shape[m.x], Height: files.shape[m.y], ChunkWidth: files.chunk[m.x], ChunkHeight: files.chunk[m.y],
		Compression: cmp.Or(files.packing.name, "none"), files: files, transform: t,
	}
	l.Depth, l.ChunkDepth = 1, 1
	z := m.depthAxis()
	if z >= 0 {
		l.Depth, l.ChunkDepth = files.shape[m.Axes[z].index], files.chunk[m.Axes[z].index]
	}
	m.Levels = append(m.Levels, l)
	last := len(m.Levels) - 1
	m.Levels[last].Downsample = [2]float64{m.downsample(last, m.x), m.downsample(last, m.y)}
}

// downsample returns the step of a level along an axis, in those of level 0.
func (m *Image) downsample(level, axis int) float64 {
	first, l := m.Levels[0], m.Levels[level]
	by, full, size := l.step(axis)/first.step(axis), float64(first.files.shape[axis]), float64(l.files.shape[axis])
	if by*(size-1) < full && full < by*(size+1) {
		return by
	}
	return full / size // some programs write the same scale for all levels
}
