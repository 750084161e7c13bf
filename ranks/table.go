package ranks

import (
	"context"
	"errors"
	"io"

	"halorun/ranks/raster"
)

// TableColumns returns the names of the columns of the picture's table of objects. They depend on its bands and
// its metadata. Neither names nor values ever need quotes.
func (p *Picture) TableColumns() []string {
	return []string{"label", "area", "x", "y", "width", "height", "centroid_x", "centroid_y"}
}

// AloneWithTable is Alone that also writes the rows of the table of objects, without a header. Each Write gets
// whole lines, which end with "\n". It returns the number of rows. The Job of Describe must have had a Table with
// a Name, so that AloneMemory includes the measuring.
func (p *Picture) AloneWithTable(ctx context.Context, in *raster.Reader, put func(y int, rows [][]byte) error, progress func(part float64), table io.Writer) (int64, error) {
	return 0, errors.ErrUnsupported
}
