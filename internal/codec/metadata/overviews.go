package metadata

import (
	"encoding/json"
	"slices"
	"strings"
)

// BeforeOverviews returns the description of a TIFF's picture that overviews follow, or nil if it has none. With
// ImageJ's description and no count, tifffile would take the overviews for planes.
func (m Metadata) BeforeOverviews() []byte {
	text := m.tiffDescription()
	if !isImageJ(text) {
		return text
	}
	d := readImageJ(text).without("images")
	d[0] = strings.TrimSuffix(d[0], "\n") + "\nimages=1\n"
	return []byte(strings.Join(d, ""))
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
