package raster

import (
	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/zarr"
	"halorun/internal/raster/cascade"
)

var _ = register(Format{
	Name: "ome-zarr", Title: "OME-Zarr", Extensions: []string{"ome.zarr", "zarr"}, Folder: true, order: 35,
	Reads: zarrDecoding,
	Writes: zarrEncoding("version 0.5: a pyramid with shards", "zstd:3",
		Compression{Name: "zstd", Least: 1, Most: 22, Usual: 3}, Compression{Name: "gzip", Least: 1, Most: 9, Usual: 6}),
})

var _ = register(Format{
	Name: "ome-zarr-0.4", Title: "OME-Zarr 0.4", Extensions: []string{"ome.zarr", "zarr"}, Folder: true, order: 36,
	Writes: zarrEncoding("for older viewers: a pyramid with a file for each chunk", "zlib:6",
		Compression{Name: "zlib", Least: 1, Most: 9, Usual: 6}, Compression{Name: "zstd", Least: 1, Most: 22, Usual: 3},
		Compression{Name: "gzip", Least: 1, Most: 9, Usual: 6}),
})

// zarrEncoding describes a version of OME-Zarr. The first compression is the default.
func zarrEncoding(doc, usual string, compressions ...Compression) Encoding {
	return Encoding{
		Code:  Code{Codec: "halorun/zarr", Doc: doc + "; all types, any number of bands; stacks"},
		Types: allTypes, AnyBands: true, Alpha: true, Compressions: append(compressions, Compression{Name: "none"}), Usual: usual,
		Meta: metadata.Capacity{Axes: true}, Stacks: true, stack: zarrStack,
		container: func(o Output) (pyramid.Container, error) {
			return zarr.NewWriter(o.zarr()), nil
		},
	}
}

// zarr returns the description of an OME-Zarr for package zarr.
func (o Output) zarr() zarr.Output {
	z := zarr.Output{
		Size:    pyramid.Size{Width: o.Width, Height: o.Height},
		Samples: o.chunkSamples(),
		Zarr2:   o.Format == "ome-zarr-0.4", Block: o.Block, Compression: o.Compression, Level: o.Level,
		Hasty: o.Stacked, // single pictures keep the bytes of their checkpoints
	}
	if o.Meta.Axes != nil {
		z.Axes = *o.Meta.Axes
	}
	usual := o.writes().Compressions[0]
	if o.Compression == "" {
		z.Compression, z.Level = usual.Name, usual.Usual
	}
	return z
}

// zarrStack implements Encoding.stack.
func zarrStack(o Output, planes *cascade.Planes) (err error) {
	s := o.Stack
	writer := func(form int) *zarr.Writer { return planes.Forms[form].Container.(*zarr.Writer) }
	if err := s.checkArrays(func(a, b int) bool { return writer(a).SameArray(writer(b)) }, zarr.ErrPagesDiffer); err != nil {
		return err
	}
	planes.Folder, err = zarr.NewStackWriter(zarr.Stack{
		Series: s.series(), Groups: s.Groups,
		Writer: func(plane int) *zarr.Writer { return writer(s.formOf(plane)) },
		Axes: func(plane int) (metadata.Axes, error) {
			m, err := s.meta(plane)
			if m.Axes == nil {
				return metadata.Axes{}, err
			}
			return *m.Axes, err
		},
	}, s.Count)
	return err
}
