package raster

import (
	"io"
	"math"
	"path"
	"strings"

	"halorun/internal/raster/python"
	"halorun/internal/raster/source"
)

// ByReader is the name of the format of all files that Options.Reader opens.
const ByReader = "reader"

// readerFormat is not registered, since no file is recognised as one of it.
func readerFormat() *Format {
	return &Format{Name: ByReader, Title: "Python reader", Reads: Decoding{
		Code: Code{Codec: "halorun/reader"}, Bands: true, Scale: true, Becomes: "tiff", Explains: true,
		Describe: describeLoaded,
		Pages:    Paging{Stack: func(f File, o Options) (source.Planes, error) { return load(f, o) }},
	}}
}

// WorldExtensions returns the extensions that the world file of an image may have.
func WorldExtensions(image string) []string {
	ext := strings.ToLower(path.Ext(image))
	if len(ext) <= 3 {
		return []string{".wld"}
	}
	return []string{ext[:2] + ext[len(ext)-1:] + "w", ext + "w", ".wld"}
}

// load opens a file with Options.Reader.
func load(f File, o Options) (*python.Series, error) {
	own := f.Source()
	var index []byte
	if o.Known != nil {
		index = o.Known.Index
	}
	return python.LoadSeries(own, fullName(own.Name()), o.Reader, o.Series, index, o.Request)
}

// describeLoaded implements Decoding.Describe.
func describeLoaded(src *io.SectionReader, d *Description) error {
	o := Options{Axes: d.GivenAxes, MaxPixels: math.MaxInt64, Reader: d.reader}
	all, err := load(File{readerFormat(), src, LinksOf(src).File.File}, o)
	if err != nil {
		return err
	}
	l := all.Arrays[0]
	h, err := l.Header([]int{0}, o.Request)
	if err != nil {
		return err
	}
	for n, size := range l.Sizes() {
		level := Level{Width: size[0], Height: size[1], Compression: "unknown"}
		if l.Levels[n].Chunks != nil {
			level.BlockWidth, level.BlockHeight = l.Chunk(n, 'x'), l.Chunk(n, 'y')
			level.Tiled = level.BlockWidth < level.Width
		}
		d.Levels = append(d.Levels, level)
	}
	for _, letter := range []byte("tz") {
		if n := l.Size(0, letter); n > 1 {
			d.Axes = append(d.Axes, Dimension{Name: string(letter), Size: n})
		}
	}
	d.Samples = h.Samples
	d.Kind, d.Pages = d.reader.Name, all.Count
	d.SetHeader(h)
	if len(all.Series) > 1 {
		d.Image.Series = len(all.Series)
	}
	return nil
}
