package formats

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"

	"halorun/internal/codec/inflate"
	"halorun/internal/codec/nifti"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/kernels/dtype"
)

// GzippedNIfTI is the name of a format, and its extension.
const GzippedNIfTI = "nii.gz"

var (
	_ = raster.Register(niftiFormat("nii", "NIfTI", 92, nifti.Recognise))
	_ = raster.Register(niftiFormat(GzippedNIfTI, "gzipped NIfTI", 93, func(begin []byte) bool {
		inner, _ := gunzipHeader(bytes.NewReader(begin)) // the first bytes suffice
		return nifti.Recognise(inner)
	}))
)

func niftiFormat(name, title string, order int, recognise func([]byte) bool) raster.Format {
	return raster.Format{
		Name: name, Title: title, Extensions: []string{name}, Scan: true, Order: order,
		Reads: raster.Decoding{
			Code:  raster.Code{Codec: "halorun/nifti", Doc: "versions 1 and 2, in either byte order; up to 5 dimensions; integers, floating point, RGB and RGBA"},
			Bands: true, Scale: true, Explains: true,
			Recognise: recognise, Parse: parseNIfTI, Describe: describeNIfTI, Unpack: unpackNIfTI,
			Pages: raster.Paging{
				Stack: niftiPlanes,
				Count: func(src *io.SectionReader, _ int) (int, error) {
					v, err := readVolume(src)
					return v.Count, err
				},
				MayBeChannels: func(src *io.SectionReader) bool {
					v, err := readVolume(src)
					return err == nil && v.Components > 1
				},
			},
		},
		Writes: raster.Encoding{
			Code:  raster.Code{Codec: "halorun/nifti", Doc: "all types, any number of bands; stacks; version 2 if an axis has more than 32767 voxels"},
			Types: raster.AllTypes, AnyBands: true, Alpha: true,
			Rules: niftiRules{}, Plane: niftiPlane, Stack: niftiStack, Reorder: niftiReorder,
			UsesCompressor: func(o raster.Output) bool { return o.Format == GzippedNIfTI },
		},
	}
}

// gunzipHeader returns the beginning of what a gzip file holds, also after an error.
func gunzipHeader(src io.Reader) ([]byte, error) {
	inner, err := gzip.NewReader(src)
	if err != nil {
		return nil, err
	}
	return io.ReadAll(io.LimitReader(inner, nifti.MostHeaderBytes))
}

// niftiVolume has the planes of a NIfTI.
type niftiVolume struct {
	*nifti.Header
	raster.Arrangement
	gzipped bool
	options raster.Options
}

// readVolume reads the header, and compares it with the size of the file.
func readVolume(src *io.SectionReader) (v niftiVolume, err error) {
	begin, err := io.ReadAll(io.NewSectionReader(src, 0, nifti.MostHeaderBytes))
	most := src.Size()
	if v.gzipped = hasPrefix(begin, "\x1f\x8b"); v.gzipped {
		const deflateRatio = 1032
		begin, err = gunzipHeader(io.NewSectionReader(src, 0, src.Size()))
		most *= deflateRatio
	}
	if err == nil {
		v.Header, err = nifti.Parse(begin)
	}
	switch {
	case errors.Is(err, nifti.ErrUnsupported):
		return v, err
	case err != nil:
		return v, source.Damaged("NIfTI", err)
	case v.PlaneAt(v.Planes()) > most:
		return v, fmt.Errorf("damaged NIfTI: the file is too short: its %d bytes do not hold %d planes of %d×%d voxels", src.Size(), v.Planes(), v.Width, v.Height)
	case v.Planes() > source.MaxArrayPlanes:
		return v, fmt.Errorf("the NIfTI has %d planes, more than the limit of %d", v.Planes(), source.MaxArrayPlanes)
	}
	v.Count, v.Alike = v.Planes(), true
	return v, nil
}

// placeOf returns where a plane lies.
func (v *niftiVolume) placeOf(plane int) metadata.Place {
	return metadata.Place{Z: plane % v.Z.Size, T: plane / v.Z.Size % v.T.Size, C: plane / v.Z.Size / v.T.Size}
}

// niftiPlanes implements Paging.Stack.
func niftiPlanes(f raster.File, o raster.Options) (source.Planes, error) {
	if o.Axes != "" {
		return nil, option.Errorf("axes", " does not work with NIfTI, which names its axes")
	}
	v, err := readVolume(f.Content)
	if err != nil {
		return nil, err
	}
	planes := metadata.Planes{Z: v.Z, T: v.T}
	for plane := range v.Count {
		planes.Places = append(planes.Places, v.placeOf(plane))
	}
	v.Series, v.options = []metadata.Series{{Planes: planes}}, o
	v.options.File = f.Source()
	return &v, nil
}

// Open implements source.Planes.
func (v *niftiVolume) Open(plane int, o raster.Request) (source.Source, error) {
	return v.options.File.Open(v.header(plane), o)
}

func parseNIfTI(src *io.SectionReader, o raster.Options) (*source.Header, error) {
	v, err := readVolume(src)
	if err != nil {
		return nil, err
	}
	plane, err := o.PlaneAmong(v.Count, "NIfTI")
	if err != nil {
		return nil, err
	}
	v.options = o
	return v.header(plane), nil
}

// header describes a plane.
func (v *niftiVolume) header(plane int) *source.Header {
	l := samples.Plain(min(3, v.Bands), 8*v.Type.Bytes())
	l.Type, l.Big = v.Type, v.Big
	if v.Bands == 4 {
		l.Bands, l.Alpha = 4, 4
	}
	if v.Type != dtype.Uint8 {
		l.NoRange = notice.Errorf("a NIfTI of %v needs option scale=MIN,MAX: MIN becomes black and MAX white", v.Type)
	}
	h := source.NewHeader(v.Width, v.Height, l)
	if v.Labels && v.Bands == 1 {
		h.Kind = metadata.Labels
	}

	axes, at := v.Axes, v.placeOf(plane)
	axes.Z, axes.T = v.Z.Placed(1, float64(at.Z)), v.T.Placed(1, float64(at.T))
	if v.Components > 1 {
		axes.Channels = []metadata.Channel{{Apart: true}}
	}
	h.Meta = metadata.Metadata{Axes: &axes, Rest: v.Rest, Derivation: metadata.Stored(v.Bands)}
	h.Meta.Geo = metadata.WithGDALBands(nil, []metadata.GDALBand{{Scale: v.Scale, Offset: v.Offset}})

	offset := func(y int) int64 { return v.PlaneAt(plane) + int64(y*v.RowBytes()) }
	h.SetPlace(v.RowBytes(), offset)
	if !v.gzipped {
		return h
	}
	h.Deliver = func(*samples.Step) (source.Source, error) {
		if most := v.options.MaxPixels; most > 0 && int64(v.Count*v.Width*v.Height) > most {
			return nil, option.Errorf("max-pixels", "=%d: the %d planes have more, and are inflated together", most, v.Count)
		}
		return h.Decoder(source.Chunks{WholeRows: true}, func(b source.Box) error {
			content, err := v.content(h.File)
			if err != nil {
				return err
			}
			return v.readRows(content, offset(b.Min.Y), h.Step, b.Rows())
		}), nil
	}
	return h
}

// mostRatio is the compression beyond which a host fetches and inflates a whole file, such as a
// mask, sooner than it fetches its part of the content.
const mostRatio = 16

// content returns all planes of a gzipped file: from the host that has it, or else from a scratch file.
func (v *niftiVolume) content(f source.File) (io.ReaderAt, error) {
	if fetch := v.options.Inflated; fetch != nil && v.PlaneAt(v.Count)/mostRatio < f.Size && fetch() != nil {
		return fetch(), nil
	}
	return v.gunzip(f)
}

// gunzip inflates all planes together, since only the end of the file has the checksum.
func (v *niftiVolume) gunzip(f source.File) (*io.SectionReader, error) {
	size := v.PlaneAt(v.Count)
	return v.options.Unpacked(f, size, func(to io.Writer) error {
		err := inflate.Gunzip(to, io.NewSectionReader(f, 0, f.Size), size)
		if errors.As(err, new(*scratch.Error)) {
			return err
		}
		return source.Damaged("NIfTI", err)
	})
}

// unpackNIfTI implements Decoding.Unpack.
func unpackNIfTI(f raster.File, o raster.Options) (*io.SectionReader, error) {
	v, err := readVolume(f.Content)
	if err != nil {
		return nil, err
	}
	v.options = o
	return v.gunzip(f.Source())
}

// readRows passes stored rows, from a byte on, through a step.
func (v *niftiVolume) readRows(content io.ReaderAt, at int64, step *samples.Step, dst [][]byte) error {
	const pieceBytes = 256 << 10
	for part := range slices.Chunk(dst, max(1, pieceBytes/v.RowBytes())) {
		stored := make([]byte, len(part)*v.RowBytes())
		if _, err := content.ReadAt(stored, at); err != nil {
			return err
		}
		for i, row := range part {
			step.Row(row, [][]byte{stored[i*v.RowBytes():][:v.RowBytes()]}, 0, nil)
		}
		at += int64(len(stored))
	}
	return nil
}

func describeNIfTI(src *io.SectionReader, d *raster.Description) error {
	v, err := readVolume(src)
	if err != nil {
		return err
	}
	d.SetHeader(v.header(0))
	d.Kind, d.Pages = fmt.Sprint("version ", v.Version), v.Count
	d.Level = raster.Level{Width: v.Width, Height: v.Height, Compression: map[bool]string{true: "gzip", false: "none"}[v.gzipped]}
	d.Samples = source.Samples{Type: v.Type.String(), Bands: v.Bands, Alpha: v.Bands == 4}
	axes := []raster.Dimension{{Name: "c", Size: v.Components}, {Name: "t", Size: v.T.Size}, {Name: "z", Size: v.Z.Size}}
	d.Axes = slices.DeleteFunc(axes, func(a raster.Dimension) bool { return a.Size == 1 })
	return nil
}
