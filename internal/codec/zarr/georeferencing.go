package zarr

import (
	"cmp"
	"errors"
	"fmt"
	"html"
	"io"
	"io/fs"
	"math"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata"
	"halorun/internal/notice"
)

// tagsKey is the attribute of an OME-Zarr that has the tags of GeoTIFF. Those hold more than the conventions of GDAL and
// xarray, which the levels follow.
const tagsKey = "geotiff_tags"

// sidecar is the file in which GDAL 3.8 and later keep the CRS of an array with several bands.
const sidecar = "pam.aux.xml"

// conventionReader fills an Image from the attributes of an array and of its sibling arrays,
// following the conventions of GDAL, xarray and CF. Attributes that it cannot use become notices in
// Image.ignored.
type conventionReader struct {
	*Image
	array *node
	open  Opener
	names []axisName       // nil unless each axis has one
	nodes map[string]*node // by folder, so that no file is requested twice
	// storeErr is an error of the store, which fails the reading. Other errors become notices. This
	// one may occur on one host only, and all hosts must find the same metadata.
	storeErr error
}

func (m *Image) newConventionReader(n *node, open Opener) *conventionReader {
	c := &conventionReader{Image: m, array: n, open: open, nodes: map[string]*node{}}
	if names := n.axisNames(); len(names) == len(n.Shape) {
		c.names = names
	}
	return c
}

// gridMapping returns the name of the variable with the CRS, or "".
func (n *node) gridMapping() string {
	var name, others string
	n.Attributes.get("grid_mapping", &name)
	n.Attributes.get("coordinates", &others)
	if name == "" && slices.Contains(strings.Fields(others), "spatial_ref") { // xarray drops grid_mapping in computations
		return "spatial_ref"
	}
	name, _, _ = strings.Cut(name, ":") // CF's long form goes on with the names of coordinates
	return strings.TrimSpace(name)
}

// siblingPath returns the path of a name in the group of an array, or "" if the name would lead elsewhere.
func (n *node) siblingPath(name string) string {
	if !plainPath(name) || len(name) > 255 || strings.ContainsAny(name, "/\\:\x00") {
		return ""
	}
	return path.Join(n.folder, "..", name)
}

// References is what may describe an image, apart from the metadata and chunks within its Zarr.
type References struct {
	Folders, Files []string // they need not exist. Those of an array begin with "../".
	Groups         []string // the files of the groups above, which change with their other arrays
	OME            bool     // a folder named LabelsFolder has other images
}

// References reads only the metadata of the root.
func (s Store) References() (r References, err error) {
	n := new(node)
	if readJSON(s.Root, &n.Attributes) != nil { // reading reports it
		return r, nil
	}
	if n.Attributes["shape"] == nil {
		n.Attributes = n.Attributes.innerOrSelf("attributes")
		if kind, _ := n.parts(); kind != "" || n.isImage() {
			return References{OME: true}, nil
		}
		return References{Files: []string{sidecar}, Groups: groupsAbove}, nil
	}
	if n, err = openRoot(s.Root, s.Open); isStoreError(err) {
		return r, err
	} else if err != nil {
		return r, nil
	}
	r.Groups = groupsAbove
	names, axes := append(n.timeNames(), n.gridMapping()), n.axisNames()
	for _, a := range axes[:min(len(axes), maxDimensions)] {
		if a.mayHaveCoordinates() {
			names = append(names, a.Name)
		}
	}
	for _, name := range names {
		if folder := n.siblingPath(name); folder != "" {
			r.Folders = append(r.Folders, folder+"/")
		}
	}
	if n.isGeoZarr() && !n.hasCRS() {
		r.Files = append(r.Files, n.siblingPath("zarr.json"))
	}
	if n.Format == 2 && n.hasXarrayDimensions() {
		r.Files = append(r.Files, n.siblingPath(".zattrs"))
	}
	if n.mayHaveSidecar() {
		r.Files = append(r.Files, n.siblingPath(sidecar))
	}
	return r, nil
}

func (n *node) hasXarrayDimensions() bool { return n.Attributes["_ARRAY_DIMENSIONS"] != nil }

func (n *node) mayHaveSidecar() bool { return slices.Contains(n.axisNames(), axisName{Name: "Band"}) }

// isStoreError reports whether an error comes from the store, not from the content, and so may be
// temporary. A denied permission does not count: some servers answer that way for missing files.
func isStoreError(err error) bool {
	return errors.As(err, new(readError)) && !errors.Is(err, fs.ErrPermission)
}

// checkOrRecord reports whether err is nil. It keeps an error of the store in c.storeErr, and turns any other
// error into a notice that begins with lost.
func (c *conventionReader) checkOrRecord(lost string, err error) bool {
	if isStoreError(err) {
		c.storeErr = cmp.Or(c.storeErr, err)
	} else if err != nil {
		c.ignored.AddDropped("%s: %v", lost, err)
	}
	return err == nil
}

// variable returns another array of the group, or nil.
func (c *conventionReader) variable(name string) (*node, error) {
	folder := c.array.siblingPath(name)
	if folder == "" {
		return nil, nil
	}
	if n, ok := c.nodes[folder]; ok {
		return n, nil
	}
	n, err := c.open.node(folder, c.array.Format, true)
	if n == nil && errors.Is(err, fs.ErrPermission) || n != nil && !n.isArray() {
		n, err = nil, nil
	}
	if err == nil {
		c.nodes[folder] = n
	} else if isStoreError(err) {
		c.storeErr = err
	}
	return n, err
}

// readGeo returns the array's georeferencing, and the names, units and scales of its bands.
func (c *conventionReader) readGeo() (g metadata.GDAL) {
	var mapping object
	if name := c.array.gridMapping(); name != "" {
		n, err := c.variable(name)
		if n != nil {
			mapping = n.Attributes
		} else {
			c.checkOrRecord("CRS dropped", cmp.Or(err, fmt.Errorf("the variable %.40q, which grid_mapping names, is missing", name)))
		}
	} else if own := c.array.Attributes; own["grid_mapping"] != nil && !own.get("grid_mapping", new(string)) {
		c.ignored.Addf("the attribute grid_mapping was ignored: it is not the name of a variable")
	}
	g.SRS = c.crs(mapping)
	g.Transform = c.transform(mapping, g.SRS)
	g.Bands = c.readBands(c.array)
	var point string
	if c.array.Attributes.get("AREA_OR_POINT", &point) && g.Transform != nil {
		g.Items = [][2]string{{"AREA_OR_POINT", point}}
	}
	if g.SRS == "" && g.Transform != nil && c.inDegrees() {
		g.Items = append(g.Items, [2]string{metadata.UnitsItem, metadata.InDegrees})
		c.addCorrection("degrees without a CRS")
	}
	return g
}

// crsKeys are the attributes in which an array or a group may have its CRS.
var crsKeys = []string{"_CRS", "crs_wkt", "proj:wkt2", "proj:code", "proj:epsg", "proj:projjson", "crs"}

func (o object) hasAny(keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return o.get(key, new(any)) })
}

// projJSON is what Halorun reads of a CRS in PROJ's JSON.
type projJSON struct {
	ID struct {
		Authority string
		Code      any
	}
	Components []projJSON // the horizontal and the vertical CRS
}

// crs returns WKT, or "". The first CRS that has an EPSG code counts.
func (c *conventionReader) crs(mapping object) (wkt string) {
	var gdal object
	var projjson projJSON
	own := c.array.Attributes
	own.get("_CRS", &gdal)
	if !gdal.get("projjson", &projjson) && own.get("proj:projjson", &projjson) {
		c.addCorrection(geoZarrCorrection)
	}
	texts := slices.Concat(gdal.texts("wkt", "url"), mapping.texts("crs_wkt", "spatial_ref", "epsg_code"),
		own.texts(crsKeys...))
	if id := projjson.ID; id.Code != nil {
		texts = append(texts, fmt.Sprint(id.Authority, ":", id.Code))
	} else if parts := projjson.Components; len(parts) == 2 && parts[0].ID.Authority == parts[1].ID.Authority {
		texts = append(texts, fmt.Sprint(parts[0].ID.Authority, ":", parts[0].ID.Code, "+", parts[1].ID.Code))
		c.addCorrection("compound CRS in PROJJSON")
	}
	if texts == nil && c.array.mayHaveSidecar() {
		texts = c.sidecarCRS()
	}
	var code uint16
	for _, text := range texts {
		if strings.Trim(text, "0123456789") == "" {
			text = "EPSG:" + text
		}
		switch other, otherCode := metadata.CRSAsWKT(text); {
		case code == 0 && (wkt == "" || otherCode != 0):
			wkt, code = other, otherCode
		case otherCode != 0 && otherCode != code:
			c.ignored.Addf("the Zarr names two CRSs; EPSG:%d was taken, not EPSG:%d", code, otherCode)
			return wkt
		}
	}
	if wkt == "" && (texts != nil || own.hasAny(crsKeys...) || mapping["grid_mapping_name"] != nil) {
		c.ignored.Add(notice.Dropped.Of("CRS dropped: the Zarr has it neither as WKT nor as an EPSG code").
			Advise("rioxarray's write_crs adds that"))
	}
	return wkt
}

// texts returns the values that are texts or numbers.
func (o object) texts(keys ...string) (all []string) {
	for _, key := range keys {
		var text string
		if o.get(key, new(float64)) {
			all = append(all, string(o[key]))
		} else if o.get(key, &text) && text != "" {
			all = append(all, text)
		}
	}
	return all
}

var sidecarSRS = lazy.Regexp(`<SRS\b[^>]*>([^<]+)<`)

func (c *conventionReader) sidecarCRS() []string {
	const most = 1 << 20
	f, err := c.open.file(c.array.siblingPath(sidecar))
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) || !c.checkOrRecord("CRS dropped", inFile(sidecar, err)) {
		return nil
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, most))
	if found := sidecarSRS().FindSubmatch(text); c.checkOrRecord("CRS dropped", inFile(sidecar, err)) && found != nil {
		return []string{html.UnescapeString(string(found[1]))}
	}
	return nil
}

// statedTransform returns the geotransform of an attribute, or nil.
func (c *conventionReader) statedTransform(mapping object) []float64 {
	for _, o := range []object{c.array.Attributes, mapping} {
		var t []float64
		var text string
		switch {
		case o.get("GeoTransform", &text):
			for _, word := range strings.Fields(strings.ReplaceAll(text, ",", " ")) {
				v, err := strconv.ParseFloat(word, 64)
				if err != nil {
					v = math.NaN()
				}
				t = append(t, v)
			}
		case o["GeoTransform"] != nil:
			o.get("GeoTransform", &t)
		case (o.get("spatial:transform", &t) || o.get("proj:transform", &t)) && len(t) >= 6:
			t = c.fromAffine(t)
		default:
			continue
		}
		if isTransform(t) {
			return t
		}
		c.ignored.Addf("the attribute GeoTransform or spatial:transform was ignored: it is not a geotransform of this array")
	}
	return nil
}

func isTransform(t []float64) bool {
	return len(t) == 6 && !slices.ContainsFunc(t, func(v float64) bool { return v-v != 0 }) && float64(t[1]*t[5]) != float64(t[2]*t[4])
}

// coordinatesAlong returns the coordinates of the columns or rows, or nil. ok is false if they exist but cannot be used.
func (c *conventionReader) coordinatesAlong(axis int, opposite role) (found *coordinates, ok bool) {
	if c.names == nil {
		return nil, true
	}
	name := c.names[axis]
	if role := name.role(); role != otherRole && role < rowRole || role == opposite { // option axes has renamed it
		return nil, true
	}
	n, err := c.variable(name.Name)
	if n != nil && c.repeatsTransform(n) {
		return nil, true
	}
	if n != nil && (slices.Equal(n.Shape, c.array.Shape[axis:axis+1]) || !c.isOMELevel()) { // OME-Zarr 0.5 has them only for level 0
		found, err = n.coordinates(c.open, c.array.Shape[axis])
	}
	return found, c.checkOrRecord(fmt.Sprintf("georeferencing dropped: the coordinates %.40q cannot be used", name.Name), err)
}

// transform returns the geotransform, or nil. Coordinates take precedence over an attribute, which
// xarray does not update when it selects pixels.
func (c *conventionReader) transform(mapping object, crs string) []float64 {
	stated, hasCRS := c.statedTransform(mapping), crs != ""
	if stated != nil && (stated[2] != 0 || stated[4] != 0) { // coordinates cannot express rotation or shear
		return stated
	}
	var x *coordinates
	y, ok := c.coordinatesAlong(c.y, columnRole)
	if ok && (y != nil || stated != nil) {
		x, ok = c.coordinatesAlong(c.x, rowRole)
	}
	if !ok {
		return nil
	}
	if !hasCRS && x != nil && y != nil && (x.countPixels() && y.countPixels() || c.takeAsPixelSize(x, y)) {
		return nil
	}
	t := make([]float64, 6)
	copy(t, stated)
	for i, along := range []*coordinates{x, y} {
		if along != nil {
			c.convertToCRSUnit(along, crs)
		}
		switch edge, step := &t[3*i], &t[1+4*i]; {
		case along == nil, stated != nil && along.fits(*edge, *step):
		case along.count > 1:
			*edge, *step = along.grid()
		default:
			*edge = along.first - *step/2
		}
	}
	switch {
	case !isTransform(t) && (hasCRS || x != nil && y != nil):
		c.Notices.Addf("the Zarr has no geotransform: that takes at least two coordinates along both x and y, or the attribute GeoTransform")
		return nil
	case !isTransform(t):
		return nil
	case stated != nil && !slices.Equal(t, stated):
		c.ignored.Addf("the attribute GeoTransform was ignored: it contradicts the coordinates, as it does after xarray has selected pixels")
	}
	return t
}

// takeAsPixelSize uses coordinates whose unit is too small for a map as OME-Zarr's scale and translation.
func (c *conventionReader) takeAsPixelSize(x, y *coordinates) bool {
	unit := unitSymbol(x.unit)
	if !slices.Contains([]string{"pm", "Å", "nm", "µm", "mm"}, unit) || unit != unitSymbol(y.unit) || x.step() <= 0 || y.step() <= 0 {
		return false
	}
	t := transformations{}.of(len(c.units))
	for axis, along := range map[int]*coordinates{c.x: x, c.y: y} {
		_, t.steps[axis] = along.grid()
		t.origin[axis], c.units[axis] = along.first, unit
	}
	c.Levels[0].transform = t
	return true
}

// readPlain reads the georeferencing and the nodata value of a plain array, and the names, units and scales
// of its bands. bands is nil unless each band is an array of its own.
func (c *conventionReader) readPlain(bands []*node) error {
	m, n := c.Image, c.array
	if bands != nil {
		c.Image = &Image{Element: m.Element, Levels: []Level{{}}, Bands: 1, x: m.x - 1, y: m.y - 1, band: -1, units: m.units[1:]}
		c.Corrections = m.Corrections
	}
	g := c.readGeo()
	c.readTimes(n.timeNames())
	c.noteIgnoredAttributes(g)
	m.listRest(n.Attributes, arrayKeys)
	m.listCoordinates(n)
	if group := c.nodes[path.Join(n.folder, "..")]; group != nil { // it is not worth a request
		m.listRest(group.Attributes, groupKeys)
	}
	c.Nodata = c.chooseNodata(n, g.SRS != "")
	for _, other := range bands[min(1, len(bands)):] {
		g.Bands = append(g.Bands, c.readBands(other)...)
		if c.Nodata != "" && c.chooseNodata(other, g.SRS != "") != c.Nodata {
			c.Nodata = ""
			c.Notices.Add(notice.Dropped.Of("the values for missing samples were dropped: they differ between the bands").
				Use("nodata", "choose one with {}"))
		}
	}
	if bands != nil {
		m.Nodata, m.Notices = c.Nodata, append(m.Notices, c.Notices...)
		m.Corrections, m.ignored = c.Corrections, c.ignored
	}
	g.Channels = true
	m.setGeo(g)
	if m.geo != nil || m.Nodata != n.nodata() || m.Levels[0].steps != nil {
		m.addCorrection("place, nodata and scale of Zarr")
	}
	return c.storeErr
}

func (m *Image) setGeo(g metadata.GDAL) {
	var lost notice.List
	m.geo, lost = g.Tags()
	m.Notices.Add(lost...)
}

// readTags reads the georeferencing, units and scales of an OME-Zarr that Halorun has written. They are
// stored twice: as tags of GeoTIFF in the group, and as attributes of the levels. Other programs
// change only level 0, so the tags are used only if they agree with its attributes.
func (m *Image) readTags(group *node, first string, open Opener) error {
	level, err := group.arrayAt(first, open, true)
	if err != nil {
		return err
	}
	c := m.newConventionReader(level, open)
	c.nodes[path.Join(level.folder, "..")] = group
	g := c.readGeo()
	m.setGeo(g)
	var tags []metadata.Tag
	facts := func(tags []metadata.Tag) metadata.GDAL {
		g := metadata.Metadata{Geo: tags}.GDAL(m.Bands)
		for i := range g.Bands {
			g.Bands[i].Description, g.Bands[i].Unit = "", printable(g.Bands[i].Unit)
		}
		return g
	}
	if group.Attributes.get(tagsKey, &tags) && metadata.AreGeo(tags) && reflect.DeepEqual(facts(tags), facts(m.geo)) {
		m.geo = tags
	} else {
		c.ignored.Addf("the attribute %s was ignored: it is damaged, or contradicts the attributes of level 0", tagsKey)
	}
	m.withoutRepeatedNames(g.Bands)
	return c.storeErr
}

// withoutRepeatedNames keeps the name of each channel in one place, as in a GeoTIFF. OME's name takes precedence.
func (m *Image) withoutRepeatedNames(bands []metadata.GDALBand) {
	renamed := false
	for i := range m.channels {
		c, b := &m.channels[i], &bands[i]
		switch {
		case c.Name == defaultChannelName(i), m.Alpha && i == m.Bands-1:
		case b.Description == "" || c.Name == "":
			continue
		case printable(c.Name) != b.Description:
			b.Description, renamed = printable(c.Name), true
		}
		c.Name = ""
		if c.Colour == white || c.Colour == defaultColour(i) {
			c.Colour = ""
		}
	}
	if renamed {
		m.geo = metadata.WithGDALBands(m.geo, bands)
	}
}
