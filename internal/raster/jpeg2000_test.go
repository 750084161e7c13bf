package raster

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/jpeg"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/sizing"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// translated returns a file that GDAL has made. JPEG 2000 is lossless.
func translated(t *testing.T, from, name, options string) string {
	t.Helper()
	testsample.Need(t, "gdal_translate")
	if strings.HasSuffix(name, ".jp2") {
		options += " -of JP2OpenJPEG -co REVERSIBLE=YES -co QUALITY=100"
	}
	path := filepath.Join(t.TempDir(), name)
	if out, err := exec.Command("gdal_translate", append(strings.Fields(options), "-q", from, path)...).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return path
}

// openWithSidecar opens an image that may read other files.
func openWithSidecar(t *testing.T, path string, o Options) *Reader {
	t.Helper()
	f, err := local.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	f.Object, o.MaxPixels = storage.Linked(f.Object, local.Store{}, path), 1<<20
	r, err := Open(f, "", o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { r.Close() })
	return r
}

func TestJPEG2000IsReadAsItsTIFF(t *testing.T) {
	for _, c := range []struct{ image, both, own string }{
		{"gray16.png", "-scale 0 65535 0 4095 -co NBITS=12 -a_srs EPSG:32633 -a_ullr 0 640 1280 0 -a_nodata 7 -a_scale 0.5", ""},
		{"gray16.png", "-scale 0 65535 -900 900 -ot Int16 -a_srs EPSG:4326 -a_ullr 10 50 12 49", "-co GeoJP2=NO"},
		{"rgba8.png", "-a_srs EPSG:3035 -a_ullr 0 640 1280 0", "-co GeoJP2=NO -co GMLJP2V2_DEF=YES"},
		{"palette8.png", "", ""},
	} {
		tif := translated(t, "testdata/pictures/"+c.image, "a.tif", "-outsize 64 32 "+c.both)
		jp2 := translated(t, tif, "a.jp2", c.own)
		for _, o := range []Options{{}, {Request: Request{Depth: DepthKeep, Alpha: AlphaKeep, Policy: samples.Policy{Alpha: samples.KeepAlpha, Missing: samples.HeedAll, Palette: samples.KeepIndexes}}}, {Request: Request{Bands: []int{1}, Unscale: true}}} {
			a, b := openWithSidecar(t, jp2, o), openWithSidecar(t, tif, o)
			facts := func(in Info) []any {
				return []any{in.Type, in.Depth, in.Alpha, in.Nodata, in.Palette[:min(len(in.Palette), 2)], in.Meta.Georeferencing()}
			}
			got, want := facts(a.Info()), facts(b.Info())
			if !reflect.DeepEqual(got, want) {
				t.Errorf("%v with %+v: %+v, not %+v", c, o, got, want)
			}
			if !bytes.Equal(readAll(t, a).data, readAll(t, b).data) {
				t.Errorf("%v with %+v: other samples", c, o)
			}
		}
	}
}

func TestJPEG2000LevelsAndDamage(t *testing.T) {
	testsample.Need(t, "opj_decompress")
	path := translated(t, "testdata/pictures/rgb8.png", "a.jp2", "-outsize 301 200 -co RESOLUTIONS=3")
	if out, err := exec.Command("opj_decompress", "-r", "1", "-i", path, "-o", path+".ppm").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	half := readAll(t, openFileWith(t, path+".ppm", roomy))
	thumbnail := Options{Request: Request{Copy: source.Copy{Shrink: 2, Target: sizing.Target{Width: "60", Height: "40"}}}}
	for _, o := range []Options{{Request: Request{Copy: source.Copy{Level: 1}}}, thumbnail} {
		if !bytes.Equal(readAll(t, openWithSidecar(t, path, o)).data, half.data) {
			t.Errorf("%+v does not give OpenJPEG's level 1", o)
		}
	}
	whole, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	cut := openWithSidecar(t, fileWith(t, string(whole[:len(whole)/2])), Options{Request: Request{Salvage: true}})
	readAll(t, cut)
	if cut.Damage().Extent() != jpeg.Incomplete {
		t.Errorf("a cut file has the damage %d", cut.Damage())
	}
	if _, err := readBytes(t, whole[:len(whole)/2], roomy); !testfacts.States(err, "salvage") {
		t.Errorf("a cut file by default: %v", err)
	}
	high := slices.Clone(whole)
	high[bytes.Index(high, []byte("\xff\x4f\xff\x51"))+6] |= 0x40 // the capabilities
	if _, err := readBytes(t, high, roomy); !testfacts.States(err, "HTJ2K", "reader", "gdal") {
		t.Errorf("HTJ2K: %v", err)
	}
}

func TestDamageNamesItsPartner(t *testing.T) {
	whole, err := os.ReadFile(translated(t, "testdata/pictures/rgb8.png", "a.jp2", "-outsize 64 32"))
	if err != nil {
		t.Fatal(err)
	}
	with := []With{{Name: "red", File: "/red", Shown: "/red"}, {Name: "nir", File: "/nir", Shown: "/nir"}}
	for _, cut := range []string{"/in", "/red", "/nir"} {
		s := &linkedFiles{files: map[string][]byte{"/in": whole, "/red": whole, "/nir": whole}}
		s.files[cut] = whole[:len(whole)-20]
		r, err := Open(s.root("/in"), "in", Options{Request: Request{MaxPixels: 1 << 20, Salvage: true}, PartnerOptions: PartnerOptions{With: with}})
		if err != nil {
			t.Fatal(err)
		}
		readAll(t, r)
		notices := DamageNotices(r.Damage(), with)
		r.Close()
		for _, name := range []string{"/red", "/nir"} {
			if len(notices) != 1 || strings.Contains(notices[0].String(), name) != (cut == name) {
				t.Errorf("%s is cut: %q", cut, notices)
			}
		}
	}
}
