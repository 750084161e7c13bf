package polygons

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/plaintext"
	"halorun/internal/portable"
	"halorun/internal/table"
)

// The limits of a file.
const (
	mostFileBytes  = 8 << 30
	mostBytes      = 4 << 30 // of Set.Memory, and of the index of a Drawing
	mostProperties = 4096
	remedy         = "split the file, or simplify its polygons"
)

// Set has the features of a file.
type Set struct {
	CRS        string // "" if the file names none
	Properties *table.Properties
	Last       Plane // the highest z and t of any polygon
	Reshaped   bool  // Projected has added or removed corners
	Notices    notice.List

	features int
	polygons []polygon // in the order of the file
	points   []point   // in the order of the file
	bytes    int64     // of polygons and points

	measured, eachFeature, weighted bool // see ForMeasuring

	values []float64 // by feature; see Valued
	floats bool
}

// Plane is where QuPath has drawn a polygon, from 0.
type Plane struct{ Z, T uint32 }

// Point has x and y.
type Point = [2]float64

type polygon struct {
	rings [][]Point // none is empty
	label uint32
	plane Plane
}

// Memory returns about how many bytes the set takes with a Drawing.
func (s *Set) Memory() int64 { return 2*s.bytes + s.Properties.Memory() }

type parser struct {
	tokens
	*Set
	ring  []Point
	rings [][]Point
}

// Parse reads collections, features, geometries or arrays of them from a file of some size.
func Parse(from io.Reader, size int64) (*Set, error) {
	if size > mostFileBytes {
		return nil, fmt.Errorf("GeoJSON is limited to %d GiB; "+remedy, mostFileBytes>>30)
	}
	p := parser{Set: &Set{Properties: new(table.Properties)}}
	p.scanner = bufio.NewScanner(plaintext.NewReader(from))
	p.scanner.Buffer(make([]byte, min(size, 4<<20)), longestToken)
	p.scanner.Split(p.split)
	for p.err == nil && p.scanner.Scan() {
		p.token = p.scanner.Bytes()
		if p.token[0] == '[' {
			p.each("[]", p.feature)
		} else {
			p.feature()
		}
	}
	err := cmp.Or(p.scanner.Err(), p.err) // after an error of the scanner, the parser only sees a text that ends early
	if err == bufio.ErrTooLong {
		err = fmt.Errorf("invalid GeoJSON: a value has more than %d MiB", longestToken>>20)
	}
	if err != nil {
		return nil, fmt.Errorf("feature %d: %w", p.features+1, err)
	}
	return p.Set, nil
}

// members has what a feature states beside its geometry and its properties.
type members struct {
	idType      table.Type
	id, nucleus string
}

// feature reads a feature, a geometry that stands for one, or a collection of features.
func (p *parser) feature() {
	var own members
	if p.object(&own) != "FeatureCollection" && p.err == nil {
		if own.idType != "" && own.idType != table.Null {
			p.Properties.AddMember(table.ID, own.idType, own.id)
		}
		if strings.HasPrefix(own.nucleus, "{") {
			p.Properties.AddMember(table.Nucleus, table.Text, own.nucleus)
		}
		p.features++
		p.Properties.EndRow()
	}
	p.grow(0)
}

// object reads any object of GeoJSON, whose members may have any order, and returns its type.
func (p *parser) object(own *members) (kind string) {
	first, firstPoint, levels := len(p.polygons), len(p.points), 0
	var plane *Plane
	var positions []Point // unless they are those of polygons
	p.members(func(name string) {
		switch name {
		case "type":
			kind = p.text()
		case "features":
			if p.features == 0 { // a collection's own properties are no columns
				p.Properties = new(table.Properties)
			}
			kind = "FeatureCollection"
			p.each("[]", p.feature)
		case "geometry":
			p.object(new(members))
		case "geometries":
			p.each("[]", func() { p.object(new(members)) })
		case "coordinates":
			levels = p.coordinates()
			positions = slices.Concat(p.ring, slices.Concat(p.rings...))
			p.ring, p.rings = p.ring[:0], nil
		case table.ID:
			own.idType, own.id = p.cell()
		case table.Nucleus:
			own.nucleus = p.value()
		case "plane":
			p.expect(json.Unmarshal([]byte(p.value()), &plane) == nil, "a plane with z and t from 0")
		case "crs":
			p.crs()
		case "properties":
			if kind != "FeatureCollection" && p.token[0] == '{' {
				p.members(p.property)
				break
			}
			fallthrough
		default:
			p.skip()
		}
	})
	switch kind {
	case "Polygon", "MultiPolygon":
		p.expect(levels == 0 || levels >= 3, "the rings of a polygon")
	case "Point", "MultiPoint":
		p.polygons = p.polygons[:first]
		for _, at := range positions {
			p.points = append(p.points, point{at: at, label: uint32(p.features + 1)})
			p.grow(80)
		}
	case "LineString", "MultiLineString":
		p.polygons = p.polygons[:first]
	case "", "Feature", "FeatureCollection", "GeometryCollection":
	default:
		p.fail("invalid GeoJSON: unknown type %.40q; convert the file with ogr2ogr", kind)
	}
	for i := first; plane != nil && i < len(p.polygons); i++ {
		p.polygons[i].plane, p.Last = *plane, Plane{max(p.Last.Z, plane.Z), max(p.Last.T, plane.T)}
	}
	for i := firstPoint; plane != nil && i < len(p.points); i++ {
		p.points[i].plane = *plane
	}
	return kind
}

// coordinates reads nested arrays, and returns how many lie around each number, or 0 if there is none.
func (p *parser) coordinates() (levels int) {
	var at [4]float64 // the height and the measure are not used
	n := 0
	p.each("[]", func() {
		inner := 0
		if p.token[0] != '[' {
			v, err := number(p.token)
			p.expect(n == 2 || n == 3 || n < 2 && err == nil && portable.IsFinite(v), "a position of 2 to 4 numbers")
			at[n%len(at)] = v
			n++
		} else if inner = p.coordinates(); inner == 0 {
			return
		}
		p.expect(levels == 0 || levels == inner+1, "coordinates of one depth")
		levels = inner + 1
	})
	switch levels {
	case 1:
		p.expect(n > 1, "x and y")
		p.ring = append(p.ring, Point(at[:]))
		p.grow(16)
	case 2:
		p.rings, p.ring = append(p.rings, slices.Clone(p.ring)), p.ring[:0]
		p.grow(80)
	case 3:
		p.polygons, p.rings = append(p.polygons, polygon{rings: p.rings, label: uint32(p.features + 1)}), nil
	}
	return levels
}

func (p *parser) grow(bytes int64) {
	p.bytes += bytes
	if p.Memory() > mostBytes {
		p.fail("the features take more than %d GiB of memory; "+remedy, mostBytes>>30)
	}
}

// crs reads the member of GeoJSON of 2008.
func (p *parser) crs() {
	var member struct {
		Properties struct {
			Name string
			Code json.Number
		}
	}
	text := p.value()
	if json.Unmarshal([]byte(text), &member.Properties.Name) != nil {
		_ = json.Unmarshal([]byte(text), &member) // it then has no name
	}
	switch name := cmp.Or(member.Properties.Name, "EPSG:"+string(member.Properties.Code)); {
	case text == "null":
	case name == "EPSG:":
		p.fail("the member crs names no CRS; give it a name such as EPSG:32633")
	case p.CRS != "" && p.CRS != name:
		p.fail("the features have different CRSs; make a file for each")
	default:
		p.CRS = name
	}
}

// cell reads a value for a table. Objects and arrays become their JSON.
func (p *parser) cell() (kind table.Type, text string) {
	kind = table.Text
	switch first := p.token[0]; {
	case first == '"':
		text = p.text()
	case p.isNull():
		kind = table.Null
	case first == 't' || first == 'f':
		kind, text = table.Bool, p.value()
	case first == '{' || first == '[':
		text = p.value()
	default:
		text = strings.ToLower(p.value())
		if strings.ContainsAny(text, ".e") {
			kind = table.Float64
		} else if _, err := strconv.ParseInt(text, 10, 64); err == nil { // a longer one keeps its digits as text
			kind = table.Int64
		}
	}
	return kind, text
}

// property reads the value of a property.
func (p *parser) property(name string) {
	kind, text := p.cell()
	p.Properties.Add(name, kind, text)
	if name == "classification" { // of QuPath, whose derived classes have several names
		var class struct {
			Name  string
			Names []string
		}
		if json.Unmarshal([]byte(text), &class) == nil {
			p.Properties.Add(name+"_name", table.Text, cmp.Or(class.Name, strings.Join(class.Names, ": ")))
		}
	}
	if len(p.Properties.Columns()) > mostProperties {
		p.fail("the features have more than %d different properties; remove some", mostProperties)
	}
}
