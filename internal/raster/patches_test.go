package raster_test

import (
	"testing"

	"halorun/internal/raster"
)

// Only a property is split off, and the text of the result gives it again.
func TestPatchesNameAFileAndAProperty(t *testing.T) {
	const signed = "https://a.example/f.geojson?sig=x&se=2027-01-01T00:00:00Z"
	for text, want := range map[string]raster.Patches{
		"256,128":                   {Side: 256, Stride: 128},
		"f.geojson":                 {File: "f.geojson"},
		"f.geojson:addr:street":     {File: "f.geojson", Property: "addr:street"},
		"f.gpkg:name":               {File: "f.gpkg", Property: "name"},
		"GPKG:/a/f.gpkg:layer:name": {File: "GPKG:/a/f.gpkg:layer", Property: "name"},
		"GPKG:f.gpkg:layer":         {File: "GPKG:f.gpkg:layer"},
		"http://a.b:80/f.json":      {File: "http://a.b:80/f.json"},
		signed:                      {File: signed},
		signed + "&sv=1":            {File: signed + "&sv=1"},
		signed + ":name":            {File: signed, Property: "name"},
	} {
		for _, text := range []string{text, want.String()} {
			if got, err := raster.ParsePatches(text); got != want || err != nil {
				t.Errorf("%s: %#v, %v; want %#v", text, got, err, want)
			}
		}
	}
}
