package raster

import (
	"cmp"
	"fmt"
	"image"
	"slices"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/tiff"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// Methods of Options.Project.
const (
	ProjectMax, ProjectMin, ProjectMean   = "max", "min", "mean"
	ProjectMedian, ProjectSum, ProjectStd = "median", "sum", "std"
)

// ProjectMethods lists the methods of Options.Project.
func ProjectMethods() []string {
	return []string{ProjectMax, ProjectMin, ProjectMean, ProjectMedian, ProjectSum, ProjectStd}
}

// ParseProject checks a value of Options.Project, which is [AXIS:]METHOD.
func ParseProject(s string) (string, error) {
	if _, method := splitProject(s); !slices.Contains(ProjectMethods(), method) {
		return "", option.Errorf("project", " %.20q: use %s; z: or t: before it names the axis", s, enumerate(ProjectMethods(), "or"))
	}
	return s, nil
}

// splitProject returns the parts of Options.Project. The axis may be "".
func splitProject(s string) (axis, method string) {
	if strings.HasPrefix(s, "z:") || strings.HasPrefix(s, "t:") {
		return s[:1], s[2:]
	}
	return "", s
}

// zStacks returns the stored pages of each page that Options.Project leaves.
func (f file) zStacks() (stacks [][]tiff.Page, axes bool, err error) {
	if f.Reads.pages == nil {
		return nil, false, option.Errorf("project", " works only with the pages of a TIFF or Zarr, not with %s", f.Title)
	}
	if f.Reads.planes != nil {
		planes, err := f.Reads.planes(f.src)
		pages := make([]tiff.Page, len(planes.Places))
		for i := range pages {
			pages[i].Number = i + 1
		}
		return slices.Collect(slices.Chunk(pages, max(1, planes.Z.Size))), !planes.Guessed, err
	}
	if stacks, axes, err = tiff.ZStacks(f.src); err != nil {
		err = option.Errorf("project", ": %v", err)
	}
	return stacks, axes, err
}

// FirstPages returns the first stored page, from 1, of each page that Options.Project leaves.
func FirstPages(in storage.File) (pages []int, err error) {
	f, err := recognise(in, Options{Bands: []int{1}}) // as in Pages
	if err != nil {
		return nil, err
	}
	stacks, _, err := f.zStacks()
	for _, stack := range stacks {
		pages = append(pages, stack[0].Number)
	}
	return pages, unlessFailed(in, err)
}

// Planes returns where the stored pages of a file lie.
func Planes(in storage.File, o Options) (metadata.Planes, error) { return LeadingPlanes(in, o, 0) }

// LeadingPlanes is Planes for as many pages as MainPages gives, or with 0 for all.
func LeadingPlanes(in storage.File, o Options, pages int) (_ metadata.Planes, err error) {
	defer func() { err = unlessFailed(in, err) }()
	switch f, err := recognise(in, Options{Bands: []int{1}, Geometry: o.Geometry}); { // as in Pages
	case err != nil:
		return metadata.Planes{}, err
	case f.Reads.planes != nil:
		return f.Reads.planes(f.src)
	case f.Reads.pages != nil:
		return tiff.Planes(f.src, pages)
	}
	return metadata.Planes{Places: make([]metadata.Place, 1)}, nil
}

// CheckPlanes returns an error if the description of a TIFF lists planes that cannot be read from it.
// With whole, it also refuses planes in other files, and a damaged link between pages.
func CheckPlanes(in storage.File, whole bool) (err error) {
	defer func() { err = unlessFailed(in, err) }()
	f, err := recognise(in, Options{Bands: []int{1}}) // as in Pages
	if err != nil || f.Reads.pages == nil || f.Reads.planes != nil {
		return nil // raw pictures are not recognised, and Open reports all else
	}
	if whole {
		return tiff.CheckWhole(f.src)
	}
	return tiff.CheckPlanes(f.src)
}

// MainPages is like Pages, without the labels and other small pictures of a slide. The notice about those may be
// "". It returns an error only if the picture lacks planes or a read fails; Open reports all else.
func MainPages(in storage.File) (pages int, notice string, err error) {
	defer func() { err = unlessFailed(in, err) }()
	f, err := recognise(in, Options{Bands: []int{1}}) // as in Pages
	if err == nil && f.Reads.pages != nil && f.Reads.planes == nil {
		return tiff.MainPages(f.src)
	}
	pages, _ = Pages(in)
	return pages, "", nil
}

// parseProjected is parse with Options.Project. A projection has the metadata of its first page.
func (f file) parseProjected(in storage.File, o Options) (*header, error) {
	if o.Project == "" {
		return f.parse(o)
	}
	stacks, axes, err := f.zStacks()
	if err != nil {
		return nil, err
	}
	if o.Page > len(stacks) || o.Page == 0 && len(stacks) > 1 {
		return nil, option.Errorf("project", " leaves %d pages, one for each channel and time; choose one with option page=N, or all with option page=all", len(stacks))
	}
	stack := stacks[max(o.Page, 1)-1]
	o.Page = stack[0].Number
	h, err := f.parse(o)
	if err != nil {
		return nil, err
	}
	switch h.Projected = len(stack); {
	case len(stack) == 1:
		h.Notices = append(h.Notices, "option project changes nothing: there is only one plane along z")
		return h, nil
	case axes:
		h.Notices = append(h.Notices, fmt.Sprintf("%s of %d planes along z", o.Project, len(stack)))
	default:
		h.Notices = append(h.Notices, fmt.Sprintf("%s of all %d pages, since the file names no axes", o.Project, len(stack)))
	}
	p := &projection{method: o.Project, out: h.Info, gain: 1}
	if o.Scale != nil && o.Project != ProjectMax { // the scale would cut off samples before they are averaged
		o.Depth, o.Bands, p.gain = DepthFloat, h.step.Picked, h.Type.White()
	}
	var damages []func() Damage
	for _, page := range stack {
		o.Page, o.pageAt, o.parsed = page.Number, page.At, h.parsed
		one, err := f.parse(o)
		if err != nil {
			return nil, fmt.Errorf("page %d: %w", page.Number, err)
		}
		p.pages = append(p.pages, &Reader{file: in, info: one.Info, access: one.access})
		if first := p.pages[0].info; one.form() != first.form() {
			return nil, option.Errorf("project", ": page %d has %s, but page %d has %s", page.Number, one.form(), stack[0].Number, first.form())
		} else if one.Nodata != "" && one.Nodata != first.Nodata {
			return nil, option.Errorf("project", ": pages %d and %d differ in their nodata; give the value with option nodata", stack[0].Number, page.Number)
		}
		damages = append(damages, one.damage)
	}
	h.damage = func() (worst Damage) {
		for _, damage := range damages {
			worst = max(worst, damage())
		}
		return worst
	}
	h.access, h.decoded = access{}, nil
	h.setChunks(p.chunks(o))
	return h, nil
}

// form describes what the pages of a projection must have in common.
func (in Info) form() string {
	return fmt.Sprintf("%d×%d×%d samples of %v (%d bits)", in.Width, in.Height, in.Channels, in.Type, in.Depth)
}

// projection reads areas of all its pages, piece by piece, and reduces them.
type projection struct {
	method string
	pages  []*Reader
	out    Info
	gain   float64 // from the samples of the pages to those of the result

	width, height int // of a piece, which consists of whole chunks of the first page
	gathered      int // most bytes of all pages that a median keeps in memory
	budget        budget
}

// chunks chooses the size of pieces, and returns the access to the projection.
func (p *projection) chunks(o Options) *chunks {
	const cached, leastGathered = 256 << 10, 8 << 20
	b, in := &chunks{read: p.read}, p.pages[0].info
	if first := p.pages[0].access.chunks; first != nil {
		b.Grid = first.Grid
	}
	if p.pages[0].prefetcher() != nil {
		b.prefetch = func(area image.Rectangle, v *storage.Prefetch) {
			for _, page := range p.pages {
				// More pages would not fit into a window, and read requests them piece by piece.
				if prefetch := page.prefetcher(); prefetch != nil && (len(p.pages) <= fewPages || b.inOrder) {
					prefetch(area, v)
				}
			}
		}
	}
	var cursors int64
	for _, page := range p.pages {
		if own := page.access.chunks; own != nil && own.inOrder {
			b.inOrder, cursors = true, cursors+own.work
		} else if own != nil {
			b.work = max(b.work, own.work)
		}
	}
	pixels := cached / in.PixelBytes()
	if p.method == ProjectMedian {
		pixels = min(pixels, leastGathered/len(p.pages)/in.PixelBytes())
	}
	across, down := cmp.Or(b.Width, 1), cmp.Or(b.Height, 1)
	p.width = min(in.Width, max(1, pixels/down/across)*across)
	p.height = min(in.Height, max(1, pixels/p.width/down)*down)
	p.budget = o.budget()
	piece := int64(p.width) * int64(p.height) * int64(in.PixelBytes())
	b.work += cursors + piece + int64(p.width)*int64(p.height)*int64(p.out.PixelBytes())
	switch p.method {
	case ProjectMean:
		b.work += piece / int64(in.Type.Bytes()) * (8 + 4)
	case ProjectMedian:
		all := piece * int64(len(p.pages))
		if o.Scratch != nil {
			all = min(all, max(leastGathered, o.Block))
		}
		p.gathered, b.work = int(all), b.work+all
	}
	return b
}

// read implements chunks.read.
func (p *projection) read(x, y int, dst [][]byte) error {
	w := workspaces.Get().(*workspace)
	defer workspaces.Put(w)
	in, size := p.pages[0].info, p.out.PixelBytes()
	ahead := pagesAhead{pages: p.pages, pieces: p.pieces(image.Rect(x, y, x+len(dst[0])/size, y+len(dst)))}
	defer ahead.end()
	for n, piece := range ahead.pieces {
		columns := piece.Dx()
		w.result = resized(w.result, piece.Dy()*columns*size)
		w.page = resized(w.page, piece.Dy()*columns*in.PixelBytes())
		area := slices.Collect(slices.Chunk(w.page, columns*in.PixelBytes()))
		if err := reducers[in.Type](p, w, func(page int) error {
			ahead.reach(n*len(p.pages) + page)
			return p.pages[page].readPart(piece.Min.X, piece.Min.Y, area)
		}); err != nil {
			return err
		}
		for i, row := range dst[piece.Min.Y-y : piece.Max.Y-y] {
			copy(row[(piece.Min.X-x)*size:], w.result[i*columns*size:][:columns*size])
		}
	}
	return nil
}

// pieces cuts an area.
func (p *projection) pieces(area image.Rectangle) (all []image.Rectangle) {
	for y := area.Min.Y - area.Min.Y%p.height; y < area.Max.Y; y += p.height {
		for x := area.Min.X - area.Min.X%p.width; x < area.Max.X; x += p.width {
			all = append(all, image.Rect(x, y, x+p.width, y+p.height).Intersect(area))
		}
	}
	return all
}

const fewPages = 4

// pagesAhead requests the pieces of all pages before they are read. A step is one piece of one page.
type pagesAhead struct {
	pages       []*Reader
	pieces      []image.Rectangle
	now, next   storage.Prefetch
	border, far int // the first step of next, and the step after its last
}

// reach is called before a step.
func (a *pagesAhead) reach(step int) {
	for steps := len(a.pages) * len(a.pieces); step >= a.border && a.border < steps; {
		a.now.End()
		a.now, a.next, a.border = a.next, storage.Prefetch{}, a.far
		for ; a.far < steps && a.next.Bytes() < chunkrows.WindowBytes/2; a.far++ {
			a.pages[a.far%len(a.pages)].Prefetch(a.pieces[a.far/len(a.pages)], &a.next)
		}
		a.next.Start()
	}
}

func (a *pagesAhead) end() {
	a.now.End()
	a.next.End()
}

var reducers = [...]func(p *projection, w *workspace, read func(page int) error) error{
	dtype.Uint8: reduce[uint8], dtype.Int8: reduce[int8], dtype.Uint16: reduce[uint16], dtype.Int16: reduce[int16],
	dtype.Uint32: reduce[uint32], dtype.Int32: reduce[int32], dtype.Float32: reduce[float32],
	dtype.Uint64: reduce[uint64], dtype.Int64: reduce[int64], dtype.Float64: reduce[float64],
}
