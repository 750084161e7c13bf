package metadata

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"halorun/internal/lazy"
)

// Names of properties in descriptions without a known schema, by what they depend on.
var (
	geometryProperty = lazy.Regexp(`(?i)^(image|img)?_?(width|height|size|shape|dimensions?)$|^(scale|origin|rows|cols|columns|[xy]res|naxis\d)$|` +
		`(pi|vo)xel.?(size|width|height)|per.?(pixel|px)|pixels.?per|spacing|resolution|\bmpp|size.?[xy]|spatial.?calibration`)
	bandProperty  = lazy.Regexp(`(?i)^(n|num)?_?(channel|band)s?_?(names?)?$|^sizec$`)
	valueProperty = lazy.Regexp(`(?i)^(min|max|mean|range|dtype|bitpix|bscale|bzero|scale_factor|add_offset)$|bits.?per|bit.?depth`)

	// propertyNames matches names in JSON, XML and lines NAME=VALUE.
	propertyNames = lazy.Regexp(`(?:\b(?:id|name)="|<name>|<)([\w.-]+)|([\w.-]+)(?:"\s*:|\s*=)`)
	// machineReadable matches XML, INI, and the descriptions of Aperio, FITS and ScanImage.
	machineReadable = lazy.Regexp(`^\s*(<\?xml|<\w+[\s>]|\[[\w ]+\]\r?\n|Aperio |SIMPLE +=|state\.|frameNumbers =)`)
)

// outdates reports whether a text has a property that may not hold for k.
func (k Derivation) outdates(text []byte) bool {
	return slices.ContainsFunc(propertyNames().FindAllSubmatch(text, -1), func(match [][]byte) bool {
		name := slices.Concat(match[1], match[2])
		return k.Moved && geometryProperty().Match(name) || !k.sameBands() && bandProperty().Match(name) || !k.sameUnits() && valueProperty().Match(name)
	})
}

// describeOther returns a description for k that is neither OME's nor ImageJ's, or nil.
func (k Derivation) describeOther(text []byte, losses *lossReport) []byte {
	var object map[string]json.RawMessage
	switch shape, old := bytes.CutPrefix(text, []byte("shape=(")); {
	case old: // by tifffile
		if !k.hasShape(shape) {
			return []byte("shape=(" + strings.Join(k.shape(), ", ") + ")")
		}
	case json.Unmarshal(text, &object) == nil:
		return k.describeJSON(text, object, losses)
	case bytes.HasPrefix(text, []byte("{")) && bytes.Contains(text, []byte(`"shape":`)): // Python writes NaN, which is not JSON
		if _, shape, _ = bytes.Cut(text, []byte(`"shape":`)); k.hasShape(shape) && !k.outdates(text) {
			break
		}
		fallthrough
	case bytes.HasSuffix(bytes.TrimSpace(text), []byte("</scn>")), // Leica lists the directories of the file
		machineReadable().Match(text) && k.outdates(text):
		losses.lose("description")
		return nil
	}
	return text
}

// describeJSON returns a JSON object for k, or nil. text has it as it is stored.
func (k Derivation) describeJSON(text []byte, object map[string]json.RawMessage, losses *lossReport) []byte {
	shaped := bytes.HasPrefix(object["shape"], []byte("[")) // by tifffile
	changed := shaped && !k.hasShape(object["shape"])
	if changed {
		var axes string
		if json.Unmarshal(object["axes"], &axes) == nil {
			object["axes"] = []byte(strconv.Quote("YXS"[:len(k.shape())]))
		}
		if strings.Contains(strings.TrimSuffix(axes, "C"), "C") && k.StoredBands == 1 {
			k.StoredBands++ // other pages have more
		}
		object["shape"] = []byte("[" + strings.Join(k.shape(), ", ") + "]")
		delete(object, "truncated")
	}
	var members []string
	for _, name := range slices.Sorted(maps.Keys(object)) {
		quoted, _ := json.Marshal(name) // strings cannot fail
		switch member := string(quoted) + ": " + string(object[name]); {
		case name == "shape":
			members = slices.Insert(members, 0, member)
		case k.outdates([]byte(member)):
			losses.lose("the description's " + string(quoted))
			changed = true
		default:
			members = append(members, member)
		}
	}
	switch {
	case !changed:
		return text
	case len(members) == 0:
		return nil
	}
	return []byte("{" + strings.Join(members, ", ") + "}")
}

// shape returns the sizes of k as an array of NumPy.
func (k Derivation) shape() []string {
	shape := []string{strconv.Itoa(k.Height), strconv.Itoa(k.Width)}
	if len(k.Bands) > 1 {
		shape = append(shape, strconv.Itoa(len(k.Bands)))
	}
	return shape
}

// hasShape reports whether a text begins with the list of k's sizes. More sizes of 1 may be around them.
func (k Derivation) hasShape(text []byte) bool {
	list := string(text[:max(0, bytes.IndexAny(text, ")]"))])
	sizes := strings.FieldsFunc(list, func(r rune) bool { return r < '0' || r > '9' })
	before, after, ok := strings.Cut(" "+strings.Join(sizes, " ")+" ", " "+strings.Join(k.shape(), " ")+" ")
	return ok && !slices.ContainsFunc(strings.Fields(before+" "+after), func(size string) bool { return size != "1" })
}
