// Package gml reads the place of an image from the XML of GMLJP2, versions 1 and 2, as GDAL does.
package gml

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"io"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/metadata"
)

// grid is a RectifiedGrid. Its origin is the centre of the first pixel.
type grid struct {
	CRS    string   `xml:"srsName,attr"`
	Axes   []string `xml:"axisName"`
	Origin struct {
		CRS         string `xml:"srsName,attr"`
		Position    string `xml:"pos"`
		Coordinates string `xml:"coordinates"`
	} `xml:"origin>Point"`
	Steps []string `xml:"offsetVector"`
}

// exchangedSteps is GDAL's comment in files that give the step between rows first.
const exchangedSteps = "GDAL_JP2K_ALT_OFFSETVECTOR_ORDER=TRUE"

// Place returns the geotransform, with east or longitude first, and the name of the CRS. The transform is nil if the
// XML has no valid grid.
func Place(text []byte) (transform []float64, crs string) {
	g := firstGrid(text)
	if len(g.Steps) < 2 {
		return nil, ""
	}
	origin, across, down := pair(cmp.Or(g.Origin.Position, g.Origin.Coordinates)), pair(g.Steps[0]), pair(g.Steps[1])
	if origin == nil || across == nil || down == nil {
		return nil, ""
	}
	for i := range origin {
		origin[i] = origin[i] - float64(across[i]/2) - float64(down[i]/2)
	}
	x, y := 0, 1
	if g.northFirst() {
		x, y = y, x
		if bytes.Contains(text, []byte(exchangedSteps)) {
			across, down = down, across
		}
	}
	return []float64{origin[x], across[x], down[x], origin[y], across[y], down[y]}, g.CRS
}

// firstGrid returns the zero grid if there is none. Its CRS may be that of its origin, or of an envelope before it.
func firstGrid(text []byte) (g grid) {
	d := xml.NewDecoder(bytes.NewReader(text))
	d.Strict, d.CharsetReader = false, func(_ string, r io.Reader) (io.Reader, error) { return r, nil }
	var envelope struct {
		CRS string `xml:"srsName,attr"`
	}
	for {
		token, err := d.Token()
		start, _ := token.(xml.StartElement)
		switch {
		case err != nil:
			return grid{}
		case start.Name.Local == "Envelope" && envelope.CRS == "":
			_ = d.DecodeElement(&envelope, &start) // the next token has the same error
		case start.Name.Local == "RectifiedGrid" && d.DecodeElement(&g, &start) == nil:
			g.CRS = strings.TrimSpace(cmp.Or(g.Origin.CRS, g.CRS, envelope.CRS))
			return g
		}
	}
}

// pair returns the first two numbers of a text, or nil.
func pair(text string) (numbers []float64) {
	for word := range strings.FieldsSeq(strings.ReplaceAll(text, ",", " ")) {
		v, err := strconv.ParseFloat(word, 64)
		if err != nil {
			return nil
		}
		numbers = append(numbers, v)
		if len(numbers) == 2 {
			return numbers
		}
	}
	return nil
}

// northFirst reports whether positions begin with latitude or northing. Only URNs and URLs have EPSG's order of
// axes, and Pleiades overrides it by the names of the axes.
func (g grid) northFirst() bool {
	name, axes := strings.ToLower(g.CRS), strings.ToLower(strings.TrimSpace(strings.Join(g.Axes, " ")))
	if strings.HasPrefix(name, "epsg:") || strings.HasSuffix(name, "crs84") || strings.HasPrefix(axes, "east") || strings.HasPrefix(axes, "lon") {
		return false
	}
	_, code := metadata.CRSAsWKT(g.CRS)
	return slices.ContainsFunc(northFirstCodes, func(r [2]uint16) bool { return code >= r[0] && code <= r[1] })
}
