package png

import (
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/testutil/testsample"
)

func TestTextOf(t *testing.T) {
	testsample.AnyProcessor(t)
	packed := string(deflated([]byte("na\xefve")))
	for _, c := range []struct {
		kind, data string
		want       metadata.Text
	}{
		{"tEXt", "Title\x00na\xefve", metadata.Text{Keyword: "Title", Text: "naïve"}},
		{"zTXt", "Title\x00\x00" + packed, metadata.Text{Keyword: "Title", Text: "naïve"}},
		{"iTXt", "Title\x00\x00\x00de\x00Titel\x00naïve", metadata.Text{Keyword: "Title", Text: "naïve"}},
		{"iTXt", "Title\x00\x01\x00\x00\x00" + string(deflated([]byte("naïve"))), metadata.Text{Keyword: "Title", Text: "naïve"}},
	} {
		if got, ok := textOf(c.kind, []byte(c.data)); !ok || got != c.want {
			t.Errorf("%s %q: %+v, %t", c.kind, c.data, got, ok)
		}
	}
	for _, c := range [][2]string{{"tEXt", ""}, {"tEXt", "no end"}, {"tEXt", "\x00text"}, {"zTXt", "a\x00"}, {"zTXt", "a\x00\x00junk"}, {"iTXt", "a\x00\x00\x00b"},
		{"zTXt", "a\x00\x00" + string(deflated(make([]byte, maxText+1)))}} {
		if got, ok := textOf(c[0], []byte(c[1])); ok {
			t.Errorf("%s %.20q was taken: %+v", c[0], c[1], got)
		}
	}
}

func TestRawProfiles(t *testing.T) {
	const caption = "\x1c\x02\x78\x00\x01a"
	var m collector
	m.addText(iptcText([]byte(caption)))
	m.addText(metadata.Text{Keyword: rawProfile + "APP1", Text: "\ngeneric profile\n  10\n457869660000\n49492a00\n"})
	if m.addText(metadata.Text{Keyword: rawProfile + "xmp", Text: "junk"}) || string(m.meta.IPTC) != caption || string(m.meta.EXIF) != "II*\x00" || m.meta.Texts != nil {
		t.Errorf("%+v", m.meta)
	}
}
