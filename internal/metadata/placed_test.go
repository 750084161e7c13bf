package metadata

import "testing"

func TestUpright(t *testing.T) {
	got, notices := fullMetadata().upright(6)
	if orientation(got.EXIF) != 1 || string(got.XMP) != `<a tiff:Orientation="1">` || *got.Resolution != (Resolution{150, 300, Inch}) || notices != nil {
		t.Errorf("%+v, %q", got, notices)
	}
	if got, notices := fullMetadata().upright(1); orientation(got.EXIF) != 1 || missing(got) != "" || *got.Resolution != (Resolution{300, 150, Inch}) || notices != nil {
		t.Errorf("%+v, %q", got, notices)
	}
	if got, notices := (Metadata{EXIF: []byte("nonsense")}).upright(1); got.EXIF != nil || len(notices) != 1 {
		t.Errorf("%+v, %q", got, notices)
	}
}

// Prints grow and shrink with the image, so the resolution changes only by quarter turns, and
// when oblong pixels become square.
func TestPrintResolution(t *testing.T) {
	in := Metadata{Resolution: &Resolution{300, 150, Inch}}
	for p, want := range map[Placement]Resolution{
		Identity: {300, 150, Inch}, {2, 0, 0, 0, 3, 0}: {300, 150, Inch}, {-1, 0, 9, 0, -1, 9}: {300, 150, Inch},
		{1, 0, 0, 0, 0.5, 0}: {300, 300, Inch},
		{0, 2, 0, -2, 0, 9}:  {150, 300, Inch}, {6e-17, 1, 0, -1, 6e-17, 9}: {150, 300, Inch}, {0.8, 0.6, 0, -0.6, 0.8, 9}: {300, 150, Inch},
	} {
		if got, notices := in.Placed(p, 9, 9); *got.Resolution != want || notices != nil || in.Resolution.X != 300 {
			t.Errorf("%v: %v, %q", p, got.Resolution, notices)
		}
	}
}
