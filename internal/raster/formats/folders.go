package formats

import "halorun/internal/lazy"

// The names in an OME-Zarr. Words in lower case, such as labels, are not taken for the rows of a plate.
const (
	zarrGroupNames = `(zarr\.json|\.zattrs|\.zgroup)`
	zarrImageNames = `(` + zarrGroupNames + `|\d+/(zarr\.json|\.zattrs|\.zarray|(c/)?(\d+/)*\d*)|[xyt]\d*/(zarr\.json|\.zattrs|\.zarray|0)?)`
	zarrPlateNames = `([A-Z\d]\w*|[a-z]{1,2}|[a-z]+\d+)/(` + zarrGroupNames + `|\w+/(` + zarrGroupNames + `|[\w.-]+/` + zarrImageNames + `?)?)?`
)

// Halorun writes these names with some settings. Either version of Zarr may replace the other.
var (
	ownsInZarr     = matcher(`^(` + zarrImageNames + `|\d+/` + zarrImageNames + `|OME/METADATA\.ome\.xml|` + zarrPlateNames + `)$`)
	ownsInXYZ      = matcher(`^(tiles\.json|\d+/(\d+/(\d+\.(jpg|png))?)?)$`)
	ownsInIIIF     = matcher(`^(info\.json|(full|[\d,]+)/((max|\d+,\d+)/(0/(default\.(jpg|png))?)?)?)$`)
	ownsInDeepZoom = matcher(`^\d+/(\d+_\d+\.(jpeg|jpg|png))?$`)
)

// matcher compiles late, so that programs start quickly.
func matcher(pattern string) func(string) bool {
	compiled := lazy.Regexp(pattern)
	return func(name string) bool { return compiled().MatchString(name) }
}
