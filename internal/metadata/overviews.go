package metadata

import (
	"bytes"
	"encoding/json"
	"slices"
)

// overviewNote follows the OME-XML of an image with overviews. tifffile looks for them only if the description
// does not end like OME-XML. Other readers skip the comment.
const overviewNote = "<!-- The levels are overviews, not SubIFDs. -->"

func withoutOverviewNote(text []byte) []byte { return bytes.TrimSuffix(text, []byte(overviewNote)) }

// BeforeOverviews returns the description and the resolution of a TIFF's image that overviews follow. ImageJ's
// description becomes OME-XML: ImageJ reads no tiles, and with its description tifffile takes levels for planes.
func (m Metadata) BeforeOverviews(f OMEForm) ([]byte, *Resolution) {
	switch text := m.tiffDescription(); {
	case isImageJ(text):
		return append(m.OMEXML(f), overviewNote...), m.OMEResolution()
	case isOME(text):
		return slices.Concat(text, []byte(overviewNote)), m.Resolution
	default:
		return text, m.Resolution
	}
}

// OfLevel returns the description for a reduced level, or nil. tifffile needs one if the full size has its
// description. Sizes are width and height.
func OfLevel(description []byte, full, level [2]int) []byte {
	var s struct {
		Shape []int  `json:"shape"`
		Axes  string `json:"axes,omitempty"`
	}
	if json.Unmarshal(description, &s) != nil {
		return nil
	}
	for y := len(s.Shape) - 2; y >= 0; y-- {
		if slices.Equal(s.Shape[y:y+2], []int{full[1], full[0]}) {
			s.Shape[y], s.Shape[y+1] = level[1], level[0]
			text, _ := json.Marshal(s) // numbers and strings cannot fail
			return text
		}
	}
	return nil
}
