package vrt

import (
	"errors"
	"io"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/kernels/dtype"
)

// Auxiliary is what GDAL keeps in a .aux.xml, or in a box of a JP2 file. Both have the elements of a VRT.
type Auxiliary struct {
	Meta        metadata.GDAL
	Nodata      []dtype.Nodata // of each band
	Notices     notice.List
	Corrections []string
}

// ParseAuxiliary reads the XML about an image with so many bands.
func ParseAuxiliary(r io.Reader, bands int) (*Auxiliary, error) {
	invalid := errors.New("it is not valid XML of GDAL")
	root, err := readTree(r, func(_, _ *node) error { return nil })
	if err != nil || !root.is("PAMDataset") && !root.is("GDALMultiDomainMetadata") {
		return nil, invalid
	}
	var d Dataset
	var p numbers
	d.describe(root, &p)
	elements := make([]*node, bands)
	for _, n := range root.all("PAMRasterBand") {
		band := p.number(n, "band", 0)
		if band >= 1 && band <= float64(bands) {
			elements[int(band)-1] = n
		}
	}
	a := &Auxiliary{Nodata: make([]dtype.Nodata, bands)}
	for i, n := range elements {
		d.describeBand(n, &p)
		if n.get("NoDataValue") != "" {
			a.Nodata[i] = dtype.NodataOf(p.number(n, "NoDataValue", 0))
		}
	}
	if p.err != nil {
		return nil, invalid
	}
	a.Meta, a.Notices = d.Meta, d.Notices
	a.Corrections = d.Corrections
	return a, nil
}
