package zarr

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"
)

// GeoZarr consists of the conventions proj, spatial and multiscales at github.com/zarr-conventions.

const geoZarrCorrection = "place of GeoZarr"

// groupsAbove are the files outside of a Zarr's folder that inherit may read.
var groupsAbove = []string{"../zarr.json", "../.zattrs"}

func (n *node) isGeoZarr() bool {
	return n.Attributes.hasAny("zarr_conventions", "spatial:dimensions", "spatial:transform", "proj:code", "proj:wkt2")
}

func (n *node) hasCRS() bool { return n.gridMapping() != "" || n.Attributes.hasAny(crsKeys...) }

// groupAt returns a group around the array. One that is missing or damaged has no attributes.
func (c *conventions) groupAt(folder string) *node {
	if c.known[folder] == nil {
		n, err := c.open.optionalGroup(folder, c.array.Format)
		if isOfStore(err) {
			c.failed = err
		}
		c.known[folder] = cmp.Or(n, new(node))
	}
	return c.known[folder]
}

// inherit gives the array what its group states about the place. Only an array without a CRS, or one of GeoZarr, asks for it.
func (c *conventions) inherit() {
	if !c.array.isGeoZarr() && (c.array.hasCRS() || c.names == nil) {
		return
	}
	from := maps.Clone(c.groupAt(path.Join(c.array.folder, "..")).Attributes)
	if from["multiscales"] != nil { // it need not be for this level
		delete(from, "spatial:transform")
	}
	own, hasCRS := object{}, c.array.hasCRS()
	maps.Copy(own, c.array.Attributes)
	for key, value := range from {
		if own[key] == nil && (strings.HasPrefix(key, "spatial:") || !hasCRS && slices.Contains(crsKeys, key)) {
			own[key] = value
			c.correct(geoZarrCorrection)
		}
	}
	c.array.Attributes = own
	if c.array.isGeoZarr() && !c.array.hasCRS() {
		c.Notices.Addf("neither the array nor its group has a CRS; that of a pyramid above them is not read")
	}
}

// fromAffine returns the geotransform for the numbers of spatial:transform. It is nil unless they are for this array.
func (c *conventions) fromAffine(t []float64) []float64 {
	o, shape := c.array.Attributes, [2]int{c.array.Shape[c.y], c.array.Shape[c.x]}
	stated := shape
	if o.get("spatial:shape", &stated); stated != shape || cmp.Or(o.word("spatial:transform_type"), "affine") != "affine" {
		c.correct(geoZarrCorrection)
		return nil
	}
	if o.word("spatial:registration") == "node" { // it gives the centres of pixels
		t[2], t[5] = t[2]-(t[0]+t[1])/2, t[5]-(t[3]+t[4])/2
		o["AREA_OR_POINT"] = []byte(`"Point"`)
		c.correct(geoZarrCorrection)
	}
	return []float64{t[2], t[0], t[1], t[5], t[3], t[4]}
}
