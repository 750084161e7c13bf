package raster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/raster/chunkrows"
	"halorun/internal/raster/mosaic"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// sourceCounter counts the files that a mosaic opens.
type sourceCounter struct {
	sync.Mutex
	opened     map[string]bool
	open, most int
}

type countedSource struct {
	storage.Object
	counter *sourceCounter
}

func (c *sourceCounter) Open(ctx context.Context, name string) (storage.Object, error) {
	o, err := local.Store{}.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	c.Lock()
	defer c.Unlock()
	c.opened[name], c.open, c.most = true, c.open+1, max(c.most, c.open+1)
	return countedSource{o, c}, nil
}

func (s countedSource) Close() error {
	s.counter.Lock()
	defer s.counter.Unlock()
	s.counter.open--
	return s.Object.Close()
}

// openMosaic opens a VRT for its stored samples. All sources must be closed with it.
func openMosaic(t *testing.T, path string, o Options) (*Reader, *sourceCounter, error) {
	f, err := local.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	c := &sourceCounter{opened: map[string]bool{}}
	f.Object, o.MaxPixels, o.Depth = storage.Linked(f.Object, c, path), 1<<40, DepthKeep
	r, err := Open(f, "m.vrt", o)
	if err != nil {
		f.Close()
		return nil, c, err
	}
	t.Cleanup(func() {
		r.Close()
		if c.open != 0 {
			t.Errorf("%d sources stay open", c.open)
		}
	})
	return r, c, nil
}

// readInThreads reads an image as a rank does: through a cache, with a goroutine for each run of rows.
func readInThreads(r *Reader, threads int) ([]byte, error) {
	in := r.Info()
	all := make([]byte, in.Height*in.Width*in.PixelBytes())
	rows, errs := slices.Collect(slices.Chunk(all, len(all)/in.Height)), make([]error, threads)
	cache := r.Cache([]chunkrows.Span{{Hi: in.Height}}, chunkrows.Span{Hi: in.Width}, 0)
	defer cache.Close(os.ErrClosed)
	var wg sync.WaitGroup
	for i := range threads {
		wg.Go(func() { errs[i] = cache.Take(i*in.Height/threads, rows[i*in.Height/threads:(i+1)*in.Height/threads]) })
	}
	wg.Wait()
	return all, errors.Join(errs...)
}

func TestVRTEqualsGDAL(t *testing.T) {
	count := 20
	compareWithGDAL(t, "mosaics.py", testsample.Seed(t), count, sameSamples)
}

// The seed is fixed: in about one VRT of 200, errors of rounding make GDAL take other pixels.
func TestResampledVRTEqualsGDAL(t *testing.T) {
	compareWithGDAL(t, "resampled.py", 3, 40, sameButForRounding)
}

func sameSamples(_ dtype.Type, got, want []byte) bool { return bytes.Equal(got, want) }

func sameButForRounding(kind dtype.Type, got, want []byte) bool {
	for i := 0; len(got) == len(want) && i < len(got)/kind.Bytes(); i++ {
		a, b, limit := kind.At(got, i), kind.At(want, i), 1.
		if a != math.Round(a) || b != math.Round(b) { // the source may have integers
			limit = 1e-6 * max(math.Abs(b), 1e4) // the samples have that size
		}
		if !(math.Abs(a-b) <= limit) && (a == a || b == b) {
			return false
		}
	}
	return len(got) == len(want)
}

// withMask returns samples with a mask as their alpha. mask may be nil.
func withMask(kind dtype.Type, pixels, mask []byte) (joined []byte) {
	if mask == nil {
		return pixels
	}
	size := len(pixels) / len(mask)
	for k, valid := range mask {
		joined = append(joined, pixels[k*size:][:size]...)
		joined = append(joined, kind.Sample(float64(min(valid, 1))*kind.White())...)
	}
	return joined
}

// compareWithGDAL reads the random VRTs of a script in testdata.
func compareWithGDAL(t *testing.T, script string, seed uint64, count int, agree func(kind dtype.Type, got, want []byte) bool) {
	testsample.Need(t, "python:osgeo")
	dir := t.TempDir()
	if out, err := exec.Command("/usr/bin/python3", "-B", "testdata/"+script, dir, fmt.Sprint(seed), fmt.Sprint(count)).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	random := rand.New(rand.NewPCG(seed, 0))
	for i := range count {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			file := func(name string) string { return filepath.Join(dir, fmt.Sprint(i), name) }
			want, _ := os.ReadFile(file("want.raw"))
			mask, _ := os.ReadFile(file("mask.raw"))
			r, counter, err := openMosaic(t, file("m.vrt"), Options{Request: Request{Alpha: AlphaKeep}})
			if err != nil {
				t.Fatal(err)
			}
			in := r.Info()
			want = withMask(in.Type, want, mask)
			got, err := readInThreads(r, 3)
			if err != nil || !agree(in.Type, got, want) {
				text, _ := os.ReadFile(file("m.vrt"))
				t.Fatalf("other samples than GDAL's: %v\n%s", err, text)
			}
			x, y, size := random.IntN(in.Width), random.IntN(in.Height), in.PixelBytes()
			n := size * (1 + random.IntN(in.Width-x))
			part := slices.Collect(slices.Chunk(make([]byte, n*(1+random.IntN(in.Height-y))), n))
			err = r.ReadPart(x, y, part)
			for k, row := range part {
				if err != nil || !bytes.Equal(row, got[((y+k)*in.Width+x)*size:][:n]) {
					t.Fatalf("row %d depends on the window: %v", y+k, err)
				}
			}
			checkEmptySpace(t, "m.vrt", r)
			f, _ := local.OpenInput(t.Context(), file("m.vrt"))
			defer f.Close()
			scope, err := ScopeOf(f)
			for name := range counter.opened {
				if err != nil || !slices.Contains(scope.Names, filepath.Base(name)) {
					t.Errorf("the scope lacks %s: %v", name, err)
				}
			}
		})
	}
}

// sourceXML places a grey file of the given size.
func sourceXML(name string, x, y, width, height, block int) string {
	return fmt.Sprintf(`<SimpleSource><SourceFilename relativeToVRT="1">%s</SourceFilename>
		<SourceProperties RasterXSize="%d" RasterYSize="%d" DataType="Byte" BlockXSize="%[2]d" BlockYSize="%[4]d"/>
		<SrcRect xOff="0" yOff="0" xSize="%[2]d" ySize="%[3]d"/><DstRect xOff="%[5]d" yOff="%[6]d" xSize="%[2]d" ySize="%[3]d"/></SimpleSource>`,
		name, width, height, block, x, y)
}

func writeVRT(t *testing.T, path string, width, height int, head, sources string) string {
	text := fmt.Sprintf(`<VRTDataset rasterXSize="%d" rasterYSize="%d">%s<VRTRasterBand dataType="Byte">%s</VRTRasterBand></VRTDataset>`, width, height, head, sources)
	if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

func gdalTool(t *testing.T, dir string, args ...string) string {
	testsample.Need(t, args[0])
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return string(out)
}

func TestVRTDecodesOnce(t *testing.T) {
	const maxParked = 100 // open members of a mosaic
	const width, height, across = 20, 200, maxParked + 30
	dir, tile := t.TempDir(), make([]byte, width*height)
	for i := range tile {
		tile[i] = byte(i / 7)
	}
	os.WriteFile(filepath.Join(dir, "a.pgm"), append(fmt.Appendf(nil, "P5 %d %d 255\n", width, height), tile...), 0o666)
	gdalTool(t, dir, "gdal_translate", "-co", "COMPRESS=PACKBITS", "-co", "BLOCKYSIZE=64", "a.pgm", "a.tif")
	gdalTool(t, dir, "gdal_translate", "a.pgm", "a.png")
	for _, kind := range []string{"tif", "png"} {
		var sources strings.Builder
		for i := range 2 * across {
			name := fmt.Sprint(i, ".", kind)
			os.Link(filepath.Join(dir, "a."+kind), filepath.Join(dir, name))
			sources.WriteString(sourceXML(name, i%across*width, 5+i/across*height, width, height, 64))
		}
		path := writeVRT(t, filepath.Join(dir, "m.vrt"), across*width, 5+2*height, "", sources.String())
		for _, memory := range []int64{0, 128 << 10} {
			r, counter, err := openMosaic(t, path, Options{Request: Request{Limits: source.Limits{Memory: memory, Scratch: scratch.In(dir)}}})
			if err != nil || len(counter.opened) > 0 {
				t.Fatalf("%v; opened %v", err, counter.opened)
			}
			rows := slices.Collect(slices.Chunk(make([]byte, 47*across*width), across*width))
			for y := 0; y < 5+2*height; y += len(rows) {
				rows = rows[:min(len(rows), 5+2*height-y)]
				if err := r.ReadRows(y, rows); err != nil {
					t.Fatal(err)
				}
				if last := y + len(rows) - 1; !bytes.Equal(rows[last-y], bytes.Repeat(tile[(last-5)%height*width:][:width], across)) {
					t.Fatalf("%s: row %d is wrong", kind, last)
				} else if last < height && len(counter.opened) != across {
					t.Fatalf("%s: %d sources were opened for the upper rows", kind, len(counter.opened))
				}
			}
			if want := int64(2 * across * width * height); r.Decoded() != want || counter.most > maxParked+1 {
				t.Errorf("%s, memory %d: decoded %d pixels of %d, with %d open files", kind, memory, r.Decoded(), want, counter.most)
			}
		}
	}
}

func TestResampledVRTDecodesOnce(t *testing.T) {
	const width, height = 700, 400
	dir := t.TempDir()
	save(t, dir+"/a.png", written(t, Output{Image: metadata.Image{Width: width, Height: height, Channels: 1}, Format: "png"}, make([]byte, width*height)))
	gdalTool(t, dir, "gdal_translate", "-co", "COMPRESS=PACKBITS", "-co", "BLOCKYSIZE=100", "a.png", "a.tif")
	writeVRT(t, dir+"/a.vrt", width, height, "", sourceXML("a.tif", 0, 0, width, height, 100))
	for _, name := range []string{"a.png", "a.tif", "a.vrt"} {
		for how, by := range map[string]float64{"cubic": 1.6, "bilinear": 0.3, "average": 0.413} {
			from := fmt.Sprintf(`<SimpleSource resampling="%s"><SourceFilename relativeToVRT="1">%s</SourceFilename>
				<SrcRect xOff="0" yOff="0" xSize="%d" ySize="%d"/><DstRect xOff="0.5" yOff="0.5" xSize="%g" ySize="%g"/></SimpleSource>`,
				how, name, width, height, by*width, by*height)
			across, down := int(by*width)+2, int(by*height)+2
			r, _, err := openMosaic(t, writeVRT(t, dir+"/m.vrt", across, down, "", from), Options{})
			rows := slices.Collect(slices.Chunk(make([]byte, 23*across), across))
			for y := 0; err == nil && y < down; y += len(rows) {
				err = r.ReadRows(y, rows[:min(len(rows), down-y)])
			}
			if err != nil {
				t.Fatal(err)
			} else if r.Decoded() != width*height {
				t.Errorf("%s of %s: decoded %d pixels of %d", how, name, r.Decoded(), width*height)
			}
		}
	}
}

// The spill buffer keeps no rows of streams, so a mosaic of them needs no temporary file.
func TestVRTOfStreamsKeepsFewRows(t *testing.T) {
	const width, height = 1024, 600
	dir, o := t.TempDir(), Output{Image: metadata.Image{Width: width, Height: height, Channels: 1}, Format: "png"}
	save(t, dir+"/a.png", written(t, o, make([]byte, width*height)))
	path := writeVRT(t, dir+"/m.vrt", width, height, "", sourceXML("a.png", 0, 0, width, height, 1))
	r, _, err := openMosaic(t, path, Options{})
	if err != nil {
		t.Fatal(err)
	}
	rows := r.Reading().Chunks.Height
	if err := r.ReadRows(0, slices.Collect(slices.Chunk(make([]byte, rows*width), width))); err != nil || r.Decoded() > 32*width {
		t.Errorf("%v; decoded %d rows", err, r.Decoded()/width)
	}
}

func TestVRTWithOverviewsThatLackItsMask(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(dir+"/a.pgm", append([]byte("P5 8 8 255\n"), bytes.Repeat([]byte{0, 0, 0, 0, 5, 5, 5, 5}, 8)...), 0o666)
	gdalTool(t, dir, "gdal_translate", "--config", "GDAL_TIFF_INTERNAL_MASK", "YES", "-mask", "1", "a.pgm", "a.tif")
	gdalTool(t, dir, "gdaladdo", "--config", "GDAL_TIFF_INTERNAL_MASK", "NO", "a.tif", "2")
	for _, how := range []string{"nearest", "average"} {
		band := `<NoDataValue>9</NoDataValue><ComplexSource resampling="` + how + `"><SourceFilename relativeToVRT="1">a.tif</SourceFilename>
			<SrcRect xOff="0" yOff="0" xSize="8" ySize="8"/><DstRect xOff="0" yOff="0" xSize="2" ySize="1"/><UseMaskBand>true</UseMaskBand></ComplexSource>`
		r, _, err := openMosaic(t, writeVRT(t, dir+"/m.vrt", 2, 1, "", band), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readInThreads(r, 1); string(got) != "\x09\x05" {
			t.Errorf("%s: %q, %v", how, got, err)
		}
	}
}

func TestVRTSaysWhereGDALDiffers(t *testing.T) {
	for _, c := range []struct{ name, to, want string }{
		{"a.vrt", `xOff="1.3" yOff="0" xSize="8" ySize="8"`, "inner VRT"}, {"a.vrt", `xOff="1" yOff="0" xSize="8" ySize="8"`, ""},
		{"a.tif", `xOff="0" yOff="0" xSize="4" ySize="4"`, "JPEG"}, {"a.tif", `xOff="1.3" yOff="0" xSize="8" ySize="8"`, ""},
	} {
		from := strings.Replace(sourceXML(c.name, 1, 0, 8, 8, 8), `xOff="1" yOff="0" xSize="8" ySize="8"`, c.to, 1)
		r, _, err := openMosaic(t, writeVRT(t, t.TempDir()+"/m.vrt", 10, 8, "", from), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got := strings.Join(r.Info().Notices.Lines(), ""); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s at %s: %q", c.name, c.to, got)
		}
	}
}

func TestVRTNamesBadSources(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "a.pgm"), []byte("P5 2 2 255\nabcd"), 0o666)
	os.WriteFile(filepath.Join(dir, "deep.pgm"), []byte("P5 2 2 65535\naabbccdd"), 0o666)
	os.WriteFile(filepath.Join(dir, "short.pgm"), []byte("P5 2 2 255\na"), 0o666)
	for sources, facts := range map[string][]string{
		sourceXML("gone.tif", 0, 0, 2, 2, 1):  {"gone.tif", "exist"},
		sourceXML("a.pgm", 0, 0, 3, 2, 1):     {"a.pgm", "2×2", "3×2"},
		sourceXML("deep.pgm", 0, 0, 2, 2, 1):  {"deep.pgm", "uint16", "uint8"},
		sourceXML("short.pgm", 0, 0, 2, 2, 1): {"short.pgm"},
		sourceXML("m.vrt", 0, 0, 2, 2, 1):     {fmt.Sprint(mosaic.MaxNesting)},
		strings.Replace(sourceXML("a.pgm", 0, 0, 2, 2, 1), "<SrcRect", "<SourceBand>2</SourceBand><SrcRect", 1): {"a.pgm", "band 2"},
	} {
		r, _, err := openMosaic(t, writeVRT(t, filepath.Join(dir, "m.vrt"), 2, 2, "", sources), Options{})
		if err == nil {
			_, err = readInThreads(r, 1)
		}
		if !testfacts.States(err, facts...) || !errors.As(err, new(*InputError)) {
			t.Errorf("%v lacks one of %q", err, facts)
		}
	}
}

func TestVRTNamesInWorkingDirectory(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "a.pgm"), []byte("P5 2 2 255\nabcd"), 0o666)
	path := writeVRT(t, filepath.Join(t.TempDir(), "m.vrt"), 2, 2, "", `<SimpleSource><SourceFilename>a.pgm</SourceFilename></SimpleSource>`)
	f, _ := local.Open(t.Context(), path)
	f.Object = storage.LinkedIn(dir, f.Object, local.Store{}, path)
	r, err := Open(f, path, Options{Request: Request{MaxPixels: 4}})
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	if got := readAll(t, r).data; string(got) != "abcd" {
		t.Errorf("%q", got)
	}
}

func TestVRTConvertsSamples(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "a.pgm"), []byte("P5 4 1 255\n\x00\x01\x03\xc8"), 0o666)
	for parts, want := range map[string]string{
		"<ScaleRatio>1.5</ScaleRatio><ScaleOffset>-2</ScaleOffset>": "\x00\x00\x03\xff",
		"<LUT>1:10,5:20</LUT>":            "\x0a\x0a\x0f\x14",
		"<NODATA>3</NODATA>":              "\x00\x01\x09\xc8",
		"<NODATA>-9999</NODATA>":          "\x00\x01\x03\xc8",
		"<SourceBand>mask,1</SourceBand>": "\xff\xff\xff\xff",
	} {
		band := `<NoDataValue>9</NoDataValue><ComplexSource><SourceFilename relativeToVRT="1">a.pgm</SourceFilename>` + parts + "</ComplexSource>"
		r, _, err := openMosaic(t, writeVRT(t, filepath.Join(dir, "m.vrt"), 4, 1, "", band), Options{})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readInThreads(r, 1); string(got) != want {
			t.Errorf("%s: %q, %v; want %q", parts, got, err, want)
		}
	}
}

func TestVRTKeepsItsPlace(t *testing.T) {
	const degrees = `GEOGCS["WGS 84",DATUM["WGS_1984",SPHEROID["WGS 84",6378137,298.257223563]],PRIMEM["Greenwich",0],UNIT["degree",0.0174532925199433],AUTHORITY["EPSG","4326"]]`
	const own = `PROJCS["own",` + degrees + `,PROJECTION["Sinusoidal"],PARAMETER["longitude_of_center",17.25],UNIT["metre",1]]`
	dir := t.TempDir()
	for srs, fact := range map[string]string{degrees: `ID["EPSG",4326]`, own: "17.25"} {
		head := "<SRS>" + srs + `</SRS><GeoTransform>5,2,0,50,0,-2</GeoTransform><Metadata><MDI key="AREA_OR_POINT">Point</MDI></Metadata>`
		band := "<Description>a &amp; b</Description><NoDataValue>9</NoDataValue><Scale>0.125</Scale>"
		r, _, err := openMosaic(t, writeVRT(t, filepath.Join(dir, "m.vrt"), 1, 1, head, band), Options{})
		if err != nil {
			t.Fatal(err)
		}
		o := outputOf(1, 1, 1, "tiff", DefaultQuality)
		o.Carry(r.Info(), metadata.Identity, false)
		file, _ := o.Writes().Header(o)
		os.WriteFile(filepath.Join(dir, "o.tif"), append(file, 9), 0o666)
		if info := gdalTool(t, dir, "gdalinfo", "o.tif"); !testfacts.States(errors.New(strings.ReplaceAll(info, "\n", " ")), fact, "(5.000000000000000,50.000000000000000)", "a & b", "Value=9", "0.125") {
			t.Error(info)
		}
	}
}

// Each band of a VRT has its own nodata value, and the mask of its only band is that of the image.
func TestVRTMissingSamples(t *testing.T) {
	dir := t.TempDir()
	os.WriteFile(filepath.Join(dir, "a.pgm"), []byte("P5 3 1 255\n\x00\x01\x02"), 0o666)
	from := sourceXML("a.pgm", 0, 0, 3, 1, 1)
	two := "<NoDataValue>0</NoDataValue>" + from + "</VRTRasterBand><VRTRasterBand><NoDataValue>1</NoDataValue>" + from
	masked := from + "<MaskBand><VRTRasterBand>" + from + "</VRTRasterBand></MaskBand>"
	for _, c := range []struct {
		bands        string
		o            Options
		want, nodata string
	}{
		{two, Options{}, "\xff\x00\x01\xff\x02\x02", "255"},
		{two, Options{Request: Request{Bands: []int{2}, Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll}}}, "\x00\x01\x02", "1"},
		{two, Options{Request: Request{Nodata: NodataNone}}, "\x00\x00\x01\x01\x02\x02", ""},
		{masked, Options{Request: Request{Policy: samples.Policy{Missing: samples.HeedAll, Mask: samples.MaskAsValue}}}, "\xff\x01\x02", "255"},
		{masked, Options{Request: Request{Nodata: NodataNone, Alpha: AlphaKeep}}, "\x00\x01\x02", ""},
	} {
		r, _, err := openMosaic(t, writeVRT(t, filepath.Join(dir, "m.vrt"), 3, 1, "", c.bands), c.o)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readInThreads(r, 1); string(got) != c.want || string(r.Info().Nodata) != c.nodata {
			t.Errorf("%+v: %q with nodata %q, %v; want %q with %q", c.o, got, r.Info().Nodata, err, c.want, c.nodata)
		}
	}
}
