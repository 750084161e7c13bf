package tiff

import "testing"

func TestStackWithoutItsPlanesIsRefused(t *testing.T) {
	for description, whole := range map[string]bool{"ImageJ=1\nimages=1\n": true, "ImageJ=1\nimages=24\n": false} {
		file := linkedParts(inTiles(32, 16, ascii(tagDescription, description)))
		if err := sourceOf(t, file).CheckPlanes(); (err == nil) != whole {
			t.Errorf("%q: %v", description, err)
		}
	}
}
