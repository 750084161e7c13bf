package formats

import (
	"cmp"
	"io"

	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
)

var _ = raster.Register(raster.Format{
	Name: "ome-zarr", Title: "OME-Zarr", Extensions: []string{"ome.zarr", "zarr"}, Order: 35, Kind: raster.OutputKind{Folder: &zarrLayout},
	Reads: zarrDecoding,
	Writes: zarrEncoding("version 0.5: a pyramid with shards", "zstd:3",
		raster.Compression{Name: "zstd", Least: 1, Most: 22, Usual: 3}, raster.Compression{Name: "gzip", Least: 1, Most: 9, Usual: 6}),
})

var _ = raster.Register(raster.Format{
	Name: "ome-zarr-0.4", Title: "OME-Zarr 0.4", Extensions: []string{"ome.zarr", "zarr"}, Order: 36,
	Kind: raster.OutputKind{Folder: &zarrLayout},
	Writes: zarrEncoding("for older viewers: a pyramid with a file for each chunk", "zlib:6",
		raster.Compression{Name: "zlib", Least: 1, Most: 9, Usual: 6}, raster.Compression{Name: "zstd", Least: 1, Most: 22, Usual: 3},
		raster.Compression{Name: "gzip", Least: 1, Most: 9, Usual: 6}),
})

var zarrLayout = storage.Folder{Roots: []string{"zarr.json", ".zattrs"}, Owns: ownsInZarr, Added: zarr.ForeignAttribute}

// zarrEncoding describes a version of OME-Zarr. The first compression is the default.
func zarrEncoding(doc, usual string, compressions ...raster.Compression) raster.Encoding {
	return raster.Encoding{
		Codec: "halorun/zarr", Doc: doc + "; all types, any number of bands; stacks",
		Types: raster.AllTypes, AnyBands: true, Alpha: true, Compressions: append(compressions, raster.Compression{Name: "blosc"}, raster.Compression{Name: "none"}), Usual: usual,
		Meta: metadata.Capacity{Axes: true}, Levels: raster.AlwaysLevels, Rules: zarrRules{}, Stack: zarrStack,
		Container: func(o raster.Output) (pyramid.Container, error) {
			return zarr.NewWriter(zarrOutput(o)), nil
		},
	}
}

// zarrOutput returns the description of an OME-Zarr for package zarr.
func zarrOutput(o raster.Output) zarr.Output {
	z := zarr.Output{
		Width: o.Width, Height: o.Height,
		Samples: o.ChunkSamples(),
		Zarr2:   o.Format == "ome-zarr-0.4", Block: o.Block, BlockZ: o.BlockZ, Z: o.Z, Compression: o.Compression, Level: o.Level,
		Labels: o.MarksLabels(), Mask: o.Mask == metadata.MaskIsAlpha,
		RGB: o.LeadingRole() == metadata.Red,
	}
	z.Describe(o.Meta)
	if z.Labels {
		z.Parent = o.Parent
	}
	usual := o.Writes().Compressions[0]
	if o.Compression == "" {
		z.Compression, z.Level = usual.Name, usual.Usual
	}
	return z
}

// FormatAmong returns the format of the labels of an image.
func FormatAmong(p *metadata.Parent) string {
	if p.Zarr2 {
		return "ome-zarr-0.4"
	}
	return "ome-zarr"
}

// ParentIn describes the OME-Zarr into which labels will be written. root must be a storage.Linker.
// The result is nil unless the Zarr is one image of OME-Zarr.
func ParentIn(root storage.File) (*metadata.Parent, error) {
	info, err := root.Stat()
	if err != nil {
		return nil, err
	}
	return zarrStore(io.NewSectionReader(root, 0, info.Size), raster.Options{}).Parent()
}

type zarrRules struct{ raster.UsualRules }

func (zarrRules) Compress(o *raster.Output, _ raster.Info, _ metadata.Kind) {
	if o.Type.Bytes() > 1 {
		o.Compression = "blosc"
	}
}

func (zarrRules) Finish(o *raster.Output) (notices notice.List) {
	if o.MarksLabels() {
		o.Kind, o.Filter = metadata.Labels, cmp.Or(o.Filter, pyramid.Nearest)
		o.Corrections = append(o.Corrections, "mark of labels in Zarr")
	}
	if channels := o.Meta.Axes.Channels; o.NotRGB && len(channels) > 0 {
		channels[0].Apart = true
	}
	if a := o.Meta.Axes; o.Meta.Geo == nil {
		notices, corrections := zarr.CheckUnits(a.X.Unit, a.Y.Unit, a.Z.Unit, a.T.Unit)
		o.Corrections = append(o.Corrections, corrections...)
		return notices
	}
	o.Corrections = append(o.Corrections, "place and scale in Zarr")
	if g := o.Meta.GDAL(0); g.SRS != "" || g.Transform != nil {
		o.Corrections = append(o.Corrections, "place for xarray")
		if o.Format == "ome-zarr" && len(zarr.NewWriter(zarrOutput(*o)).Layout().Levels) > 1 {
			notices.Add(notice.Detail.Of("xarray opens this Zarr only if drop_variables names all levels but 0").
				Use("format=ome-zarr-0.4", "with {} it opens all"))
		}
	}
	if what := o.Meta.BeyondGDAL(o.Channels); what != "" {
		notices.Add(notice.Of("Halorun reads the %s from this Zarr, but GDAL does not", what).Advise("for GDAL, write a TIFF"))
	}
	return notices
}

// zarrStack implements Encoding.Stack.
func zarrStack(o raster.Output, planes *cascade.Planes) (err error) {
	s := o.Stack
	ofForm := func(form int) *zarr.Writer { return planes.Forms[form].Container.(*zarr.Writer) }
	if err := s.CheckArrays(func(a, b int) bool { return ofForm(a).SameArray(ofForm(b)) }, zarr.ErrPagesDiffer); err != nil {
		return err
	}
	planes.Folder, err = zarr.NewStackWriter(zarr.Stack{
		Series: s.KeptSeries(), Groups: s.Groups,
		Writer: func(plane int) *zarr.Writer { return planes.Of(plane).Container.(*zarr.Writer) },
		Meta:   s.MetaOf,
	}, s.Count)
	return err
}
