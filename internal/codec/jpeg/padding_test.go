package jpeg

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

// tolerating reads a file that may have so much damage.
func tolerating(file []byte, most Damage) (*testImage, Damage, error) {
	m, err := shrunk(file, 1)
	if err == nil {
		err = m.Tolerate(most)
	}
	if err != nil {
		return nil, 0, err
	}
	s, err := m.Stream()
	if err != nil {
		return nil, 0, err
	}
	p, err := rowsOf(m, s, 1000)
	return p, m.Damage(), err
}

// greyWith returns a grey file of one row of blocks, with the standard tables and the given data. A block
// without any coefficient is 00 1010.
func greyWith(blocks int, data string) []byte {
	file := []byte{0xff, markerSOI}
	segment := func(marker byte, body ...byte) {
		file = append(append(file, 0xff, marker, 0, byte(len(body)+2)), body...)
	}
	segment(markerDQT, append([]byte{0}, bytes.Repeat([]byte{3}, 64)...)...)
	for i, spec := range []huffmanSpec{standardDCLuma, standardACLuma} {
		segment(markerDHT, slices.Concat([]byte{byte(i << 4)}, spec.counts[:], spec.symbols[:spec.size()])...)
	}
	segment(markerSOF0, 8, 0, 8, 0, byte(8*blocks), 1, 1, 0x11, 0)
	segment(markerSOS, 1, 1, 0, 0, 63, 0)
	return append(file, data...)
}

func TestPaddingDiffersFromDamage(t *testing.T) {
	const end = "\xff\xd9"
	const block = "\x2b"              // 00 1010, and 11 to fill the byte
	const fourBlocks = "\x28\xa2\x8a" // they fill their bytes
	zeros := strings.Repeat("\x00", 60)
	for name, c := range map[string]struct {
		file []byte
		want Damage
	}{
		"nothing":                    {greyWith(1, block+end), Undamaged},
		"no end marker":              {greyWith(1, block), Untidy},
		"zeros before the end":       {greyWith(1, block+zeros+end), Untidy},
		"zeros instead of the end":   {greyWith(1, block+zeros), Untidy},
		"junk before the end":        {greyWith(1, block+"\x01\x02"+end), Untidy},
		"zeros fill the last byte":   {greyWith(1, "\x28\x00"+end), Untidy},
		"junk between the headers":   {bytes.Replace(greyWith(1, block+end), []byte{0xff, markerDHT}, []byte{1, 0xff, markerDHT}, 1), Untidy},
		"the last byte is not ended": {greyWith(1, "\x2a\x01"+end), Doubtful},
		"a block too many":           {greyWith(4, fourBlocks+block+end), Doubtful},
		"five blocks too many":       {greyWith(4, fourBlocks+fourBlocks+block+end), Doubtful},
		"zeros instead of a block":   {greyWith(5, fourBlocks+zeros), Doubtful},
		"the same before the end":    {greyWith(5, fourBlocks+zeros+end), Doubtful},
		"a block too few":            {greyWith(5, fourBlocks+end), Incomplete},
		"cut":                        {greyWith(8, fourBlocks), Incomplete},
	} {
		for most := Undamaged; most <= Incomplete; most++ {
			_, got, err := tolerating(c.file, most)

			remedy := "salvage"
			if c.want == Untidy {
				remedy = "strict"
			}
			switch {
			case c.want > most && !testfacts.States(err, remedy):
				t.Errorf("%s, up to %d: the error %v does not name %s", name, most, err, remedy)
			case c.want <= most && (err != nil || got != c.want):
				t.Errorf("%s, up to %d: damage %d, want %d; %v", name, most, got, c.want, err)
			}
		}
	}
}

// Zeros before the end marker change no pixel, in any coding. Between scans, other bytes are damage.
func TestPaddingOfAllCodings(t *testing.T) {
	scansPadded := 0
	for i, file := range variants(t) {
		want, _, err := tolerating(file, Undamaged)
		if err != nil || bytes.Contains(file, []byte{0xff, markerSOF0 + 9, 0}) || bytes.Contains(file, []byte{0xff, markerSOF0 + 10, 0}) {
			continue // an arithmetic decoder cannot tell where its data ends
		}
		check := func(at int, padding string, damage Damage) {
			got, d, err := tolerating(slices.Concat(file[:at], []byte(padding), file[at:]), Doubtful)
			if err != nil || d != damage || !bytes.Equal(got.data, want.data) {
				t.Errorf("file %d with %q at %d: damage %d, want %d; %v", i, padding, at, d, damage, err)
			}
		}
		check(bytes.LastIndex(file, []byte{0xff, markerEOI}), "\x00\x00\x00", Untidy)

		first := bytes.Index(file, []byte{0xff, markerSOS})
		next := bytes.Index(file[first:], []byte{0xff, markerDHT})
		if next > 0 && bytes.Contains(file[:first], []byte{0xff, markerSOF0 + 2, 0}) {
			check(first+next, "\x00\x00\x00", Untidy)
			check(first+next, "\x01\x00\x00", Doubtful)
			scansPadded++
		}
	}
	if scansPadded == 0 {
		t.Error("no file is progressive")
	}
}

// Bytes that are inserted or deleted may leave a valid file, but most such files are refused.
func TestShiftedDataIsRefused(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	const rounds = 20
	passed := 0
	for round := range rounds {
		file := synthetic(rng)
		data := bytes.Index(file, []byte{0xff, markerSOS}) + 20
		at, n := (data+len(file))/2, min(200, (len(file)-data)/4)
		if round%2 == 0 {
			file = slices.Delete(file, at, at+n)
		} else {
			file = slices.Insert(file, at, slices.Clone(file[at-n:at])...)
		}

		if _, _, err := tolerating(file, Untidy); err == nil {
			passed++
		}
	}
	if passed > rounds/10 {
		t.Errorf("%d of %d files pass", passed, rounds)
	}
}
