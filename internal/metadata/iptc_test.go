package metadata

import (
	"bytes"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestIPTC(t *testing.T) {
	const caption = "\x1c\x02\x78\x00\x03abc"
	other := []byte("8BIM\x03\xed\x03abc\x00\x00\x00\x03xyz\x00")
	if got := IPTCIn(append(other, PhotoshopIPTC([]byte(caption))...)); string(got) != caption {
		t.Errorf("%q", got)
	}
	for n := range len(other) {
		if got := IPTCIn(other[:n]); got != nil {
			t.Errorf("%q", got)
		}
	}
	swapped := []byte("\x00\x78\x02\x1ccba\x03")
	if got := InFileOrder(Tag{Data: swapped}); string(got) != caption {
		t.Errorf("%q", got)
	}
	if !bytes.Equal(swapped, []byte("\x00\x78\x02\x1ccba\x03")) {
		t.Error("the argument has changed")
	}
}

func TestCarriedTexts(t *testing.T) {
	m := Metadata{
		IPTC: []byte("\x1c\x02\x78\x00\x00"), Texts: []Text{{"Comment", "c"}, {"Author", "a"}, {"Software", "s"}},
		Colours: []Chunk{{"gAMA", []byte{0, 0, 0xff, 0}}},
	}
	for format, want := range map[string]struct {
		texts   int
		notices []string
	}{
		"png": {3, nil}, "jpeg": {1, []string{"Author gAMA JPEG"}}, "tiff": {1, []string{"Author gAMA TIFF"}},
	} {
		got, notices := Carried(format, 3, m)
		if len(got.Texts) != want.texts || got.IPTC == nil || (format == "png") != (got.Colours != nil) || !testfacts.StateEach(notices.Lines(), want.notices...) {
			t.Errorf("%s: %+v, %q", format, got, notices)
		}
	}
	if names := unusualColours([]Chunk{{"gAMA", []byte{0, 0, 0xb1, 0x8f}}}); names != nil {
		t.Error(names)
	}
	if all := (&Metadata{}); !all.AddText(Text{"a", "b"}) || all.AddText(Text{"a", string(make([]byte, MaxText))}) || len(all.Texts) != 1 {
		t.Error("the limits do not hold")
	}
}
