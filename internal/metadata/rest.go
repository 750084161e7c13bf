package metadata

import (
	"fmt"
	"slices"
	"strings"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmp"
)

// Losses are found by subtraction. A reader lists in Metadata.Rest all that it meets and no other field holds, also what it
// does not know. Capacity.Carried takes what the writer can hold, and names the others.

// Part is a tag, a chunk, a segment or the like.
type Part struct {
	Name string // for the user
	// Tag is nil unless the part is a tag of plain values that is still true, which a TIFF can hold.
	Tag *Tag `json:",omitempty"`
	// Private marks data that only the camera or the program that wrote them can use. Only verbose logs name them.
	Private bool `json:",omitempty"`
}

// Rest has the parts of a file that no other field holds.
type Rest []Part

// Saw adds a part, unless there is one of that name.
func (r *Rest) Saw(format string, args ...any) { r.add(Part{Name: fmt.Sprintf(format, args...)}) }

// contents names what users would miss, by the signature of a segment or the type of a chunk. No key begins with another.
var contents = map[string]string{
	"JP": "Content Credentials", "caBX": "Content Credentials", "C2PA": "Content Credentials",
	"FLIR": "thermal data", "_JPSJPS_": "stereo layout", "sTER": "stereo layout", "GoPro": "GoPro's sensor data",
	"Exif": "further EXIF", "http://ns.adobe": "further XMP", "Photoshop": "Photoshop's data",
	"sCAL": "physical scale", "pCAL": "calibration of values", "oFFs": "position on the page",
	"mDC": "HDR mastering display", "cLL": "HDR light levels", "gdAT": xmp.GainMap, "dSIG": "digital signature",
	"npTc": "Android's nine-patch", "mkTS": "Fireworks's layers",
}

// SawUnread adds a segment or a chunk by the name of its content, or else as Private.
func (r *Rest) SawUnread(signature, format string, args ...any) {
	part := Part{Name: fmt.Sprintf(format, args...), Private: true}
	for prefix, name := range contents {
		if strings.HasPrefix(signature, prefix) {
			part = Part{Name: name}
		}
	}
	r.add(part)
}

func (r *Rest) add(part Part) {
	const most = 256 // a notice names only the first ones
	if len(*r) < most && !slices.ContainsFunc(*r, func(p Part) bool { return p.Name == part.Name }) {
		*r = append(slices.Clip(*r), part)
	}
}

// outdateRest notes that the tags of the Rest may no longer hold, since their meaning is unknown.
func (m *Metadata) outdateRest() {
	m.Rest = slices.Clone(m.Rest)
	for i := range m.Rest {
		m.Rest[i].Tag = nil
	}
}

// takeRest leaves only the parts that a format holds, and returns the names of the others.
func (can Capacity) takeRest(m *Metadata) (lost, private []string) {
	var taken []Part
	for _, p := range m.Rest {
		if p.Tag != nil && can.Tags {
			taken = append(taken, p)
		} else if p.Private {
			private = append(private, p.Name)
		} else {
			lost = append(lost, p.Name)
		}
	}
	m.Rest = taken
	// A TIFF takes EXIF's subdirectories, but only some tags of its first directory.
	if e, err := exif.Open(m.EXIF); err == nil && can.Tags {
		fields, _, _ := e.Directory(e.First())
		for _, f := range fields {
			if _, describes := tiffTags[f.Tag]; !describes && !IsBookkeeping(f.Tag) {
				lost = append(lost, fmt.Sprint("EXIF tag ", f.Tag))
			}
		}
	}
	return lost, private
}

// IsBookkeeping reports whether a tag of a TIFF says only how the file stores its samples, or is read into a typed field.
func IsBookkeeping(tag uint16) bool {
	return inRanges(tag, "254-266 273-284 288-289 292-293 296-297 317 320 322-330 332 334 338-342 347 400-405 512-521 529-532 "+
		"769-771 20624-20625 20752-20754 32995-32998 34665 34853 50341 50674 59932")
}
