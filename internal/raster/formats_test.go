package raster

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/internal/metadata"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// pamOf returns a PAM file.
func pamOf(width, height, depth, maxval int, tuple string, data []byte) []byte {
	b := fmt.Appendf(nil, "P7\nWIDTH %d\nHEIGHT %d\nDEPTH %d\nMAXVAL %d\n", width, height, depth, maxval)
	if tuple != "" {
		b = fmt.Appendf(b, "TUPLTYPE %s\n", tuple)
	}
	return append(append(b, "ENDHDR\n"...), data...)
}

// npyOf returns an .npy file of version 1.
func npyOf(dict string, data []byte) []byte {
	b := append([]byte(npy.Magic), 1, 0)
	b = binary.LittleEndian.AppendUint16(b, uint16(len(dict)))
	return append(append(b, dict...), data...)
}

func arrayOf(descr, shape string, data []byte) []byte {
	return npyOf(fmt.Sprintf("{'descr': '%s', 'fortran_order': False, 'shape': %s, }\n", descr, shape), data)
}

// TestNewFormats reads small images whose samples are listed in full.
func TestNewFormats(t *testing.T) {
	const alpha, sixteen = "alpha black", "16 8 65535 255 option scale=auto"
	scale := func(low, high float64) Options { return Options{Request: Request{Scale: &Scale{Min: low, Max: high}}} }
	bands := func(b ...int) Options { return Options{Request: Request{Bands: b}} }
	le := func(values ...any) []byte {
		var b bytes.Buffer
		for _, v := range values {
			if err := binary.Write(&b, binary.LittleEndian, v); err != nil {
				t.Fatal(err)
			}
		}
		return b.Bytes()
	}
	raw := Options{Request: Request{Bands: []int{4, 2, 1}}, Geometry: &Geometry{2, 1, 4, 1}}
	tests := map[string]struct {
		file     []byte
		options  Options
		width    int
		channels int
		want     string
		notices  []string // the facts in each
	}{
		"pam grey":          {pamOf(3, 1, 1, 255, "GRAYSCALE", []byte{1, 2, 3}), Options{}, 3, 1, "\x01\x02\x03", nil},
		"pam of nothing":    {pamOf(3, 1, 1, 255, "", []byte{1, 2, 3}), Options{}, 3, 1, "\x01\x02\x03", nil},
		"pam rgb":           {pamOf(1, 1, 3, 255, "RGB", []byte{1, 2, 3}), Options{}, 1, 3, "\x01\x02\x03", nil},
		"pam grey alpha":    {pamOf(2, 1, 2, 255, "GRAYSCALE_ALPHA", []byte{1, 2, 3, 4}), Options{}, 2, 1, "\x01\x03", []string{alpha}},
		"pam rgb alpha":     {pamOf(2, 1, 4, 255, "RGB_ALPHA", []byte{1, 2, 3, 4, 5, 6, 7, 8}), Options{}, 2, 3, "\x01\x02\x03\x05\x06\x07", []string{alpha}},
		"pam 16 bits":       {pamOf(2, 1, 1, 65535, "GRAYSCALE", []byte{1, 2, 3, 4}), Options{}, 2, 1, "\x01\x03", []string{sixteen}},
		"pam 16 bits alpha": {pamOf(1, 1, 4, 65535, "RGB_ALPHA", []byte{1, 2, 3, 4, 5, 6, 7, 8}), Options{}, 1, 3, "\x01\x03\x05", []string{sixteen, alpha}},
		"pam bits":          {pamOf(4, 1, 1, 1, "BLACKANDWHITE", []byte{1, 0, 0, 1}), Options{}, 4, 1, "\xff\x00\x00\xff", nil},
		"pam bits alpha":    {pamOf(2, 1, 2, 1, "BLACKANDWHITE_ALPHA", []byte{1, 0, 0, 1}), Options{}, 2, 1, "\xff\x00", []string{alpha}},
		"pam bands":         {pamOf(1, 1, 5, 255, "SPECTRUM", []byte{1, 2, 3, 4, 5}), bands(5, 1, 3), 1, 3, "\x05\x01\x03", nil},
		"pam alpha alone":   {pamOf(1, 1, 2, 255, "GRAYSCALE_ALPHA", []byte{1, 2}), bands(2), 1, 1, "\x02", nil},
		"pam scaled":        {pamOf(3, 1, 1, 65535, "GRAYSCALE", []byte{0, 0, 8, 0, 16, 0}), scale(0, 4096), 3, 1, "\x00\x80\xff", nil},
		"pam comments":      {[]byte("P7\n# a comment\n  WIDTH 1\nTUPLTYPE\tRGB\n\nHEIGHT  1\nDEPTH 3 \nMAXVAL 255\r\nENDHDR\nabc"), Options{}, 1, 3, "abc", nil},
		"ppm 16 bits":       {[]byte("P6 1 1 65535\nabcdef"), Options{}, 1, 3, "ace", []string{sixteen}},
		"ppm 16 bits, band": {[]byte("P6 1 1 65535\nabcdef"), bands(3), 1, 1, "e", []string{sixteen}},
		"ppm bands":         {[]byte("P6 2 1 255\nabcdef"), bands(3, 2, 1), 2, 3, "cbafed", nil},
		"pgm scaled":        {[]byte("P5 4 1 100\n\x00\x0a\x14\x64"), scale(0, 20), 4, 1, "\x00\x80\xff\xff", nil},
		"text scaled":       {[]byte("P2 4 1 100\n0 10 20 100"), scale(0, 20), 4, 1, "\x00\x80\xff\xff", nil},
		"bitmap":            {[]byte("P4 11 1\n\xaa\x20"), Options{}, 11, 1, "\x00\xff\x00\xff\x00\xff\x00\xff\xff\xff\x00", nil},
		"npy grey":          {arrayOf("|u1", "(1, 3)", []byte("abc")), Options{}, 3, 1, "abc", nil},
		"npy grey of 3":     {arrayOf("|u1", "(1, 3, 1)", []byte("abc")), Options{}, 3, 1, "abc", nil},
		"npy rgb":           {arrayOf("<u1", "(1, 1, 3)", []byte("abc")), Options{}, 1, 3, "abc", nil},
		"npy rgba":          {arrayOf("|u1", "(1, 1, 4)", []byte("abcd")), bands(1, 2, 3), 1, 3, "abc", nil},
		"npy bool":          {arrayOf("|b1", "(1, 3)", []byte{0, 1, 0}), Options{}, 3, 1, "\x00\xff\x00", nil},
		"npy u2":            {arrayOf("<u2", "(1, 4)", le([]uint16{0, 2048, 4096, 9999})), scale(0, 4096), 4, 1, "\x00\x80\xff\xff", nil},
		"npy i1":            {arrayOf("|i1", "(1, 3)", []byte{0x80, 0, 127}), scale(-128, 127), 3, 1, "\x00\x80\xff", nil},
		"npy i2":            {arrayOf("<i2", "(1, 3)", le([]int16{-10, 0, 10})), scale(-10, 10), 3, 1, "\x00\x80\xff", nil},
		"npy big i4":        {arrayOf(">i4", "(1, 2)", []byte{0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 2}), scale(-4, 4), 2, 1, "\x40\xbf", nil},
		"npy u4":            {arrayOf("<u4", "(1, 2)", le([]uint32{0, 1<<32 - 1})), scale(0, 1<<32-1), 2, 1, "\x00\xff", nil},
		"npy i8":            {arrayOf("<i8", "(1, 2)", le([]int64{-5, 5})), scale(-5, 5), 2, 1, "\x00\xff", nil},
		"npy u8":            {arrayOf("<u8", "(1, 2)", le([]uint64{0, 5})), scale(0, 5), 2, 1, "\x00\xff", nil},
		"npy f2":            {arrayOf("<f2", "(1, 4)", le([]uint16{0x3800, 0x3c00, 0xfc00, 0x7e00})), scale(0, 1), 4, 1, "\x80\xff\x00\x00", nil},
		"npy f4":            {arrayOf("<f4", "(1, 2, 3)", le([]float32{0, 0.5, 1, -1, 2, float32(math.NaN())})), scale(0, 1), 2, 3, "\x00\x80\xff\x00\xff\x00", nil},
		"npy big f4, band":  {arrayOf(">f4", "(1, 2, 2)", []byte{0, 0, 0, 0, 0x3f, 0x80, 0, 0, 0, 0, 0, 0, 0x3f, 0, 0, 0}), Options{Request: Request{Scale: &Scale{Min: 0, Max: 1}, Bands: []int{2}}}, 2, 1, "\xff\x80", nil},
		"npy f8":            {arrayOf("<f8", "(1, 3)", le([]float64{math.Inf(-1), 0.25, math.Inf(1)})), scale(0, 1), 3, 1, "\x00\x40\xff", nil},
		"npy, columns":      {npyOf("{'descr': '|u1', 'fortran_order': True, 'shape': (2, 3)}", []byte("adbecf")), Options{}, 3, 1, "abcdef", nil},
		"npy, planes":       {npyOf("{'descr': '|u1', 'fortran_order': True, 'shape': (2, 1, 3)}", []byte("adbecf")), Options{}, 1, 3, "abcdef", nil},
		"npy, batch":        {arrayOf("|u1", "(1, 1, 1, 1, 3)", []byte("abc")), Options{}, 1, 3, "abc", nil},
		"npy, one of many":  {arrayOf("|u1", "(1, 1, 5)", []byte("abcde")), Options{}, 5, 1, "abcde", nil},
		"pfm":               {append([]byte("Pf\n3 1\n-1.0\n"), le([]float32{0, 0.5, 1})...), Options{}, 3, 1, "\x00\x80\xff", []string{"depth=keep"}},
		"pfm, bottom first": {append([]byte("Pf 1 2 -2\n"), le([]float32{0, 2})...), Options{}, 1, 1, "\xff\x00", []string{"2 depth=keep"}},
		"pfm, big, scaled":  {append([]byte("PF\n1 1\n1\n"), 0, 0, 0, 0, 0x3f, 0x80, 0, 0, 0x40, 0, 0, 0), scale(0, 2), 1, 3, "\x00\x80\xff", nil},
		"npy, old Python":   {npyOf(`{"shape": (1L,3L),"fortran_order":False , "descr":"|u1"}`, []byte("abc")), Options{}, 3, 1, "abc", nil},
		"npy version 3":     {[]byte(npy.Magic + "\x03\x00\x37\x00\x00\x00{'descr':'|u1','fortran_order':False,'shape':(1,3),}  \nabc"), Options{}, 3, 1, "abc", nil},
		"raw":               {[]byte("abcdef"), Options{Geometry: &Geometry{2, 1, 3, 0}}, 2, 3, "abcdef", nil},
		"raw, more":         {[]byte("xyabcdefz"), Options{Geometry: &Geometry{3, 2, 1, 2}}, 3, 1, "abcdef", []string{"1 3×2×1 option geometry"}},
		"raw, bands":        {[]byte("_abcdefgh"), raw, 2, 3, "dbahfe", nil},
		"raw that is a PNG": {[]byte("\x89PNG\r\n\x1a\n"), Options{Geometry: &Geometry{8, 1, 1, 0}}, 8, 1, "\x89PNG\r\n\x1a\n", nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.options.MaxPixels = 1 << 20
			path := filepath.Join(t.TempDir(), "in")
			if err := os.WriteFile(path, test.file, 0o666); err != nil {
				t.Fatal(err)
			}
			r := openFileWith(t, path, test.options)
			if sequential := name == "text scaled" || name == "npy, columns" || name == "npy, planes"; sequential == r.Direct() {
				t.Error("the reader is not direct")
			}
			if in := r.Info(); in.Width != test.width || in.Channels != test.channels || !testfacts.StateEach(eachNotice(in), test.notices...) {
				t.Errorf("%+v", in)
			}
			if got := readAll(t, r); string(got.data) != test.want {
				t.Errorf("%q", got.data)
			}
		})
	}
}

// Errors about damaged headers and unsupported variants say what to do.
// TestScaledPNG checks that a PNG is scaled as a TIFF with the same samples.
func TestScaledPNG(t *testing.T) {
	for _, name := range []string{"gray16", "rgb16", "rgba16"} {
		o := roomy
		o.Scale = &Scale{Min: 1000, Max: 41000}
		a, b := openFileWith(t, "testdata/pictures/"+name+".png", o), openFileWith(t, "testdata/pictures/"+name+".tif", o)
		if one, other := readAll(t, a), readAll(t, b); !bytes.Equal(one.data, other.data) || len(one.data) == 0 {
			t.Errorf("%s: other samples", name)
		}
	}
}

func TestBadFormats(t *testing.T) {
	raw := func(w, h, c int, offset int64) Options { return Options{Geometry: &Geometry{w, h, c, offset}} }
	tests := map[string]struct {
		file    []byte
		options Options
		facts   string
	}{
		"pam, short":       {pamOf(2, 2, 1, 255, "GRAYSCALE", []byte("abc")), Options{}, ""},
		"pam, huge":        {pamOf(1<<31-1, 1<<31-1, 65535, 65535, "", []byte("abc")), Options{Request: Request{Bands: []int{1}}}, ""},
		"pam, no width":    {[]byte("P7\nHEIGHT 1\nDEPTH 1\nMAXVAL 1\nENDHDR\na"), Options{}, "WIDTH"},
		"pam, zero":        {pamOf(0, 1, 1, 255, "", nil), Options{}, `WIDTH "0" 1 2147483647`},
		"pam, minus":       {pamOf(1, -1, 1, 255, "", nil), Options{}, `HEIGHT "-1"`},
		"pam, maxval":      {pamOf(1, 1, 1, 65536, "", nil), Options{}, `MAXVAL "65536" 1 65535`},
		"pam, depth":       {pamOf(1, 1, 65536, 255, "", nil), Options{}, `DEPTH "65536" 1 65535`},
		"pam, word":        {[]byte("P7\nWIDHT 1\n"), Options{}, `"WIDHT"`},
		"pam, cmyk":        {pamOf(1, 1, 4, 255, "CMYK", []byte("abcd")), Options{}, `TUPLTYPE "CMYK" GRAYSCALE RGB option bands`},
		"pam, 4 of what":   {pamOf(1, 1, 4, 255, "", []byte("abcd")), Options{}, "4 option bands"},
		"pam, rgb of 4":    {pamOf(1, 1, 4, 255, "RGB", []byte("abcd")), Options{}, "TUPLTYPE RGB DEPTH 4"},
		"pam, no band":     {pamOf(1, 1, 3, 255, "RGB", []byte("abc")), Options{Request: Request{Bands: []int{4}}}, "option bands 4 3"},
		"pam, comments":    {append([]byte("P7\n"), bytes.Repeat([]byte("#\n"), 1<<20)...), Options{}, "ENDHDR"},
		"png, scale":       {fixtureBytes(t, "palette8.png"), Options{Request: Request{Scale: &Scale{Min: 0, Max: 1}}}, "option scale palette"},
		"gif, scale":       {[]byte("GIF89a......"), Options{Request: Request{Scale: &Scale{Min: 0, Max: 1}}}, "option scale GIF PNG TIFF"},
		"png, page":        {fixtureBytes(t, "rgb8.png"), Options{Page: 2}, "option page 2"},
		"npy only":         {[]byte(npy.Magic), Options{}, ""},
		"npy, version":     {[]byte(npy.Magic + "\x04\x00\x00\x00"), Options{}, "4 1 3"},
		"npy, header":      {[]byte(npy.Magic + "\x02\x00\xff\xff\xff\xff"), Options{}, "4294967295"},
		"npy, short":       {[]byte(npy.Magic + "\x01\x00\xff\x00{"), Options{}, ""},
		"npy, no dict":     {npyOf("[]", nil), Options{}, ""},
		"npy, key":         {npyOf("{'descr': '|u1', 'shape': (1, 1), 'x': 1}", nil), Options{}, `"x"`},
		"npy, two keys":    {npyOf("{'descr': '|u1', 'shape': (1, 1)}", nil), Options{}, ""},
		"npy, twice":       {npyOf("{'descr': '|u1', 'descr': '|u1', 'shape': (1, 1)}", nil), Options{}, ""},
		"npy, open":        {npyOf("{'descr': '|u1', ", nil), Options{}, ""},
		"npy, after":       {npyOf("{'descr': '|u1', 'fortran_order': False, 'shape': (1, 1)} x", nil), Options{}, ""},
		"npy, records":     {npyOf("{'descr': [('a', '<f4')], 'fortran_order': False, 'shape': (1, 1)}", nil), Options{}, ""},
		"npy, complex":     {arrayOf("<c8", "(1, 1)", make([]byte, 8)), Options{}, `"<c8" numpy.astype`},
		"npy, object":      {arrayOf("|O", "(1, 1)", make([]byte, 8)), Options{}, `"|O"`},
		"npy, f3":          {arrayOf("<f3", "(1, 1)", make([]byte, 8)), Options{Request: Request{Scale: &Scale{Min: 0, Max: 1}}}, `"<f3"`},
		"npy, long":        {arrayOf("<u99999999999999999999", "(1, 1)", make([]byte, 8)), Options{}, ""},
		"npy, float":       {arrayOf("<f4", "(1, 1)", make([]byte, 8)), Options{}, "4 option scale"},
		"npy, u2":          {arrayOf("<u2", "(1, 1)", make([]byte, 8)), Options{}, "2 option scale"},
		"npy, fortran":     {npyOf("{'descr': '|u1', 'fortran_order': True, 'shape': (2, 2)}", []byte("abc")), Options{}, "short"},
		"npy, line":        {arrayOf("|u1", "(9,)", make([]byte, 9)), Options{}, "9"},
		"npy, point":       {arrayOf("|u1", "()", make([]byte, 9)), Options{}, ""},
		"npy, film":        {arrayOf("|u1", "(6, 2, 3, 4, 5)", make([]byte, 720)), Options{}, "6 2 3 4"},
		"npy, empty":       {arrayOf("|u1", "(0, 2)", nil), Options{}, "0 2"},
		"npy, deep":        {arrayOf("|u1", "(2, 1, 65536)", nil), Options{}, "65535"},
		"npy, rgba":        {arrayOf("|u1", "(1, 1, 4)", []byte("abcd")), Options{}, "4 option bands"},
		"npy, huge":        {arrayOf("<f8", "(2147483647, 2147483647, 65535)", nil), Options{Request: Request{Scale: &Scale{Min: 0, Max: 1}, Bands: []int{1}}}, ""},
		"npy, overflow":    {arrayOf("|u1", "(99999999999999999999, 1)", nil), Options{}, ""},
		"npy, dimensions":  {arrayOf("|u1", "("+strings.Repeat("1, ", 1000)+")", nil), Options{}, ""},
		"raw, short":       {[]byte("abcde"), raw(2, 1, 3, 0), "option geometry 1 6 0 5"},
		"raw, offset":      {[]byte("abcde"), raw(1, 1, 1, 6), "option geometry 1 6"},
		"raw, huge":        {[]byte("abcde"), raw(1<<31-1, 1<<31-1, 3, 1<<62), "option geometry"},
		"raw, two bands":   {[]byte("abcd"), raw(2, 1, 2, 0), "2 option bands"},
		"raw, many pixels": {make([]byte, 1<<20+1), raw(1<<20+1, 1, 1, 0), "option max-pixels 1048576"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			test.options.MaxPixels, test.options.GreyOrRGB = 1<<20, true
			if _, err := readBytes(t, test.file, test.options); !testfacts.States(err, strings.Fields(test.facts)...) {
				t.Errorf("%v, not with %s", err, test.facts)
			}
		})
	}
}

// The header is the same as numpy.save writes.
func TestNPYHeader(t *testing.T) {
	pad := func(s string, n int) string { return s + strings.Repeat(" ", n-len(s)-1) + "\n" }
	for want, o := range map[string]Output{
		npy.Magic + "\x01\x00\x76\x00" + pad("{'descr': '|u1', 'fortran_order': False, 'shape': (7, 5), }", 118): {
			Image:  metadata.Image{Width: 5, Height: 7, Channels: 1},
			Format: "npy",
		},
		npy.Magic + "\x01\x00\x76\x00" + pad("{'descr': '|u1', 'fortran_order': False, 'shape': (70, 51, 3), }", 118): {
			Image:  metadata.Image{Width: 51, Height: 70, Channels: 3},
			Format: "npy",
		},
	} {
		if got := string(o.layout().header); got != want {
			t.Errorf("%q\nnot\n%q", got, want)
		}
	}
}

// Netpbm reads our PAM files.
func TestOthersReadPAM(t *testing.T) {
	testsample.Need(t, "pamtopnm")
	eachOutput(t, []string{"pam"}, func(t *testing.T, p *pixels, format string) {
		path := filepath.Join(t.TempDir(), "out.pam")
		if err := os.WriteFile(path, write(t, p, format, false, atOnce(p)), 0o666); err != nil {
			t.Fatal(err)
		}
		cmd := exec.Command("pamtopnm", path)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readBytes(t, out, roomy); err != nil || got.width != p.width || got.height != p.height || got.channels != p.channels || !bytes.Equal(got.data, p.data) {
			t.Errorf("Netpbm read a different picture, or failed: %v", err)
		}
	})
}

// FuzzOptions reads damaged files with the options that change samples.
func FuzzOptions(f *testing.F) {
	p := draw(5, 4, 3, 1)
	for _, format := range []string{"pam", "npy", "ppm", "raw"} {
		f.Add(write(f, p, format, false, func() int { return 2 }), format == "raw", uint16(5), uint16(4), uint16(3), byte(1), false)
	}
	f.Add(arrayOf("<f4", "(2, 2, 2)", make([]byte, 32)), false, uint16(1), uint16(1), uint16(1), byte(2), true)
	f.Add(pamOf(2, 2, 4, 65535, "RGB_ALPHA", make([]byte, 32)), false, uint16(1), uint16(1), uint16(1), byte(0), true)
	f.Fuzz(func(t *testing.T, content []byte, raw bool, w, h, c uint16, band byte, scaled bool) {
		o := Options{Request: Request{MaxPixels: 1 << 16}}
		if raw {
			o.Geometry = &Geometry{1 + int(w), 1 + int(h), 1 + int(c), int64(band)}
		}
		if band > 0 {
			o.Bands = []int{int(band)}
		}
		if scaled {
			o.Scale = &Scale{Min: 0, Max: 1}
		}
		repairPNG(content)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		readBytes(t, content, o)
		runtime.ReadMemStats(&after)
		if spent, most := after.TotalAlloc-before.TotalAlloc, uint64(64<<20+4096*len(content)); spent > most {
			t.Errorf("%d bytes took %d MiB of memory", len(content), spent>>20)
		}
	})
}
