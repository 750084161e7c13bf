package metadata

import (
	"encoding/binary"
	"math"
	"testing"
)

func TestPixelSizeFollowsResizing(t *testing.T) {
	for source, description := range map[string]string{
		"slide":  string(AperioSlide([]byte("Aperio|MPP = 0,5")).Description()),
		"ome":    `<OME><Pixels PhysicalSizeX="0.5" PhysicalSizeY="500" PhysicalSizeYUnit="nm"/></OME>`,
		"imagej": "ImageJ=1\nunit=cm\n",
	} {
		b := binary.LittleEndian.AppendUint32([]byte("II*\x00\x08\x00\x00\x00\x01\x00\x0e\x01\x02\x00"), uint32(len(description)+1))
		m := Metadata{EXIF: append(b, "\x1a\x00\x00\x00\x00\x00\x00\x00"+description+"\x00"...), Resolution: &Resolution{20000, 20000, Centimetre}}
		m, _ = m.Placed(Placement{2, 0, 0, 0, 4, 0}, 9, 9)
		m, _ = m.Placed(Placement{0, 2, 0, -2, 0, 9}, 9, 9)
		if s := m.Written(1).PixelSize(); s == nil || s.Source != source || math.Hypot(s.X*micrometres[s.Unit]-4, s.Y*micrometres[s.Unit]-2) > 1e-9 {
			t.Errorf("%s: got %+v, want 4 × 2 µm", source, s)
		}
	}
}

func TestNearlySquarePixelsOfASlideMayBeTurned(t *testing.T) {
	m := Metadata{Microscopic: true, Resolution: &Resolution{20000, 20060, Centimetre}}
	m, notices := m.Placed(Placement{3, 4, 0, -4, 3, 0}, 9, 9)
	if s := m.Written(1).PixelSize(); s == nil || math.Abs(s.X-2.5) > 0.01 || notices != nil {
		t.Errorf("got %+v, %q", s, notices)
	}
}
