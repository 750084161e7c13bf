package source

import (
	"image"
	"io"
	"sync"

	"halorun/internal/byterange"
	"halorun/internal/codec/jpeg"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/spill"
	"halorun/internal/storage"
)

// Search is a way to find the entry points of a file.
type Search string

const (
	ByMarkers Search = "markers" // costs less than sending the file
	ByCodes   Search = "codes"   // costs about half as much as decoding it
)

// Entries is a JPEG that is entered at a table of entry points. If its bytes come from a store or
// from another rank, it keeps those that it will need again.
type Entries struct {
	*jpeg.Image
	IsStream bool // without entry points, it would be read from the top

	content *io.SectionReader
	file    storage.Object
	turned  bool // columns are read, so each block serves many areas
	index   *Index
}

// keptBytes is the size of the blocks that are fetched and kept together.
const keptBytes = 16 << 10

// Index is what a process knows of such a file, however often it opens it. The zero value is ready.
type Index struct {
	Table     jpeg.Entries    // nil until it is found
	Space     spill.Allocator // for the kept bytes
	Searching bool            // the bytes that are read now will be read again

	blocks sync.Map // a spill.Region for each kept offset
}

// ParseJPEG parses the header of a JPEG.
func ParseJPEG(content *io.SectionReader) (e *Entries, err error) {
	e = &Entries{content: content}
	e.Image, err = jpeg.Parse(e, content.Size())
	return e, err
}

// Rows returns a decoder of any rows.
func (e *Entries) Rows(h *Header) *Decoder {
	cost := Chunks{WholeRows: true, Memory: Need{e.Memory(), e.Least()}, Share: e.Share}
	return &Decoder{Header: h, Cost: cost, Decode: func(b Box) error { return e.ReadRows(b.Min.Y, b.Rows()) }}
}

// Decoder returns the decoder for Request.Parallel, or nil if the file can only be read from the top.
func (e *Entries) Decoder(h *Header) *Decoder {
	const leastInStore = 4 << 20  // a smaller file takes less time than the further requests
	const leastReduced = 16 << 20 // pixels
	e.file, e.turned = h.File.Object, Transposes(h.Orientation)
	cell := e.AreaSize()
	if !e.HasEntries() || (storage.IsRemote(e.file) && h.File.Size < leastInStore) || (e.turned && h.Width <= cell.X) {
		return nil
	}

	d := e.Rows(h)
	if h.Orientation > 2 { // its rows are needed in another order
		// The search takes as long as decoding at a reduced size, and a small result is cheap to turn.
		pixels := h.Width * h.Height
		isPreview := pixels < h.Full[0]*h.Full[1] && pixels < leastReduced
		if isPreview || storage.IsRemote(e.file) || !e.InAreas() { // for its columns, each rank would download all of the file
			return nil
		}
		grid := chunkrows.Grid{Width: cell.X, Height: cell.Y}
		if !e.turned {
			grid = chunkrows.Grid{Width: 4 * cell.Y, Height: cell.X}
		}
		d = h.Decoder(Chunks{Grid: grid, Work: e.Memory()}, func(b Box) error { return e.ReadArea(b.Min.X, b.Min.Y, b.Rows()) })
	}
	if storage.IsRemote(e.file) || (storage.TakesPrefetch(e.file) && d.Cost.Any()) {
		d.Locate = func(area image.Rectangle, v *storage.Prefetch) {
			for _, r := range e.Locate(area) {
				e.addMissing(r, v)
			}
		}
	}
	d.Cost.Entries = e
	return d
}

func (e *Entries) search() Search {
	if e.HasMarkers() {
		return ByMarkers
	}
	return ByCodes
}

// Attach lets the file use an Index. No read may be running. e may be nil.
func (e *Entries) Attach(x *Index) {
	if e == nil {
		return
	}
	e.Use(x.Table)
	if storage.TakesPrefetch(e.file) {
		e.index = x
	}
}

// Request starts to fetch the bytes for a Guess. done must follow the Guess.
func (e *Entries) Request(r byterange.Range) (done func()) {
	v := new(storage.Prefetch)
	e.addMissing(byterange.Range{From: max(0, r.From-jpeg.Overlap), To: r.To + 2*jpeg.Overlap}, v)
	v.Start()
	return v.End
}

// Expect says that these rows will be read from top to bottom. Their bytes then come from another rank in large requests.
func (e *Entries) Expect(runs []chunkrows.Span) {
	if e.index == nil || storage.IsRemote(e.file) { // Locate serves a store
		return
	}
	var v storage.Prefetch
	for _, run := range runs {
		for _, r := range e.Locate(image.Rect(0, run.Lo, e.Width, run.Hi)) {
			e.addMissing(r, &v)
		}
	}
	v.Stream()
}

// addMissing adds the blocks of a range that are not kept.
func (e *Entries) addMissing(r byterange.Range, v *storage.Prefetch) {
	for at := r.From - r.From%keptBytes; at < r.To && e.index != nil; at += keptBytes {
		if _, kept := e.index.blocks.Load(at); !kept {
			v.Add(e.file, at, keptBytes)
		}
	}
}

// ReadAt reads the file for the decoder.
func (e *Entries) ReadAt(b []byte, at int64) (done int, err error) {
	for e.index != nil && done < len(b) && at < e.content.Size() {
		block, ok := e.keptBlock(at - at%keptBytes)
		if !ok {
			break
		}
		rest := b[done:]
		part, err := block.Read(at%keptBytes, int(min(int64(len(rest)), block.Size-at%keptBytes)), &rest)
		if err != nil {
			break // the file has these bytes, too
		}
		done, at = done+copy(b[done:], part), at+int64(len(part))
	}
	if done == len(b) {
		return done, nil
	}
	n, err := e.content.ReadAt(b[done:], at)
	return done + n, err
}

// keptBlock returns the block at an offset, unless it is not worth keeping, or cannot be kept.
func (e *Entries) keptBlock(at int64) (_ spill.Region, ok bool) {
	if kept, ok := e.index.blocks.Load(at); ok {
		return kept.(spill.Region), true
	}
	if !e.turned && !e.index.Searching {
		return spill.Region{}, false
	}
	block, err := e.index.Space.Allocate(min(keptBytes, e.content.Size()-at))
	if err != nil {
		return block, false
	}
	b := block.Draft(0, int(block.Size), new([]byte))
	if n, _ := e.content.ReadAt(b, at); n < len(b) || block.Write(0, b) != nil {
		e.index.Space.Free(block)
		return block, false
	}
	kept, byOtherThread := e.index.blocks.LoadOrStore(at, block)
	if byOtherThread {
		e.index.Space.Free(block)
	}
	return kept.(spill.Region), true
}
