package raster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"image"
	"io"
	"math"
	"math/bits"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/codec/icc"
	"halorun/internal/codec/jpeg"
	"halorun/internal/codec/metadata"
	"halorun/internal/codec/samples"
	"halorun/internal/machine"
	"halorun/internal/notice"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/codec"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// Info describes a picture as its header does, after the orientation was applied.
type Info struct {
	metadata.Image

	Full       [2]int             // width and height before Options.Shrink or AutoLevel; 0 if they do not apply
	OnFull     metadata.Placement `json:",omitzero"`  // how Options.Level lies on level 0; zero for level 0 and AutoLevel
	Coarser    metadata.Placement `json:",omitzero"`  // the same for AutoLevel, unless edge meets edge; see Shrinkage
	Uninverted bool               `json:",omitempty"` // for samples.Classes, 0 is delivered for white
	Depth      int                // bits per sample in the file
	Format     string             // the name of a Format
	Codec      string             // names the code that reads the file
	Notices    notice.List        // for the user: what was changed or dropped
	Space      icc.Space          `json:",omitzero"`  // of the samples as they are delivered, even if Meta is stripped
	Fineness   *jpeg.Fineness     `json:",omitempty"` // of a JPEG

	Corrections []string `json:",omitempty"` // of reading; see recipe.Revisions

	Banded    bool     `json:",omitempty"` // the bands are stored as pages; see samples.Policy
	Unscaled  bool     `json:",omitempty"` // Options.Unscale has applied scales or offsets
	Narrowed  bool     `json:",omitempty"` // only the bands of Options.Needs are delivered
	AllNames  []string `json:",omitempty"` // of the bands before they are Narrowed, if a formula needs them
	Projected int      `json:",omitempty"` // how many stored pages Options.Project reduces to this picture
	// Measured is the range for a Scale that is Auto. Whoever opens the picture again should use it.
	Measured *Scale `json:",omitempty"`
	Chunks   Chunks `json:",omitempty"` // of a Zarr; for Options.Chunks

	// With describes the partners, whose samples follow those of each pixel.
	With kernels.Partners `json:",omitempty"`
	// WithBands has what the bands of each partner mean, by its name. Like Image, it may differ between pictures of one shape.
	WithBands map[string][]metadata.Meaning `json:",omitempty"`

	// Stack is nil unless the picture is the first plane of a stack.
	Stack *StackInfo `json:",omitempty"`
	// Joined is nil unless the picture has the rows of all planes of a stack.
	Joined *Joined `json:",omitempty"`

	// Files changes with the files behind INPUT that only Options.Reader knows. It may be "".
	Files string `json:",omitempty"`

	Recoloured bool `json:",omitempty"` // options of reading give other samples than the file has

	srgb bool // the colours were converted
}

// IsMap reports whether the picture is georeferenced.
func (in Info) IsMap() bool { return metadata.Metadata{Geo: in.Meta.Geo}.HasPosition() }

// PixelBytes returns the size of a pixel in the rows of ReadRows.
func (in Info) PixelBytes() int { return in.Channels*in.Type.Bytes() + in.With.Bytes() }

// FullSize returns the picture's size before Options.Shrink or AutoLevel.
func (in Info) FullSize() (width, height int) {
	if in.Full != [2]int{} {
		return in.Full[0], in.Full[1]
	}
	return in.Width, in.Height
}

// Stream reads a picture from top to bottom.
type Stream interface {
	// ReadRows reads the next rows into dst, a slice of Width·PixelBytes bytes each.
	ReadRows(dst [][]byte) error
	Close() error
}

// Reader reads the rows of a picture. ReadRows may be called by several goroutines.
type Reader struct {
	name          string
	part          string       // as header.name
	file          storage.File // that has the samples
	root          io.Closer    // the file that was opened
	manyFiles     bool
	asStored      bool  // it is a view whose pixels are those of its image's level 0
	size          int64 // of the file
	info          Info
	stored        Stored
	levels        [][2]int // as in header, but upright
	access        access
	budget        budget
	memory        need            // that decoding needs
	damage        func() Damage   // nil: damaged files are refused
	decoded       func() int64    // as in header
	close         func()          // as in header
	pixels, spent atomic.Int64    // of all calls of ReadPart; nanoseconds
	colour        *icc.Conversion // to sRGB; nil: none

	stack    *Stack   // of which it reads the first plane, or nil
	partners partners // that it must close
	lender   *Stack   // to which the file belongs, or nil

	openMask func(*Reader) (*Mask, error) // may be nil

	streamed sync.Once // for prefetchStream

	mu     sync.Mutex // protects the fields below, which only streams use
	stream Stream     // nil before the first read
	next   int        // row that the stream delivers next
	skip   []byte     // buffer for rows that are skipped
}

// access holds the ways to read the rows of a picture. The first one that is set is used.
type access struct {
	place    *storedRows // rows are stored uncompressed
	chunks   *chunks
	random   func(y int, dst [][]byte) error // decodes any rows, in several goroutines
	stream   func(budget) (Stream, error)    // decodes from top to bottom
	prefetch prefetcher                      // for random; may be nil
	share    func(rows int)                  // for random, see Reader.Share; may be nil
}

// direct reports whether rows can be read in any order.
func (a access) direct() bool {
	return a.place != nil || a.random != nil || a.chunks != nil && !a.chunks.inOrder
}

// header is the result of parsing the header of a file. A format sets stored, and header.convert then sets
// what Info says about pixels.
type header struct {
	Info
	access
	stored samples.Layout
	step   *samples.Step // from stored to Info
	// scalesOfPages replaces the scales in Meta, which are those of the first page. It may be nil.
	scalesOfPages []metadata.Meaning
	// deliver makes access use the step. If it is nil, access gives whole stored samples, which are then converted.
	deliver     func(*samples.Step) error
	damage      func() Damage // nil: damaged files are refused
	decoded     func() int64  // counts pixels; nil: only those that are read are decoded
	close       func()        // releases what reading has kept; may be nil
	orientation int           // as in EXIF, 1 to 8
	levels      [][2]int      // the stored sizes of the picture and its reduced copies; may be nil
	downsample  [2]float64    // the size of a pixel, in those of level 0
	corner      [2]float64    // of the first pixel, in those of level 0
	samples     Samples       // for Describe; zero: as in stored
	compression string        // for Describe
	parsed      any           // what the headers of all pages have in common; may be nil
	file        *file         // that has the plane, if that is not the one that was opened
	name        string        // of that file, for messages; may be ""
	// expansion is the largest number of pixels that one byte of the file can hold; 0 if the codec
	// has already compared the size of the picture with that of the file.
	expansion int64
	need           // of the stream; zero if it is small
	takes     need // about all memory that decoding takes, also if it is small
}

// onClose adds to what close does.
func (h *header) onClose(do func()) {
	before := h.close
	h.close = func() {
		if before != nil {
			before()
		}
		do()
	}
}

// release calls close, for a header that gets no Reader.
func (h *header) release() {
	if h.close != nil {
		h.close()
	}
}

// Open reads the header of the picture in f. Error messages call the picture name.
// After success, Close closes f; after an error, the caller still has to.
// Errors are of type *InputError. For a Scale that is Auto, Open reads the whole picture.
func Open(f storage.File, name string, o Options) (*Reader, error) {
	o.Apart = o.Apart && o.Partners() == nil
	if o.Units.Leading > 0 {
		o = o.forPixel(f, name)
	}
	if o.Scale != nil && o.Scale.Auto {
		return openMeasured(f, name, o)
	}
	r, err := open(f, name, o)
	if err == nil && o.Stacking == JoinPlanes && r.stack != nil {
		r, err = r.join()
	}
	if err = unlessFailed(f, err); err != nil {
		return nil, &InputError{name, err}
	}
	r.name = name
	if o.Unscale && !r.info.anyUnscaled() {
		r.info.Notices.Add(notice.Idle.Of("option unscale has no effect: no band has a scale or an offset"))
	}
	if o.PixelSize.Z > 0 && !r.info.hasDepth() {
		r.info.Notices.Addf("the result has no planes along z, so the z step of option pixel-size is not used")
	}
	return r, nil
}

func open(f storage.File, name string, o Options) (*Reader, error) {
	known, err := recognise(f, o)
	if err != nil {
		return nil, err
	}
	switch {
	case known.isList():
		return known.openList(name, o)
	case o.Planes != "" || o.LastPage > 0 || o.HasViews() || known.hasChannelBands(o):
		return known.openStack(name, o)
	}
	h, err := known.parse(o)
	if err != nil {
		return nil, err
	}
	r, err := known.reader(h, o)
	if err != nil {
		return nil, err
	}
	plane := max(0, o.Page-1)
	r.openMask = known.maskOpener(o, plane)
	if o.Partners() == nil {
		return r, nil
	}
	all, err := known.openPartners(o)
	if err != nil {
		r.release()
		return nil, err
	}
	r.name = name
	if r, err = all.join(r, plane, 1); err != nil {
		all.Close()
		return nil, err
	}
	r.partners = all
	return r, nil
}

// reader returns the Reader of a parsed plane.
func (known file) reader(h *header, o Options) (_ *Reader, err error) {
	root := known.in
	if h.file != nil {
		known = *h.file
	}
	f := known.in
	if o.PixelSize.X > 0 && h.IsMap() {
		return nil, errCalibratedMap
	}
	if known.Reads.NeedsProgram() {
		if _, err := codec.Find(); err != nil {
			return nil, fmt.Errorf("%s: %w", known.Title, err)
		}
		if machine.HasAddressLimit() { // the program has an address space of its own, and reports if that is full
			_, available := machine.SharedMemory()
			o.Spare = max(o.Spare, available/2)
		}
	}
	o.explainAlpha(h.Notices)
	h.Notices.Add(known.appendedNotices(h)...)
	if known.Name == "jpeg" && strings.HasSuffix(strings.ToLower(Options{file: f}.name()), ".mrxs") {
		h.Notices.Add(notice.Of("this is only the preview of a MIRAX slide").
			Use("reader=openslide", "{} opens the slide"))
	}
	r := &Reader{file: f, root: root, part: h.name, size: known.src.Size(), info: h.Info, budget: o.budget(), damage: h.damage, decoded: h.decoded, close: h.close}
	r.manyFiles = h.file != nil || Named(h.Format).Links()
	var takes need
	r.access, takes = h.orient(&Reader{file: f, info: h.Info, access: h.access})
	if takes.leastMemory > r.budget.memory {
		r.budget.memory = max(r.budget.memory, o.Spare)
	}
	if err := takes.check(r.budget, h.Width, h.Height); err != nil {
		return nil, err
	}
	r.memory = need{max(h.takes.memory, takes.memory), max(h.takes.leastMemory, takes.leastMemory)}
	if h.orientation > 1 && !known.Data { // the order of an array is not worth a notice
		r.info.Notices.Add(notice.Turned.Of("orientation %d applied", h.orientation))
	}
	if transposes(h.orientation) {
		r.info.Width, r.info.Height = h.Height, h.Width
	}
	if o.SRGB {
		if r.colour, err = r.info.toSRGB(); err != nil {
			return nil, err
		}
	}
	if !r.info.srgb && len(h.Meta.ICC) <= metadata.MaxICC {
		r.info.Space = icc.SpaceOf(h.Meta)
	}
	r.info.takeMeta(h.Meta, h.orientation, h.step, o)
	r.info.followLevel(h, o)
	r.stored = h.describeStored()
	for _, size := range h.levels {
		r.levels = append(r.levels, upright(size, h.orientation))
	}
	r.info.Recoloured = r.info.Recoloured || h.Projected > 1
	return r, nil
}

// SizeError says that a picture has more pixels than Options.MaxPixels.
type SizeError struct {
	Width, Height int
	Most          int64
}

func (e *SizeError) Error() string {
	return fmt.Sprintf("the image has %d×%d pixels, more than option max-pixels=%d allows", e.Width, e.Height, e.Most)
}

// parse reads the header and checks it against the options.
func (f file) parse(o Options) (*header, error) {
	if err := o.check(f.Format); err != nil {
		return nil, err
	}
	o.file = f.in
	h, err := f.Reads.parse(f.src, o)
	if err != nil {
		return nil, err
	}
	h.Format, h.Codec = f.Name, f.Reads.Codec
	if h.Meta.MarksLabels() && h.stored.Bands == 1 && !h.stored.Type.IsFloat() {
		h.Meta, h.Kind = h.Meta.WithoutLabelMark(), metadata.Labels
	}
	if o.adapt != nil {
		if err := o.adapt(h, &o); err != nil {
			return nil, err
		}
	}
	_, err = o.level(h.levels, h.orientation)
	return h, cmp.Or(h.convert(o), err, h.check(f.src.Size(), o))
}

// check compares the size in the header with the limits and with the size of the file, before
// memory is allocated for pixels.
func (h *header) check(size int64, o Options) error {
	if h.Width < 1 || h.Height < 1 {
		return fmt.Errorf("damaged %s: its header says %d×%d pixels", h.Format, h.Width, h.Height)
	}
	over, pixels := bits.Mul64(uint64(h.Width), uint64(h.Height))
	if over > 0 || pixels > uint64(o.MaxPixels) {
		return &SizeError{h.Width, h.Height, o.MaxPixels}
	}
	if h.expansion > 0 && pixels/uint64(h.expansion) > uint64(size) {
		return fmt.Errorf("damaged %s: its header says %d×%d pixels, which do not fit into its %d bytes", h.Format, h.Width, h.Height, size)
	}
	return nil
}

// Memory returns about how many bytes reading takes without a scratch file.
func (r *Reader) Memory() int64 { return r.memory.memory + r.Reading().Fetching(1) }

// Reading describes how the rows of a picture are read, for planning.
type Reading struct {
	Direct bool           // same as Reader.Direct
	Areas  bool           // ReadArea works
	Parts  bool           // ReadPart works for any columns
	Chunks chunkrows.Grid // if there are any, rows should be read through a Cache
	Packed bool           // Chunks are compressed
	Least  int64          // about how many bytes decoding takes with a scratch file; 0 if nothing is decoded
	// RemoteBytes is the size of a file that storage.IsRemote, and otherwise 0.
	RemoteBytes int64 `json:",omitempty"`
}

// Fetching returns the most memory for the bytes of a remote file, with a number of readers of a Cache.
func (how Reading) Fetching(readers int) int64 {
	return min(how.RemoteBytes, storage.KeptBytes+int64(readers)*chunkrows.WindowBytes)
}

// Reading returns how the rows are read.
func (r *Reader) Reading() Reading {
	how := Reading{Direct: r.Direct(), Least: r.memory.leastMemory}
	if p := r.access.place; p != nil {
		_, maps := r.file.Object.(storage.Mapper)
		how.Areas = maps && p.convert == nil && r.colour == nil
		how.Parts = p.rowBytes >= wideRow && (p.convert == nil || p.convert.pixels == 1)
	} else if b := r.access.chunks; b != nil {
		how.Parts, how.Chunks, how.Packed = true, b.Grid, b.packed && b.Any()
	}
	if storage.IsRemote(r.file.Object) {
		how.RemoteBytes, how.Chunks = r.size, r.remoteGrid()
		if how.Chunks.Any() {
			how.Least = max(how.Least, 2*int64(r.info.Width*r.info.PixelBytes())+storedChunkRow)
		}
	}
	if r.manyFiles && r.prefetcher() != nil {
		how.RemoteBytes = math.MaxInt64 // the size of all its files is unknown
	}
	return how
}

// Decoded returns how many pixels have been decoded or read so far, including repetitions.
func (r *Reader) Decoded() (pixels int64) {
	if r.stack != nil {
		pixels = r.stack.decoded.Load()
	}
	for _, view := range r.partners.shared() {
		pixels += view.Decoded()
	}
	if r.decoded != nil {
		return pixels + r.decoded()
	}
	return pixels + r.pixels.Load()
}

// Spent returns the time that reading has taken so far, summed over all goroutines.
func (r *Reader) Spent() time.Duration { return time.Duration(r.spent.Load()) }

// Info returns the description of the picture.
func (r *Reader) Info() Info { return r.info }

// Direct reports whether reading some rows costs the same wherever they are. If not, ReadRows also
// decodes all rows above them, unless earlier calls did.
func (r *Reader) Direct() bool { return r.access.direct() }

// ReadRows reads len(dst) rows, beginning with row y, into slices of Width·PixelBytes bytes each.
// Errors are of type *InputError, except those of a scratch file.
func (r *Reader) ReadRows(y int, dst [][]byte) error { return r.ReadPart(0, y, dst) }

// Share says that a few goroutines will read all rows in turns, at most the given number of rows apart. The Reader may
// then keep as many rows. 0 means that they will not.
func (r *Reader) Share(rows int) {
	if r.access.share != nil {
		r.access.share(rows)
	}
}

// ReadPart is ReadRows for the columns from x on that fit into the slices. They must be all columns unless
// Reading says otherwise.
func (r *Reader) ReadPart(x, y int, dst [][]byte) error {
	if len(dst) == 0 {
		return nil
	}
	defer func(began time.Time) { r.spent.Add(int64(time.Since(began))) }(time.Now())
	if !r.Direct() {
		r.streamed.Do(r.prefetchStream)
	} else if prefetch := r.prefetcher(); prefetch != nil { // finds all bytes in memory if a Cache has requested them
		columns := len(dst[0]) / r.info.PixelBytes()
		v := &storage.Prefetch{Gap: r.gap(columns)}
		prefetch(image.Rect(x, y, x+columns, y+len(dst)), v)
		v.Start()
		v.Settle()
		defer v.End()
	}
	err := r.readPart(x, y, dst)
	if failed := storage.Failure(r.file.Object); failed != nil {
		return cmp.Or(context.Cause(r.file.Context), error(&InputError{r.name, inFile(r.part, failed)}))
	}
	if err == nil {
		r.finish(dst)
		return nil
	}
	if ctx := r.file.Context; ctx != nil && ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if full := new(scratch.Error); errors.As(err, &full) {
		return fmt.Errorf("%s%w", messagePrefix(r.name), full) // the input file is not at fault
	}
	if inner, ok := errors.AsType[*InputError](err); ok && r.info.With != nil { // another Reader has worded it
		return &InputError{r.name, inner.Err}
	}
	if r.access.place == nil {
		err = damaged(r.info.Format, err)
	}
	return &InputError{r.name, inFile(r.part, err)}
}

// finish counts the rows of readPart, and converts their colours.
func (r *Reader) finish(rows [][]byte) {
	r.count(rows)
	for i := 0; r.colour != nil && i < len(rows); i++ {
		r.colour.Apply(rows[i], r.info.Channels)
	}
}

func (r *Reader) count(rows [][]byte) {
	r.pixels.Add(int64(len(rows) * len(rows[0]) / r.info.PixelBytes()))
}

func (r *Reader) readPart(x, y int, dst [][]byte) (err error) {
	defer func() {
		// A library's decoder may panic on a hostile file.
		if e := recover(); e != nil {
			err = fmt.Errorf("%v", e)
		}
	}()
	switch {
	case r.access.place != nil:
		return r.access.place.columns(x, len(dst[0])/r.info.PixelBytes(), r.info.Width).read(r.file, y, dst)
	case r.access.chunks != nil:
		return r.access.chunks.read(x, y, dst)
	case r.access.random != nil:
		return r.access.random(y, dst)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	err = io.ErrUnexpectedEOF // stays after a panic
	defer func() {
		if err != nil {
			r.rewind()
		}
	}()
	if y < r.next {
		r.rewind()
	}
	if r.stream == nil {
		stream, err := r.access.stream(r.budget)
		if err != nil {
			return err
		}
		r.stream = stream
	}
	r.pixels.Add(int64(y-r.next) * int64(r.info.Width))
	for ; r.next < y; r.next++ {
		if r.skip == nil {
			r.skip = make([]byte, r.info.Width*r.info.PixelBytes())
		}
		if err := r.stream.ReadRows([][]byte{r.skip}); err != nil {
			return err
		}
	}
	r.next += len(dst)
	return r.stream.ReadRows(dst)
}

// rewind closes the stream, so that the next read starts at the top.
func (r *Reader) rewind() {
	if r.stream != nil {
		_ = r.stream.Close() // nothing was written
	}
	r.stream, r.next = nil, 0
}

// Close closes the file.
func (r *Reader) Close() error {
	r.release()
	if r.lender != nil {
		r.lender.takeBack(r)
		return nil
	}
	r.partners.Close()
	return r.root.Close()
}

// discard is Close for a result of Open whose file stays open.
func (r *Reader) discard() {
	if pool, ok := r.root.(*filePool); ok {
		pool.root = nil
	} else {
		r.root = io.NopCloser(nil)
	}
	r.Close()
}

// release frees what reading has kept.
func (r *Reader) release() {
	r.mu.Lock()
	r.rewind()
	r.mu.Unlock()
	if r.close != nil {
		r.close()
	}
}

// IsPlain reports whether samples have 8 bits and none is missing, so that all defaults are those of the reference.
func (in Info) IsPlain() bool { return in.Type == dtype.Uint8 && in.Nodata == "" }
