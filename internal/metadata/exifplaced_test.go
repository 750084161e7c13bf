package metadata

import (
	"bytes"
	"testing"

	"halorun/internal/metadata/exif"
)

func TestResizedEXIF(t *testing.T) {
	for mark, order := range orders {
		image := func(width, length, kind, x, y uint32) []byte {
			b := order.AppendUint32([]byte(mark), 8)
			b = directoryOf(order, b, 0, entry{exif.TagImageWidth, uint16(kind), 1, width}, entry{exif.TagImageLength, 4, 1, length},
				entry{exif.TagXResolution, 5, 1, x}, entry{exif.TagYResolution, 5, 1, y}, entry{exif.TagExifIFD, 4, 1, 74})
			return directoryOf(order, b, 0, entry{exif.TagPixelXDimension, uint16(kind), 1, width}, entry{exif.TagPixelYDimension, 4, 1, length})
		}
		in := Metadata{EXIF: image(70, 50, 3, 20, 28)}
		for _, test := range []struct {
			p             Placement
			width, height int
			want          []byte
		}{
			{Placement{2, 0, 0, 0, 2, 0}, 35, 25, image(35, 25, 3, 20, 28)},
			{Placement{0.001, 0, 0, 0, 1, 0}, 70000, 50, image(70000, 50, 4, 20, 28)},
			{Placement{0, 1, 0, -1, 0, 50}, 50, 70, image(50, 70, 3, 28, 20)},
		} {
			got, notices := in.Placed(test.p, test.width, test.height)
			if !bytes.Equal(got.EXIF, test.want) || notices != nil || !bytes.Equal(in.EXIF, image(70, 50, 3, 20, 28)) {
				t.Errorf("%v: %q\nis not %q; %q", test.p, got.EXIF, test.want, notices)
			}
		}
	}
}
