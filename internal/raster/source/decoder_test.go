package source_test

import (
	"errors"
	"image"
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
)

func TestDecoderReturnsErrorsAndPanicsOfItsCodec(t *testing.T) {
	p := newPicture(t, 40, 20, 3)
	area := image.Rect(1, 1, 39, 19)

	for _, cost := range []source.Chunks{{}, tiles, {WholeRows: true}, {WholeRows: true, FromTop: true}} {
		for _, bands := range [][]int{nil, {2}} {
			request := anySize
			request.Bands = bands

			failing := p.withCodec(cost, func(source.Box) error { return errCodec })
			if _, err := read(open(t, localFile(t, nil), failing, request), area); !errors.Is(err, errCodec) {
				t.Errorf("%+v, bands %v: an error became %v", cost, bands, err)
			}

			panicking := p.withCodec(cost, func(source.Box) error { panic("bad table") })
			if _, err := read(open(t, localFile(t, nil), panicking, request), area); !testfacts.States(err, "TOY", "bad table") {
				t.Errorf("%+v, bands %v: a panic became %v", cost, bands, err)
			}
		}
	}
}

func TestDecoderLocatesTheAreaThatItDecodes(t *testing.T) {
	p := newPicture(t, 40, 20, 1)
	area := image.Rect(5, 6, 7, 8)

	for wholeRows, want := range map[bool]image.Rectangle{false: area, true: image.Rect(0, 6, 40, 8)} {
		var located image.Rectangle
		d := p.header().Decoder(source.Chunks{WholeRows: wholeRows}, p.decode)
		d.Locate = func(area image.Rectangle, _ *storage.Prefetch) { located = area }

		d.Prefetch(area, new(storage.Prefetch))

		if located != want {
			t.Errorf("whole rows %v: located %v, want %v", wholeRows, located, want)
		}
	}
}

func TestDamageKnowsItsExtentAndFile(t *testing.T) {
	damageOf := func(extent jpeg.Damage) source.Damage {
		return (&source.Decoder{Damage: func() jpeg.Damage { return extent }}).Tally().Damage
	}

	if d := damageOf(jpeg.Undamaged).OfPartner(2); d != 0 {
		t.Errorf("an undamaged partner has the damage %d", d)
	}

	// Each case is worse than all before it.
	worst := source.Tally{Damage: source.SpreadNaN}
	for _, extent := range []jpeg.Damage{jpeg.Untidy, jpeg.Doubtful, jpeg.Incomplete} {
		for _, file := range []int{100, 2, 1, 0} {
			d := damageOf(extent)
			if file > 0 {
				d = d.OfPartner(file - 1)
			}

			if d.Extent() != extent || d.Partner() != file {
				t.Errorf("extent %d in file %d became extent %d in file %d", extent, file, d.Extent(), d.Partner())
			}

			worst = worst.Plus(source.Tally{Damage: d}).Plus(worst)
			if worst.Damage != d {
				t.Errorf("extent %d in file %d does not count as the worst", extent, file)
			}
		}
	}
}
