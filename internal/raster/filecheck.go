package raster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/bits"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/source"
	"halorun/internal/raster/view"
	"halorun/internal/samples"
	"halorun/internal/storage"
	"halorun/kernels/dtype"
)

// fileFacts is what is known about one file of a list. fileList.check first reads all
// headers. Then checkFiles compares each file with the first one, fileList.match pairs their bands
// and planes, and fileList.align puts them on one pixel grid.
type fileFacts struct {
	root        string
	err         error
	inner       *metadata.Planes // where the planes of the file lie
	alike       bool             // its planes have the same size, samples and chunks
	layer       metadata.Numbers // of its planes
	size        [2]int
	turned      int // its orientation
	stored      samples.Layout
	white       float64
	geo         metadata.Image // has only the place and the axes, as they are stored
	key         formKey
	format      string
	corrections []string
	names       []string           // of its stored bands, or of the channels that are its pages; may be nil
	scales      []metadata.Meaning // of the same bands
	items       metadata.Items
	match       fileMatch

	own     view.Grid // its grid
	levels  [][2]int  // Header.Overviews
	chunks  chunkrows.Grid
	placing *view.Placing // nil if it has the grid of the first file, and the job no other
	notices notice.List   // about how the file differs from the first one or from the grid
}

// check reads the headers of all files, completes the list, and encodes it.
func (l *fileList) check(ctx context.Context, open Opener, o Options) (_ []byte, err error) {
	l.Alike, l.ByReader, l.Matched = true, o.Reader != nil, map[int]fileMatch{}
	all := make([]fileFacts, len(l.Names))
	// survey reads the headers of the files that are chosen.
	survey := func(chosen func(*fileFacts) bool) {
		const together = 32 // hides the latency of stores
		var g errgroup.Group
		g.SetLimit(together)
		for i := 0; i < len(all) && ctx.Err() == nil; i++ {
			if all[i].err != nil || !chosen(&all[i]) {
				continue
			}
			g.Go(func() error {
				in, err := open(ctx, l.Names[i])
				if err == nil {
					defer in.Close()
					err = source.UnlessFailed(in, all[i].read(in, l, o))
				}
				all[i].err = err
				return nil
			})
		}
		_ = g.Wait() // none fails
	}
	lattice := o.lattice()
	each := func(f *fileFacts) bool {
		f.match.Warp = lattice
		return true
	}
	survey(each)
	if several, ok := errors.AsType[severalSeries](all[0].err); ok && len(all) == 1 && len(l.Axes) == 1 {
		all = l.splitIntoSeries(int(several))
		survey(each)
	}

	// Channels that are pages become bands if other files have bands, or if the files lie along c.
	first := &all[0]
	l.Differ.Channels = slices.ContainsFunc(all, func(f fileFacts) bool {
		return f.isPaged() != first.isPaged() || f.isPaged() && strings.Contains(o.Along, "c")
	})
	survey(func(f *fileFacts) bool { return l.Differ.Channels && f.isPaged() })

	grid := first.own
	grid.Rule = view.ByOrigin
	if o.GridFile() != nil {
		if grid, err = o.gridOfFile(File{Format: listFormat(), In: storage.File{Context: ctx}}); err != nil {
			return nil, err
		}
	}
	survey(func(f *fileFacts) bool {
		if o.Reader.Warps() && !l.OwnGrids && needsWarp(f.own, grid) {
			f.match.Warp = new(o.warpOnto(unbounded(grid), o.Nodata))
		}
		return f.match.Warp != lattice
	})
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}

	names := l.shortNames()
	if err := l.checkFiles(all, names, grid, o); err != nil {
		return nil, err
	}
	l.match(all, names, o)
	for i := range l.Axes {
		l.findAxis(&l.Axes[i], all, o)
	}
	if err := l.align(all, names, grid, o); err != nil {
		return nil, err
	}
	return l.encode()
}

// severalSeries is the error of a file with several series, and has their number.
type severalSeries int

func (n severalSeries) Error() string { return n.Words().String() }

func (n severalSeries) Words() notice.Text {
	return notice.Textf("it has %d series; choose one with option series", int(n))
}

// splitIntoSeries makes each series of the list's only file a file of its own.
func (l *fileList) splitIntoSeries(count int) []fileFacts {
	l.Files = FilesAlong(l.Along(), slices.Repeat(l.Names, count))
	all := make([]fileFacts, count)
	for i := range all {
		all[i].match.Series = i + 1
		l.Matched[i] = all[i].match
	}
	return all
}

// isPaged reports whether the file has a page for each channel.
func (f *fileFacts) isPaged() bool { return f.inner != nil && f.inner.Channels() > 1 }

// layersOfFiles returns the layer of each plane, numbered through all files. It returns nil if a
// file has no layers, or if its planes are reordered.
func layersOfFiles(all []fileFacts) (layers metadata.Numbers) {
	first := 0
	for i := range all {
		own := all[i].layer
		if own == nil || all[i].match.Planes != nil {
			return nil
		}
		for _, layer := range own {
			layers = append(layers, first+layer)
		}
		first += slices.Max(own) + 1
	}
	return layers
}

// read fills in the facts from the file's header. It runs again for a file whose channels must
// become bands, or that must be warped.
func (f *fileFacts) read(in storage.File, l *fileList, asked Options) (err error) {
	defer source.Recover(&err)
	info, err := in.Stat()
	if err != nil {
		return err
	}
	o := Options{Geometry: asked.Geometry, StackOptions: StackOptions{Series: cmp.Or(f.match.Series, asked.Series)}, Reader: asked.Reader, FormOptions: FormOptions{Units: asked.Units}, Request: Request{
		MaxPixels: asked.MaxPixels, Axes: asked.Axes, Copy: source.Copy{Level: max(0, asked.Level)}, Strict: asked.Strict, Salvage: asked.Salvage, Depth: DepthKeep, Bands: asked.Bands,
		Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Palette: samples.KeepIndexes},
	}}
	if f.match.Warp != nil {
		o.Reader = o.Reader.Warped(*f.match.Warp)
	}
	if o.Bands != nil { // they may count files or channels
		o.Bands = []int{1}
	}
	known, err := recogniseListed(in, info.Name, o)
	if err != nil {
		return err
	}
	f.root, f.format, f.alike = info.Name, known.Name, true
	if len(l.Names) == 1 && known.Folder { // a Zarr would open its first series, and drop the others
		if from, err := l.planesOf(known, o); err == nil && len(from.Arranged().Series) > 1 {
			return severalSeries(len(from.Arranged().Series))
		}
	}

	var stored source.Source
	if !o.Rearranges() {
		stored, err = known.Open(o)
	}
	if o.Rearranges() || errors.As(err, new(*PagesError)) {
		stored, err = f.readStack(known, l, o)
	}
	if err != nil {
		return err
	}
	own := stored.Describe()
	f.turned, f.geo = max(1, own.Orientation), metadata.Image{Z: own.Z, T: own.T, Place: own.Place, Map: own.Map, Meta: metadata.Metadata{Geo: own.Meta.Geo}}
	if f.scales == nil || f.match.Warp != nil {
		f.describeBands(own)
	}
	f.items = own.Meta.Items()
	if len(f.names) == 1 && own.IsMap() && !strings.Contains(l.Along(), "c") {
		f.items[metadata.NameItem] = f.names[0]
	}
	r, err := o.complete(stored, nil)
	if err != nil {
		return err
	}
	defer r.Close()
	h := r.Describe()
	f.size, f.stored = [2]int{h.Width, h.Height}, h.Stored
	f.own, f.levels, f.chunks = view.GridOf(h, fullName(f.root)), h.Overviews(), source.ReadingOf(r).Chunks
	f.corrections, f.white = h.Corrections, cmp.Or(h.White, h.Type.White())
	f.key = formKeyOf(r, o.FormOptions)
	f.key.reading.RemoteBytes, f.key.reading.Least = 0, int64(bits.Len64(uint64(f.key.reading.Least)))
	return nil
}

// readStack returns the first plane of a file that may have several.
func (f *fileFacts) readStack(known File, l *fileList, o Options) (source.Source, error) {
	from, err := l.planesOf(known, o)
	if err != nil {
		return nil, err
	}
	a := from.Arranged()
	switch {
	case a.Series == nil:
		return nil, fmt.Errorf("it has %d planes without axes: %s", a.Count, a.NoAxes)
	case len(a.Series) > 1:
		return nil, severalSeries(len(a.Series))
	}
	f.inner, f.alike, f.layer = &a.Series[0].Planes, a.Alike || a.Count == 1, a.Layer
	for _, along := range l.Axes {
		if n := map[string]int{"z": f.inner.Z.Size, "t": f.inner.T.Size}[along.Name]; n > 1 {
			return nil, fmt.Errorf("it already has %d planes along %s; stack the files along another axis", n, along.Name)
		}
	}
	if f.isPaged() {
		bands, err := known.ChannelBands(from).Open(0, Request{MaxPixels: o.MaxPixels, Bands: []int{1}, Bare: true, Unscale: true})
		if err == nil { // otherwise the pages are no channels of one image
			f.describeBands(bands.Describe())
			bands.Close()
		}
	}
	return from.Open(0, o.Request)
}

// describeBands sets names and scales.
func (f *fileFacts) describeBands(h *source.Header) {
	f.names, f.scales = metadata.Names(h.FileChannels(h.Stored.Bands)), h.Scales(h.Stored.Bands)
}

// checkFiles returns an error that names the files which cannot be read, or differ from the first.
func (l *fileList) checkFiles(all []fileFacts, names []string, grid view.Grid, o Options) error {
	const mostNamed = 5
	if all[0].err != nil {
		return source.InFile(names[0], all[0].err)
	}
	var first error
	var others []string
	for i := range all {
		err := source.InFile(names[i], all[i].err)
		if err == nil {
			err = all[i].compareScans(&all[0], names[i], names[0], strings.Contains(l.Along(), "z"))
		}
		if err == nil && l.OwnGrids {
			err = all[i].compareSamples(&all[0], names[i], names[0])
		} else if err == nil {
			err = all[i].compare(&all[0], names[i], names[0], grid, o)
		}
		if err != nil && first != nil {
			others = append(others, names[i])
		}
		first = cmp.Or(first, err)
	}
	if len(others) > mostNamed {
		others = append(others[:mostNamed], fmt.Sprintf("%d more", len(others)-mostNamed))
	}
	if others != nil {
		return fmt.Errorf("%w (also refused: %s)", first, strings.Join(others, ", "))
	}
	return first
}

// compare returns an error unless a file can be in one stack with the first.
func (f *fileFacts) compare(first *fileFacts, name, firstName string, grid view.Grid, o Options) error {
	const align = "bring the files onto one grid, as with gdalwarp"
	areMaps := f.own.Image.Transform() != nil && first.own.Image.Transform() != nil
	err := f.compareSamples(first, name, firstName)
	if !areMaps && o.Grid == "" && f.size != first.size {
		err = fmt.Errorf(mustAgree, name, f.describeSize(), firstName, first.describeSize())
	}
	own, other, samePlace := f.geo.ComparePlace(first.geo, f.size[0], f.size[1])
	switch {
	case err != nil:
		return err
	case samePlace && f.size == first.size && o.Grid == "":
		f.notices = f.own.Differences(grid)
		return nil
	case areMaps, o.Grid != "" && f.turned == 1:
		return source.InFile(name, f.placeOn(grid))
	case o.Grid != "":
		return option.Errorf("grid", ": %s is stored with orientation %d; turn the files upright first, with 'halorun convert'", name, f.turned)
	}
	return fmt.Errorf("%s lies in another place than %s: it has %s instead of %s; %s", name, firstName, own, other, align)
}

const mustAgree = "%s has %s, but %s has %s; the files of a stack must agree"

// compareSamples is the part of compare that is not about the grid.
func (f *fileFacts) compareSamples(first *fileFacts, name, firstName string) error {
	orientation := func(f *fileFacts) string { return fmt.Sprint("orientation ", f.turned) }
	for _, describe := range []func(*fileFacts) string{(*fileFacts).describeSamples, orientation, (*fileFacts).describePlanes} {
		if own, other := describe(f), describe(first); own != other {
			return fmt.Errorf(mustAgree, name, own, firstName, other)
		}
	}
	return nil
}

func (f *fileFacts) describeSize() string { return fmt.Sprintf("%d×%d pixels", f.size[0], f.size[1]) }

func (f *fileFacts) describeSamples() string {
	l := f.stored
	text := fmt.Sprintf("%d bands of %v", l.Bands, l.Type)
	if l.Bands == 1 {
		text = fmt.Sprint("1 band of ", l.Type)
	}
	if l.Bits != 8*l.Type.Bytes() {
		text += fmt.Sprintf(" (%d bits)", l.Bits)
	}
	if l.Alpha > 0 {
		text += " with alpha"
	}
	if l.Palette != nil && !l.Intensities {
		text += " with a palette"
	}
	return text
}

func (f *fileFacts) describePlanes() string {
	if p := f.inner; p != nil && len(p.Places) > 1 {
		return fmt.Sprintf("%d planes (t, c, z: %d, %d, %d)", len(p.Places), max(1, p.T.Size), p.Channels(), max(1, p.Z.Size))
	}
	return "1 plane"
}

func (f *fileFacts) nodata() dtype.Nodata {
	if _, marks := f.stored.Nodata.In(f.stored.Type); f.stored.Masked && !marks {
		return view.OnlyMask
	}
	return f.stored.Nodata
}

func (f *fileFacts) describeNodata() string {
	text := "no nodata"
	if v, ok := f.stored.Nodata.Value(); ok {
		text = fmt.Sprint("nodata ", v)
	} else if f.stored.Nodatas != nil {
		text = fmt.Sprintf("nodata %q", f.stored.Nodatas)
	}
	if f.stored.Masked {
		text += " and a mask"
	}
	return text
}
