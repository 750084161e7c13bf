package xmp

import (
	"bytes"
	"testing"
)

const packet = `<?xpacket begin="` + "\ufeff" + `"?><x:xmpmeta xmlns:x="adobe:ns:meta/"><rdf:RDF xmlns:rdf="r">` +
	`<rdf:Description xmlns:t="http://ns.adobe.com/tiff/1.0/" xmlns:dc="d" t:ImageWidth="70" t:XResolution = '300/1' t:Make="é &gt; t:ImageLength='50'">` +
	`<t:ImageLength>50</t:ImageLength><t:YResolution>72/1</t:YResolution><exif:PixelXDimension>70</exif:PixelXDimension><exif:PixelYDimension/>` +
	`<!-- <t:ImageLength>50</t:ImageLength> --><dc:title>print t:ImageLength="50"</dc:title>` +
	`<photoshop:Parts><rdf:Description t:ImageWidth="9"><t:ImageLength>8</t:ImageLength></rdf:Description></photoshop:Parts></rdf:Description></rdf:RDF></x:xmpmeta>`

// Only the image's own properties change, but not texts that look like them.
func TestPlacedXMP(t *testing.T) {
	change := func(text string, pairs ...string) string {
		for i := 0; i < len(pairs); i += 2 {
			text = string(bytes.Replace([]byte(text), []byte(pairs[i]), []byte(pairs[i+1]), 1))
		}
		return text
	}
	sized := change(packet, `t:ImageWidth="70"`, `t:ImageWidth="1200"`, `<t:ImageLength>50`, `<t:ImageLength>7`, `<exif:PixelXDimension>70`, `<exif:PixelXDimension>1200`)
	if got := string(Placed([]byte(packet), 1200, 7, false)); got != sized {
		t.Errorf("%s\nis not %s", got, sized)
	}
	turned := change(sized, `'300/1'`, `'72/1'`, `<t:YResolution>72/1`, `<t:YResolution>300/1`)
	if got := string(Placed([]byte(packet), 1200, 7, true)); got != turned {
		t.Errorf("%s\nis not %s", got, turned)
	}
}

func FuzzPlacedXMP(f *testing.F) {
	f.Add([]byte(packet))
	f.Fuzz(func(t *testing.T, in []byte) {
		before := bytes.Clone(in)
		once := Placed(in, 70, 50, false)
		if !bytes.Equal(in, before) {
			t.Error("the argument changed")
		}
		if again := Placed(once, 70, 50, false); !bytes.Equal(again, once) {
			t.Errorf("%q\nchanges again to %q", once, again)
		}
		if back := Placed(Placed(once, 70, 50, true), 70, 50, true); !bytes.Equal(back, once) {
			t.Errorf("two exchanges of %q\ngive %q", once, back)
		}
	})
}
