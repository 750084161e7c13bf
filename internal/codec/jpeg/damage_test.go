package jpeg

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"halorun/internal/testutil/testsample"
)

// djpegDamaged is djpeg for damaged files. It returns nil if even djpeg refuses the file.
func djpegDamaged(t testing.TB, file []byte, env ...string) *testImage {
	t.Helper()
	return djpegWith(t, file, "int", env...)
}

func djpegWith(t testing.TB, file []byte, dct string, env ...string) *testImage {
	t.Helper()
	testsample.Need(t, "djpeg")
	c := exec.Command("djpeg", "-pnm", "-dct", dct)
	c.Env = append(c.Environ(), env...)
	c.Stdin = bytes.NewReader(file)
	out, err := c.Output()
	if _, ended := err.(*exec.ExitError); err != nil && !ended {
		t.Fatal(err)
	}
	const warnings = 2 // exit status
	if status := c.ProcessState.ExitCode(); status != 0 && status != warnings || len(out) == 0 {
		return nil
	}
	return fromPNM(t, out)
}

// overflows reports whether djpeg's plain code gives other samples than want, those of its vector code.
// Damage has then made values overflow, and neither result is right.
func overflows(t testing.TB, file []byte, want *testImage) bool {
	t.Helper()
	return !bytes.Equal(want.data, djpegDamaged(t, file, "JSIMD_FORCENONE=1").data)
}

// acceptWrapped replaces the samples of want by those of got near a sample that is far from the result
// of djpeg's float transform. There both of its integer transforms have wrapped around.
func acceptWrapped(t testing.TB, file []byte, want, got *testImage) {
	t.Helper()
	const reach = 17 // an MCU, and a pixel for upsampling
	floats, before := djpegWith(t, file, "float").data, slices.Clone(want.data)
	for i, v := range before {
		if max(v, floats[i])-min(v, floats[i]) < 128 {
			continue
		}
		x, y := i/want.channels%want.width, i/want.channels/want.width
		from, to := max(0, x-reach)*want.channels, min(want.width, x+reach)*want.channels
		for row := max(0, y-reach); row < min(want.height, y+reach); row++ {
			copy(want.rows()[row][from:to], got.rows()[row][from:to])
		}
	}
}

// harms are ways to damage a file at an offset.
var harms = map[string]func(b []byte, at int) []byte{
	"cut":     func(b []byte, at int) []byte { return b[:at] },
	"lost":    func(b []byte, at int) []byte { return append(b[:at:at], b[min(at+3, len(b)):]...) },
	"changed": func(b []byte, at int) []byte { b[at] ^= 0x55; return b },
	"junk":    func(b []byte, at int) []byte { return append(append(b[:at:at], "\x01\x02\x03\xff\x00"...), b[at:]...) },
	"marker":  func(b []byte, at int) []byte { return append(append(b[:at:at], 0xff, 0xd0+byte(at%8)), b[at:]...) },
	"no restart marker": func(b []byte, at int) []byte {
		for i := at; i+1 < len(b); i++ {
			if b[i] == 0xff && isRestart(b[i+1]) {
				return append(b[:i:i], b[i+2:]...)
			}
		}
		return b[:len(b)-2]
	},
}

// Damaged files are read with the same samples as by djpeg: in order, and in any other order. If a part
// is missing, this is known, and strict reading refuses the file.
func TestDamagedAsDjpeg(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, rapid.IntRange(1, 150).Draw(r, "width"), rapid.IntRange(1, 150).Draw(r, "height"), 3)
		args := rapid.SampledFrom([][]string{nil, {"-restart", "1"}, {"-restart", "2B"}, {"-grayscale"}, {"-sample", "1x1"}, {"-progressive"}, {"-progressive", "-grayscale", "-sample", "2x2"},
			{"-progressive", "-restart", "1"}, {"-progressive", "-restart", "3B"}}).Draw(r, "arguments")
		whole := run(t, p.pnm(), "cjpeg", args...)
		data := bytes.Index(whole, []byte{0xff, markerSOS}) + 14
		harm := rapid.SampledFrom([]string{"cut", "cut", "lost", "changed", "junk", "marker", "no restart marker"}).Draw(r, "harm")
		file := harms[harm](bytes.Clone(whole), rapid.IntRange(min(data, len(whole)-1), len(whole)-1).Draw(r, "at"))
		want := djpegDamaged(t, file)
		if want == nil {
			return
		}
		m, err := shrunk(file, 1)
		if err != nil {
			r.Fatal(err)
		}
		got := newImage(m.Width, m.Height, m.Channels)
		s, err := m.Stream()
		if err == nil {
			got, err = rowsOf(m, s, 7)
		}
		if err != nil {
			r.Fatal(harm, args, err)
		}
		if !bytes.Equal(got.data, want.data) && overflows(t, file, want) {
			want = got
		} else if !bytes.Equal(got.data, want.data) {
			acceptWrapped(t, file, want, got)
		}
		same(t, fmt.Sprint(harm, args), got, want)
		parts := newImage(m.Width, m.Height, m.Channels)
		for y := (m.Height - 1) / 20 * 20; y >= 0; y -= 20 {
			if err := m.ReadRows(y, parts.rows()[y:min(y+20, m.Height)]); err != nil {
				r.Fatal(err)
			}
		}
		same(t, fmt.Sprint("parts of ", harm, args), parts, want)
		if harm != "cut" { // after others, the data may be that of a different image
			return
		}
		if undamaged := mustDecode(t, whole); m.Damage() < Incomplete && !bytes.Equal(got.data, undamaged.data) {
			r.Errorf("%s %q: damage %d, but the picture differs", harm, args, m.Damage())
		}
		if _, err := strictly(file); err == nil && m.Damage() > Undamaged {
			r.Errorf("%s %q: damage %d, but it is accepted", harm, args, m.Damage())
		}
	})
}

// strictly reads a file that must have no damage.
func strictly(file []byte) (*testImage, error) {
	m, err := shrunk(file, 1)
	if err == nil {
		err = m.Tolerate(Undamaged)
	}
	if err != nil {
		return nil, err
	}
	s, err := m.Stream()
	if err != nil {
		return nil, err
	}
	return rowsOf(m, s, 1000)
}

// Undamaged files have no damage. A missing end marker and bytes between headers leave the pixels
// as they are.
func TestDamage(t *testing.T) {
	for _, args := range [][]string{nil, {"-restart", "1"}, {"-progressive"}, {"-progressive", "-restart", "1"}, {"-optimize", "-restart", "3B"}, {"-grayscale"}} {
		file := sampleFile(t, args...)
		for what, c := range map[string]struct {
			file []byte
			want Damage
		}{
			"nothing":                  {file, Undamaged},
			"bytes after the end":      {append(bytes.Clone(file), "\x00\xff\xd0"...), Undamaged},
			"no end":                   {file[:len(file)-2], Untidy},
			"half an end":              {file[:len(file)-1], Untidy},
			"bytes between the tables": {bytes.Replace(file, []byte{0xff, markerDHT}, []byte{1, 2, 0xff, markerDHT}, 1), Untidy},
			"bytes before the end":     {append(bytes.Clone(file[:len(file)-2]), 1, 2, 0xff, markerEOI), Untidy},
			"a lost end":               {file[:len(file)-40], Incomplete},
		} {
			m, err := shrunk(c.file, 1)
			if err != nil {
				t.Fatal(err)
			}
			s, err := m.Stream()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := rowsOf(m, s, 7); err != nil || m.Damage() != c.want {
				t.Errorf("%q, %s: damage %d, not %d; %v", args, what, m.Damage(), c.want, err)
			}
			if _, err := strictly(c.file); (err != nil) != (c.want > Undamaged) {
				t.Errorf("%q, %s: strictly %v", args, what, err)
			}
		}
	}
}

// Components with the same number follow in the order of the frame.
func TestSameNumbers(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{nil, {"-progressive"}} {
		file := sampleFile(t, args...)
		want := mustDecode(t, file)
		for _, ids := range []string{"\x01\x01\x01", "\x01\x02\x02", "\x00\x01\x00"} {
			b := bytes.Clone(file)
			frame := bytes.Index(b, []byte{0xff, markerSOF0 + byte(2*len(args))})
			scan := bytes.Index(b, []byte{0xff, markerSOS})
			for i := range 3 {
				b[frame+10+3*i], b[scan+5+2*i] = ids[i], ids[i]
			}
			if args != nil { // later scans of single components would all be for the first one
				b = append(b[:scan+14:scan+14], 0xff, markerEOI)
				want = djpegDamaged(t, b)
			}
			got, err := decoded(b, 7)
			if err != nil {
				t.Fatal(err)
			}
			same(t, fmt.Sprintf("numbers %q", ids), got, want)
		}
	}
}

// A cut within a long code makes a coefficient so large that the transform overflows.
func TestCutWithinACode(t *testing.T) {
	testsample.AnyProcessor(t)
	t.Parallel()
	scenes := rapid.Custom(func(r *rapid.T) *testImage { return scene(r, 3, 32, 3) })
	for seed := range 3 {
		whole := run(t, scenes.Example(seed).pnm(), "cjpeg")
		for at := bytes.Index(whole, []byte{0xff, markerSOS}) + 14; at < len(whole); at++ {
			file := whole[:at+1]
			if whole[at] >= 0xf0 {
				same(t, fmt.Sprint("seed ", seed, ", byte ", at), mustDecode(t, file), djpegDamaged(t, file))
			}
		}
	}
}

// An image counts as complete only if it has the samples of the intact file. An interrupted copy
// leaves zeros, which are valid data.
func TestCompleteIsProven(t *testing.T) {
	t.Parallel()
	rounds, rng := testsample.Rounds(t, 400)
	files := variants(t)
	for range rounds {
		files = append(files, synthetic(rng))
	}
	for _, whole := range files {
		by := []int{1, 1, 8}[rng.IntN(3)] // at 1/8, most scans of a progressive file are skipped
		want, err := decodedAt(whole, 1, 64)
		if err != nil {
			t.Fatal(err)
		}
		for _, lost := range []int{3, 4, 5 + rng.IntN(30), len(whole) / 2} {
			kept := whole[:len(whole)-lost]
			for _, file := range [][]byte{kept, slices.Concat(kept, make([]byte, lost))} {
				m, err := shrunk(file, by)
				if err != nil || m.ReadRows(0, newImage(m.Width, m.Height, m.Channels).rows()) != nil || m.Damage() > Untidy {
					continue
				}
				if got, err := decodedAt(file, 1, 64); err != nil || !bytes.Equal(got.data, want.data) {
					t.Fatalf("%d of %d bytes, then %d zeros, at 1/%d: it counts as complete; %v", len(kept), len(whole), len(file)-len(kept), by, err)
				}
			}
		}
	}
}

// The search for further blocks in padding changes no sample.
func TestPaddingBeforeRestartMarkers(t *testing.T) {
	rng, padded := rand.New(rand.NewPCG(1, 2)), 0
	for _, whole := range append(variants(t), synthetic(rng), synthetic(rng), synthetic(rng)) {
		scan := bytes.LastIndex(whole, []byte{0xff, markerSOS})
		data := bytes.ReplaceAll(whole[scan:], []byte{0xff, markerRST0}, append(make([]byte, 200), 0xff, markerRST0))
		m, err := shrunk(whole, 1)
		if len(data) == len(whole[scan:]) || err != nil || m.IsArithmetic() {
			continue
		}
		padded++
		want, _ := decodedAt(whole, 1, 64)
		if got, err := decodedAt(slices.Concat(whole[:scan], data), 1, 64); err != nil || !bytes.Equal(got.data, want.data) {
			t.Errorf("a file of %d bytes has other samples: %v", len(whole), err)
		}
	}
	if padded == 0 {
		t.Error("no file has restart markers")
	}
}
