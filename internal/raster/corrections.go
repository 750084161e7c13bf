package raster

import "slices"

// ofFirstFileOnly lists the corrections that release 384d039 applies to all files of a job, but records only for the
// first one. Naming them for the others would discard finished work that is right.
var ofFirstFileOnly = []string{
	"alpha of animated AVIF", "channels as bands", "depth of labels", "nested chunks of Zarr", "nodata of calc and scale",
	"nodata of copies", "nodata of each band", "place, nodata and scale of Zarr", "planes of volumes",
	"positions of objects in levels", "premultiplied AVIF", "profile of BMP", "profile of CMYK", "second band of LERC",
	"white of faxes",
}

// withCorrections returns the corrections of a job together with those of one of its further files.
func withCorrections(all, further []string) []string {
	for _, name := range further {
		if !slices.Contains(all, name) && !slices.Contains(ofFirstFileOnly, name) {
			all = append(slices.Clip(all), name)
		}
	}
	return all
}
