package raster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"halorun/internal/lazy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
)

// Files are the files whose planes make one image. They fill their axes, of which the last one
// changes fastest.
type Files struct {
	Names   []string `json:"Files"` // absolute paths or addresses; of a Zarr, that of its root file
	Axes    []FileAxis
	Notices notice.List `json:",omitempty"`
}

// FileAxis is an axis along which files lie.
type FileAxis struct {
	Name string // t, c or z
	metadata.Axis
	// Labels has the part of the file names for each place: dates, or the names of channels. It may
	// be nil.
	Labels []string `json:",omitempty"`
}

// FilesAlong returns files that lie along one axis.
func FilesAlong(axis string, names []string) Files {
	return Files{Names: names, Axes: []FileAxis{{Name: axis, Size: len(names)}}}
}

// Along returns the value of Options.Along.
func (f Files) Along() (axes string) {
	for _, a := range f.Axes {
		axes += a.Name
	}
	return axes
}

// AxesText names the axes with their sizes, such as "c 2, z 11".
func (f Files) AxesText() string {
	var texts []string
	for _, a := range f.Axes {
		texts = append(texts, fmt.Sprint(a.Name, " ", a.Size))
	}
	return strings.Join(texts, ", ")
}

// Stride returns the distance in Names between neighbours along an axis.
func (f Files) Stride(axis string) int {
	stride := len(f.Names)
	for _, a := range f.Axes {
		if stride /= a.Size; a.Name == axis {
			break
		}
	}
	return stride
}

// placed moves a place within file n to where that file lies.
func (f Files) placed(n int, at metadata.Place) metadata.Place {
	for _, a := range f.Axes {
		*source.PlaceAlong(&at, a.Name) = n / f.Stride(a.Name) % a.Size
	}
	return at
}

// Unchecked returns the content of a root as ListFiles does, but opens no file. Each process that
// opens the image then checks the files, so ranks share this work for many images.
func (f Files) Unchecked(o Options) ([]byte, error) {
	return f.unchecked(o).encode()
}

func (f Files) unchecked(o Options) *fileList {
	l := &fileList{Files: f, Unchecked: &o, ByReader: o.Reader != nil}
	o.With, o.Reader = nil, nil // Open has them
	return l
}

// AsPartner is Unchecked for the files of a partner, in a job with the options o. Each plane is
// aligned with its own plane of INPUT, so only files that become the bands of a plane need one
// grid.
func (f Files) AsPartner(with With, o Options) ([]byte, error) {
	own := newPartner(with, o).options
	own.Along = f.Along()
	if with.MayNeedReader {
		own.Reader = o.Reader
	}
	if o.Grid != "" && strings.Contains(own.Along, "c") {
		own.Grid = GridUnion
	}
	l := f.unchecked(own)
	l.OwnGrids = !strings.Contains(own.Along, "c")
	return l.encode()
}

// ListFiles checks that files fit together as the planes of one image. It returns the content of
// the image's root, which Open reads from a storage.Linker named ListName. open returns a file, or
// the root file of a Zarr, as a storage.Linker.
func ListFiles(ctx context.Context, files Files, open Opener, o Options) ([]byte, error) {
	o.OpenPartner = open
	return (&fileList{Files: files}).check(ctx, open, o)
}

// dateLabel matches a month, a day or a day of the year, perhaps with a time.
var dateLabel = lazy.Regexp(`^(1[89]|2[01])\d\d([-_.:T ]?\d?\d\d)+Z?$`)

// yearLast matches a date that begins with its day or its month. Its text does not say which.
var yearLast = lazy.Regexp(`^(\d\d?[-_. ]){1,2}(19|20)\d\d`)

// dateLayouts has the meaning of a date's digits, by their number.
var dateLayouts = map[int]string{
	6: "200601", 7: "2006002", 8: "20060102", 10: "2006010215", 12: "200601021504", 13: "2006002150405", 14: "20060102150405",
}

// dates returns the labels as dates in UTC, or nil unless all are dates.
func (a FileAxis) dates() *metadata.Coordinates {
	if a.Name != "t" || a.Labels == nil {
		return nil
	}
	dates := &metadata.Coordinates{Unit: "seconds since 1970-01-01"}
	for _, label := range a.Labels {
		digits := strings.Join(strings.FieldsFunc(label, func(r rune) bool { return r < '0' || r > '9' }), "")
		date, err := time.Parse(dateLayouts[len(digits)], digits)
		if zoned, zoneErr := time.Parse(time.RFC3339, label); zoneErr == nil {
			date = zoned
		} else if err != nil || !dateLabel().MatchString(label) {
			return nil
		}
		dates.Values = append(dates.Values, float64(date.Unix()))
	}
	return dates
}
