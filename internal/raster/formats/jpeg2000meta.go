package formats

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path"
	"slices"
	"syscall"

	"halorun/internal/codec/jpeg2000"
	"halorun/internal/codec/jpeg2000/gml"
	"halorun/internal/codec/tiff"
	"halorun/internal/codec/vrt"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// GDAL writes the nodata value, the names and the scales of a JPEG 2000's bands only to a file with this ending.
const auxiliaryEnding = ".aux.xml"

const mostAuxiliaryBytes = 64 << 20

func auxiliaryName(o raster.Options) string {
	return storage.Unescape(o.File.Name(), path.Base(o.File.Name())) + auxiliaryEnding
}

// auxiliaryScope is nil unless the file exists, so that other images stay single files.
func auxiliaryScope(_ *io.SectionReader, o raster.Options) (*raster.Scope, error) {
	text, err := readAuxiliary(o)
	if text == nil {
		return nil, err
	}
	return &raster.Scope{Names: []string{auxiliaryName(o)}}, nil
}

// readAuxiliary returns GDAL's .aux.xml beside the image, or nil if it is missing. It is not read for the sources of a
// VRT, which describes them itself. A signed URL may cover only the image, so a server may refuse the request.
func readAuxiliary(o raster.Options) ([]byte, error) {
	if o.Mosaic != nil {
		return nil, nil
	}
	name := o.File.Name()
	f, err := o.File.Link(auxiliaryName(o))
	failed, _ := errors.AsType[*web.Error](err)
	outage := failed != nil && (failed.Status == 0 || failed.Status >= 429)
	switch {
	case err == nil:
	case errors.Is(err, source.ErrNoLinks), errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ENAMETOOLONG):
		return nil, nil
	case storage.IsWeb(name) && !outage, storage.IsAddress(name) && errors.Is(err, fs.ErrPermission):
		return nil, nil
	default:
		return nil, source.InFile(auxiliaryName(o), err)
	}
	defer f.Close()
	return io.ReadAll(io.NewSectionReader(f, 0, mostAuxiliaryBytes))
}

// readJP2Metadata sets the metadata and nodata. As in GDAL, the .aux.xml overrides GeoJP2, and that overrides GMLJP2.
func readJP2Metadata(h *source.Header, m *jpeg2000.Image, o raster.Options) error {
	h.Meta = metadata.Metadata{ICC: m.ICC, XMP: m.XMP, Rest: m.Rest}
	if m.PerMetreX > 0 && m.PerMetreY > 0 {
		h.Meta.Resolution = &metadata.Resolution{X: m.PerMetreX / 100, Y: m.PerMetreY / 100, Unit: metadata.Centimetre}
	}
	beside, err := readAuxiliary(o)
	if err != nil {
		return err
	}
	var g metadata.GDAL
	for _, text := range [][]byte{m.GDAL, beside} {
		if text == nil {
			continue
		}
		a, err := vrt.ParseAuxiliary(bytes.NewReader(text), m.Channels)
		if err != nil {
			h.Notices.AddDropped("GDAL's metadata dropped: %v", err)
			continue
		}
		g.Items = slices.DeleteFunc(g.Items, func(item [2]string) bool {
			return slices.ContainsFunc(a.Meta.Items, func(newer [2]string) bool { return newer[0] == item[0] })
		})
		a.Meta.Items = append(g.Items, a.Meta.Items...)
		g, h.Meta.Ignored = a.Meta, append(h.Meta.Ignored, a.Notices...)
		if !slices.IsSorted(m.Order) {
			g.Bands, a.Nodata = atPositions(g.Bands, m.Order), atPositions(a.Nodata, m.Order)
			h.Corrections = []string{bandOrder}
		}
		h.Corrections = append(h.Corrections, a.Corrections...)
		h.SetNodata(a.Nodata)
	}
	place := placeInBoxes(h, m)
	own := metadata.Metadata{Geo: place}.Georeferencing()
	if own != nil && (g.SRS != "" || g.Transform != nil) {
		place, g.SRS = nil, cmp.Or(g.SRS, wktOf(h, own.CRS))
		if g.Transform == nil {
			g.Transform = own.Transform
		}
	}
	geo, lost := g.Tags()
	geo = slices.Concat(place, geo)
	slices.SortStableFunc(geo, metadata.ByNumber)
	h.Meta.Geo = slices.CompactFunc(geo, func(a, b metadata.Tag) bool { return a.Number == b.Number })
	h.Meta, h.Notices = h.Meta.WithNoData(h.Stored.Nodata), append(h.Notices, lost...)
	return nil
}

// atPositions returns the elements at the given positions.
func atPositions[T any](all []T, positions []int) (sorted []T) {
	for _, i := range positions {
		sorted = append(sorted, all[i])
	}
	return sorted
}

// placeInBoxes returns the tags of GeoTIFF that GeoJP2 or GMLJP2 stand for.
func placeInBoxes(h *source.Header, m *jpeg2000.Image) []metadata.Tag {
	var tags []metadata.Tag
	d, _ := tiff.Describe(bytes.NewReader(m.GeoTIFF), int64(len(m.GeoTIFF)))
	if d != nil {
		tags = d.Meta.WithoutNoData().Geo
	}
	own := cmp.Or(metadata.Metadata{Geo: tags}.Georeferencing(), new(metadata.Georeferencing))
	transform, crs := gml.Place(m.GML)
	switch {
	case own.Transform != nil && (own.CRS != "" || crs == ""), own.ControlPoints > 0, own.RPC:
	case transform != nil:
		tags, _ = metadata.GDAL{SRS: wktOf(h, crs), Transform: transform}.Tags() // the WKT is valid
	case tags == nil && len(m.GeoTIFF)+len(m.GML) > 0:
		h.Notices.AddDropped("georeferencing dropped: its GeoJP2 or GMLJP2 has no valid grid")
	}
	return tags
}

// wktOf returns the WKT for the name of a CRS, or "" with a notice.
func wktOf(h *source.Header, crs string) string {
	text, _ := metadata.CRSAsWKT(crs)
	if text == "" && crs != "" {
		h.Notices.Add(notice.Dropped.Of("CRS dropped: %.60q has no EPSG code", crs).Use("reader=gdal", "{} keeps it"))
	}
	return text
}
