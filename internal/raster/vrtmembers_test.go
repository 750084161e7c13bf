package raster

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/color"
	"image/gif"
	"io"
	"io/fs"
	"maps"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"halorun/internal/raster/chunkrows"
	"halorun/internal/rowbuf"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels/dtype"
)

// recordedMosaics returns the files of testdata/make_mosaics.py.
func recordedMosaics(t *testing.T) *linkedFiles {
	packed, err := os.ReadFile("testdata/mosaics.tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	z, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	s := &linkedFiles{files: make(map[string][]byte)}
	for archive := tar.NewReader(z); err == nil; {
		var h *tar.Header
		if h, err = archive.Next(); err == nil {
			s.files[h.Name], err = io.ReadAll(archive)
		}
	}
	if err != io.EOF {
		t.Fatal(err)
	}
	return s
}

// readMosaic returns the stored samples of a VRT. It reads the lower rows first.
func readMosaic(f storage.File, o Request) (Info, []byte, error) {
	o.MaxPixels, o.Depth = 1<<24, DepthKeep
	r, err := Open(f, "m.vrt", Options{Request: o})
	if err != nil {
		return Info{}, nil, err
	}
	defer r.Close()

	in := r.Info()
	rows, half := rowbuf.New(in.Height, in.Width*in.PixelBytes()), in.Height/2
	if err = r.ReadRows(half, rows[half:]); err == nil && half > 0 {
		err = r.ReadRows(0, rows[:half])
	}
	return in, rowbuf.Join(rows), err
}

// memberStore serves the files of a mosaic from memory, in any folder.
type memberStore struct {
	linkedFiles
	// before is called with the name of a file when it is opened or read, and may refuse that.
	before func(name string) error
}

type memberFile struct {
	storage.Object
	before func() error
	failed atomic.Pointer[error]
}

func newMemberStore(files map[string][]byte) *memberStore {
	return &memberStore{linkedFiles: linkedFiles{files: files}, before: func(string) error { return nil }}
}

func (s *memberStore) Open(ctx context.Context, name string) (storage.Object, error) {
	if err := s.before(name); err != nil {
		return nil, err
	}
	o, err := s.linkedFiles.Open(ctx, name[strings.LastIndex(name, "/")+1:])
	if err != nil {
		return nil, err
	}
	return &memberFile{Object: o, before: func() error { return s.before(name) }}, nil
}

// Failure is what storage.Failure returns.
func (f *memberFile) Failure() error {
	if err := f.failed.Load(); err != nil {
		return *err
	}
	return nil
}

func (f *memberFile) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if err := f.before(); err != nil {
		f.failed.Store(&err)
		return 0, err
	}
	return f.Object.ReadAt(ctx, at, bufs...)
}

// vrt returns a VRT that lies in a folder of the store.
func (s *memberStore) vrt(folder, text string) storage.File {
	name := folder + "m.vrt"
	own := &linkedFiles{files: map[string][]byte{name: []byte(text)}}
	return storage.File{Context: context.Background(), Object: storage.Linked(linkedFile{own, name}, s, name)}
}

// folderOf returns a store with the files of one folder.
func folderOf(s *linkedFiles, folder string) *memberStore {
	files := map[string][]byte{}
	for name, content := range s.files {
		if rest, ok := strings.CutPrefix(name, folder+"/"); ok {
			files[rest] = content
		}
	}
	return newMemberStore(files)
}

func datasetXML(width, height int, bands ...string) string {
	return fmt.Sprintf(`<VRTDataset rasterXSize="%d" rasterYSize="%d">%s</VRTDataset>`, width, height, strings.Join(bands, ""))
}

func bandXML(kind, colour, content string) string {
	return fmt.Sprintf(`<VRTRasterBand dataType="%s"><ColorInterp>%s</ColorInterp>%s</VRTRasterBand>`, kind, colour, content)
}

// Each kind of mask, level and resampling gives the samples that GDAL has read.
func TestVRTEqualsRecordedGDAL(t *testing.T) {
	s, weighs := recordedMosaics(t), regexp.MustCompile(`bilinear|cubic|[aA]verage`)
	for _, name := range slices.Sorted(maps.Keys(s.files)) {
		stem, isCase := strings.CutSuffix(name, ".raw")
		if !isCase {
			continue
		}
		agree := sameSamples
		if weighs.Match(s.files[stem+".vrt"]) {
			agree = sameButForRounding
		}
		in, got, err := readMosaic(s.root(stem+".vrt"), Request{Alpha: AlphaKeep})
		switch {
		case strings.HasPrefix(stem, "palette/") && strings.Contains(stem, "average"):
			if !testfacts.States(err, "a.tif", "-r nearest") {
				t.Errorf("%s averages the indexes of a palette: %v", stem, err)
			}
		case err != nil:
			t.Errorf("%s: %v", stem, err)
		case !agree(in.Type, got, withMask(in.Type, s.files[name], s.files[stem+".mask"])):
			t.Errorf("%s has other samples than in GDAL", stem)
		}
	}
}

// A mask or a level that cannot be read is never taken for one that does not exist.
func TestVRTReportsEachFailureOfItsStore(t *testing.T) {
	all := recordedMosaics(t)
	for _, c := range []string{
		"msk/masked-same", "alpha/masked-same", "ovrs/plain-nearest", "mask-levels-bare/masked-nearest", "png-nodata/masked-same",
		"rgb-vrt/last-same",
	} {
		folder, stem, _ := strings.Cut(c, "/")
		s := folderOf(all, folder)
		for failing := int64(1); ; failing++ {
			var calls atomic.Int64
			s.before = func(string) error {
				if calls.Add(1) == failing {
					return fs.ErrPermission
				}
				return nil
			}
			_, got, err := readMosaic(s.vrt("", string(s.files[stem+".vrt"])), Request{})
			if err == nil && !bytes.Equal(got, s.files[stem+".raw"]) {
				t.Errorf("%s: the failure of call %d gives other samples", c, failing)
			}
			if err != nil && !errors.Is(err, fs.ErrPermission) {
				t.Errorf("%s: the failure of call %d became %v", c, failing, err)
			}
			if open := s.open.Swap(0); open != 0 {
				t.Errorf("%s: after the failure of call %d, %d files stay open", c, failing, open)
			}
			if failing > calls.Load() {
				break
			}
		}
	}
}

// Web servers may deny access to missing files. A signature is valid only for its own file.
func TestVRTOnTheWebNeedsNoMask(t *testing.T) {
	const site = "https://maps.invalid/"
	s := folderOf(recordedMosaics(t), "grey")
	text, want := string(s.files["masked-nearest.vrt"]), s.files["masked-nearest.raw"]

	var denied string
	s.before = func(name string) error {
		if name == site+denied || s.files[strings.TrimPrefix(name, site)] == nil {
			return fs.ErrPermission
		}
		return nil
	}
	if _, got, err := readMosaic(s.vrt(site, text), Request{}); err != nil || !bytes.Equal(got, want) {
		t.Errorf("without access to a mask: %v, %v", got, err)
	}
	denied = "a.tif"
	if _, _, err := readMosaic(s.vrt(site, text), Request{}); !errors.Is(err, fs.ErrPermission) {
		t.Errorf("without access to the source: %v", err)
	}

	s.before = func(name string) error {
		if name != site+"a.tif" {
			t.Errorf("%s was requested", name)
		}
		return nil
	}
	_, got, err := readMosaic(s.vrt(site, strings.Replace(text, "a.tif", site+"a.tif?sig=secret", 1)), Request{})
	if err != nil || !bytes.Equal(got, want) {
		t.Errorf("with a signature: %v, %v", got, err)
	}
}

// Prefetch opens the members at addresses that an area shows, and only those.
func TestVRTPrefetchesVisibleMembers(t *testing.T) {
	tile := []byte("P5 2 2 255\nabcd")
	sources := sourceXML("hidden.pgm", 0, 0, 2, 2, 1) + sourceXML("a.pgm", 0, 0, 2, 2, 1) + sourceXML("b.pgm", 2, 0, 2, 2, 1) +
		sourceXML("gone.pgm", 4, 0, 2, 2, 1) + sourceXML("beside.pgm", 6, 0, 2, 2, 1)
	for folder, want := range map[string][]string{"s3://bucket/": {"a.pgm", "b.pgm", "gone.pgm"}, "": nil} {
		s := newMemberStore(map[string][]byte{"hidden.pgm": tile, "a.pgm": tile, "b.pgm": tile, "beside.pgm": tile})
		var mu sync.Mutex
		asked := map[string]bool{}
		s.before = func(name string) error {
			mu.Lock()
			defer mu.Unlock()
			asked[strings.TrimPrefix(name, folder)] = true
			return nil
		}
		r := opened(t)(Open(s.vrt(folder, datasetXML(8, 2, bandXML("Byte", "Gray", sources))), "m.vrt", unlimitedVRT))

		var ahead storage.Prefetch
		r.source.Prefetch(image.Rect(0, 0, 6, 2), &ahead)
		ahead.Start()
		ahead.Settle()
		mu.Lock()
		got := slices.Sorted(maps.Keys(asked))
		mu.Unlock()
		if !slices.Equal(got, want) {
			t.Errorf("in %q, %v were opened; want %v", folder, got, want)
		}
		row := make([]byte, 4)
		if err := r.ReadPart(0, 1, [][]byte{row}); err != nil || string(row) != "cdcd" {
			t.Errorf("in %q: %q, %v", folder, row, err)
		}
		ahead.End()
	}
}

var unlimitedVRT = Options{Request: Request{MaxPixels: 1 << 30}}

func greyFile(t *testing.T, format string, width, height int, kind dtype.Type) []byte {
	o := outputOf(width, height, 1, format, DefaultQuality)
	o.Type = kind
	return written(t, o, make([]byte, width*height*kind.Bytes()))
}

func TestVRTRefusesMembersThatItWouldMisread(t *testing.T) {
	const masked = `<ComplexSource><SourceFilename relativeToVRT="1">a</SourceFilename><UseMaskBand>true</UseMaskBand></ComplexSource>`
	grey, jpeg := greyFile(t, "png", 4, 4, dtype.Uint8), greyFile(t, "jpeg", 4, 4, dtype.Uint8)
	endingWith := func(offset int) []byte {
		return binary.LittleEndian.AppendUint32(slices.Concat(jpeg, []byte("\xff\xd9 mask")), uint32(offset))
	}
	gifOf := func(frame image.Rectangle) []byte {
		var file bytes.Buffer
		colours := color.Palette{color.Black, color.White}
		all := &gif.GIF{Image: []*image.Paletted{image.NewPaletted(frame, colours)}, Delay: []int{0}}
		all.Config = image.Config{ColorModel: colours, Width: 4, Height: 4}
		if err := gif.EncodeAll(&file, all); err != nil {
			t.Fatal(err)
		}
		return file.Bytes()
	}
	for name, c := range map[string]struct {
		file, mask []byte
		refusal    string
	}{
		"a mask":                      {grey, grey, ""},
		"a mask of another size":      {grey, greyFile(t, "png", 4, 5, dtype.Uint8), ".msk"},
		"a mask of another type":      {grey, greyFile(t, "png", 4, 4, dtype.Uint16), ".msk"},
		"a mask that is not an image": {grey, []byte("text"), ".msk"},
		"a JPEG with a mask":          {endingWith(len(jpeg)), nil, "gdal_translate"},
		"a JPEG with other bytes":     {endingWith(len(jpeg) + 1), nil, ""},
		"a GIF":                       {gifOf(image.Rect(0, 0, 4, 4)), nil, ""},
		"a GIF with a small frame":    {gifOf(image.Rect(1, 1, 3, 3)), nil, "gdal_translate"},
	} {
		s := newMemberStore(map[string][]byte{"a": c.file})
		if c.mask != nil {
			s.files["a.msk"] = c.mask
		}
		_, _, err := readMosaic(s.vrt("", datasetXML(4, 4, bandXML("Byte", "Gray", masked))), Request{})
		if c.refusal == "" && err != nil || c.refusal != "" && !testfacts.States(err, c.refusal) {
			t.Errorf("%s: %v", name, err)
		}
		if open := s.open.Load(); open != 0 {
			t.Errorf("%s: %d files stay open", name, open)
		}
	}
}

// A stream is opened again for each reading.
func TestVRTNoticesAReplacedMember(t *testing.T) {
	const from = `<SimpleSource><SourceFilename relativeToVRT="1">a.png</SourceFilename></SimpleSource>`
	original := greyFile(t, "png", 4, 4, dtype.Uint16)
	for name, c := range map[string]struct {
		file    []byte
		refused bool
	}{
		"the same":   {original, false},
		"higher":     {greyFile(t, "png", 4, 5, dtype.Uint16), true},
		"fewer bits": {greyFile(t, "png", 4, 4, dtype.Uint8), true},
		"removed":    {nil, true},
	} {
		s := newMemberStore(map[string][]byte{"a.png": original})
		r := opened(t)(Open(s.vrt("", datasetXML(4, 4, bandXML("Byte", "Gray", from))), "m.vrt", unlimitedVRT))
		if err := r.ReadRows(0, rowbuf.New(4, 4)); err != nil {
			t.Fatal(err)
		}

		if s.files["a.png"] = c.file; c.file == nil {
			delete(s.files, "a.png")
		}
		err := r.ReadRows(0, rowbuf.New(4, 4))
		if testfacts.States(err, "a.png") != c.refused || testfacts.States(err, "exist") != (c.file == nil) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Members are opened only if they show, and few stay open.
func TestVRTOpensFewMembers(t *testing.T) {
	const maxParked, across = 100, 120
	s := newMemberStore(map[string][]byte{})
	var most atomic.Int64
	s.before = func(string) error {
		most.Store(max(most.Load(), s.open.Load()))
		return nil
	}
	shown, want := sourceXML("hidden.pgm", 1, 0, 3, 2, 1)+sourceXML("beside.pgm", across, 0, 1, 2, 1), make([]byte, 2*across)
	for x := range across {
		name := fmt.Sprint(x, ".pgm")
		s.files[name], want[x], want[across+x] = append([]byte("P5 1 2 255\n"), byte(x), 7), byte(x), 7
		shown += sourceXML(name, x, 0, 1, 2, 1)
	}
	text := datasetXML(across, 2, bandXML("Byte", "Gray", shown), bandXML("Byte", "Gray", sourceXML("unread.pgm", 0, 0, 3, 2, 1)))
	if _, got, err := readMosaic(s.vrt("", text), Request{Bands: []int{1}}); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
	if most.Load() > maxParked+1 || s.open.Load() != 0 {
		t.Errorf("%d files were open at once, and %d stay open", most.Load(), s.open.Load())
	}
}

// A stream goes on where it was, and begins again only for rows above that.
func TestVRTKeepsTheDecoderOfAStream(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(2)) // the pool needs room for a decoder for each
	const width, height, rows = 8, 1024, 32
	s := newMemberStore(map[string][]byte{"a.png": greyFile(t, "png", width, height, dtype.Uint8)})
	text := datasetXML(width, height, bandXML("Byte", "Gray", sourceXML("a.png", 0, 0, width, height, 1)))
	r := opened(t)(Open(s.vrt("", text), "m.vrt", unlimitedVRT))
	for _, c := range []struct{ y, decoded, open int }{
		{0, rows, 1}, {3 * rows, 4 * rows, 1}, {0, 5 * rows, 2}, {4 * rows, 6 * rows, 2}, {rows, 7 * rows, 2},
		{height - rows, height + 2*rows, 1},
	} {
		if err := r.ReadRows(c.y, rowbuf.New(rows, width)); err != nil {
			t.Fatal(err)
		}
		if r.Decoded() != int64(c.decoded*width) || s.open.Load() != int64(c.open) {
			t.Errorf("after row %d, %d rows were decoded and %d files are open; want %+v", c.y, r.Decoded()/width, s.open.Load(), c)
		}
	}
}

func TestVRTHasTheChunksOfItsFirstMember(t *testing.T) {
	const side = 1 << 16 // so that chunk rows are worth halving
	strips := sourceXML("a.tif", 0, 0, 600, 600, 512)
	for name, c := range map[string]struct {
		sources string
		want    chunkrows.Grid
	}{
		"none":                   {"", chunkrows.Grid{Width: 256, Height: 256}},
		"strips":                 {strips, chunkrows.Grid{Width: 600, Height: 512}},
		"strips out of step":     {sourceXML("a.tif", 0, 1, 600, 600, 512), chunkrows.Grid{Width: 600, Height: 128}},
		"strips of two heights":  {strips + sourceXML("b.tif", 0, 0, 9, 9, 5), chunkrows.Grid{Width: 600, Height: 128}},
		"strips of unknown size": {sourceXML("a.tif", 0, 0, 600, 600, 0), chunkrows.Grid{Width: 256, Height: 128}},
		"a stream":               {sourceXML("a.png", 0, 0, 600, 600, 1), chunkrows.Grid{Width: 256, Height: 32}},
		"a low stream":           {sourceXML("a.png", 0, 0, 600, 60, 1), chunkrows.Grid{Width: 256, Height: 128}},
	} {
		text := datasetXML(side, 1024, bandXML("Byte", "Gray", c.sources))
		r := opened(t)(Open(newMemberStore(nil).vrt("", text), "m.vrt", unlimitedVRT))
		if got := r.Reading().Chunks; got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

// A pixel without a source has the nodata values of the bands, which the types of these decide.
func TestVRTWithBandsOfAnyType(t *testing.T) {
	const palette = `<ColorTable><Entry c1="1" c2="2" c3="3" c4="255"/></ColorTable>`
	filled := func(kind, colour, value string) string {
		return bandXML(kind, colour, "<NoDataValue>"+value+"</NoDataValue>")
	}
	rounded, indexes := dtype.NodataOf(1<<53), bandXML("Byte", "Palette", palette)
	opaque := bandXML("Byte", "Alpha", sourceXML("white.pgm", 0, 0, 1, 1, 1))
	for name, c := range map[string]struct {
		bands   []string
		want    any
		alpha   bool
		nodata  dtype.Nodata
		notices []string
	}{
		"int64":  {bands: []string{filled("Int64", "Gray", "9007199254740993")}, want: int64(1<<53 + 1), nodata: rounded},
		"uint64": {bands: []string{filled("UInt64", "Gray", "9007199254740993")}, want: uint64(1<<53 + 1), nodata: rounded},
		"two floats": {
			bands: []string{filled("Float32", "Gray", "0.1"), filled("Float64", "Gray", "0.10000000149011612")},
			want:  [2]float64{float64(float32(0.1)), float64(float32(0.1))}, nodata: "0.10000000149011612",
		},
		"a double":       {bands: []string{filled("Float64", "Gray", "0.1")}, want: 0.1, nodata: "0.1"},
		"alpha":          {bands: []string{bandXML("Byte", "Gray", ""), opaque}, want: [2]byte{0, 255}, alpha: true},
		"alpha first":    {bands: []string{opaque, bandXML("Byte", "Gray", "")}, want: [2]byte{255, 0}},
		"narrower alpha": {[]string{bandXML("UInt16", "Gray", ""), opaque}, [2]uint16{0, 65535}, true, "", []string{"uint16 65535"}},
		"a palette":      {bands: []string{indexes}, want: [3]byte{1, 2, 3}, notices: []string{"bands=1"}},
		"a palette among bands": {
			bands: []string{indexes, bandXML("Byte", "Gray", "")}, want: [2]byte{},
			notices: []string{"palette"},
		},
	} {
		s := newMemberStore(map[string][]byte{"white.pgm": []byte("P5 1 1 255\n\xff")})
		in, got, err := readMosaic(s.vrt("", datasetXML(1, 1, c.bands...)), Request{Alpha: AlphaKeep})
		if want, _ := binary.Append(nil, binary.LittleEndian, c.want); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: %v, %v; want %v", name, got, err, want)
		}
		if in.Alpha != c.alpha || in.Nodata != c.nodata || !testfacts.StateEach(in.Notices.Lines(), c.notices...) {
			t.Errorf("%s: alpha %v, nodata %q, notices %q", name, in.Alpha, in.Nodata, in.Notices.Lines())
		}
	}
}

// Only grey and RGB of up to 16 bits can be shown without further options.
func TestWhichVRTsAreGreyOrRGB(t *testing.T) {
	for _, c := range []struct{ bands, needs string }{
		{"Byte:Gray", ""}, {"UInt16:Gray", ""}, {"Int16:Gray", "scale"}, {"Byte:Gray UInt16:Alpha", ""},
		{"Byte:Gray Byte:Gray", "bands"}, {"Byte:Gray Byte:Gray Byte:Gray", ""}, {"UInt16:Red UInt16:Green UInt16:Blue", ""},
		{"UInt16:Gray UInt16:Gray UInt16:Gray", "bands"}, {"Byte:Red Byte:Green Byte:Blue Byte:Alpha", ""},
		{"Byte:Red Byte:Alpha Byte:Green Byte:Blue", "bands"},
	} {
		var bands []string
		for band := range strings.FieldsSeq(c.bands) {
			kind, colour, _ := strings.Cut(band, ":")
			bands = append(bands, bandXML(kind, colour, ""))
		}
		_, _, err := readMosaic(newMemberStore(nil).vrt("", datasetXML(1, 1, bands...)), Request{GreyOrRGB: true})
		if c.needs == "" && err != nil || c.needs != "" && !testfacts.States(err, c.needs) {
			t.Errorf("%s: %v", c.bands, err)
		}
	}
}
