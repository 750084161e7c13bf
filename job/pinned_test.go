package job_test

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
	"halorun/job/migrations"
	"halorun/launcher"
	"halorun/ranks/checkpoint"
)

const pinnedFile = "testdata/outputs.tsv"

// pinned is a kind of output whose bytes must not change unnoticed.
type pinned struct {
	format   string
	settings string // NAME=VALUE, separated by spaces
	stack    bool
	table    string // its extension; the checksum is then that of the table
}

// allPinned returns each format that can be written, the settings that choose another way of writing, and the tables.
func allPinned() (all []pinned) {
	variants := map[string][]string{
		"tiff":     {"", "compression=deflate", "compression=zstd block=32", "pyramid=true block=32"},
		"ome-tiff": {"block=32", "pyramid=true block=32"},
		"cog":      {"block=32", "block=32 compression=jpeg"},
	}
	for _, f := range raster.Formats() {
		if f.Writes.Doc == "" || f.Name == "webp" || f.Writes.Video != nil { // other programs encode these; cmd/halorun pins WebP
			continue
		}
		settings := variants[f.Name]
		if f.Folder && !f.Writes.WebMap {
			settings = []string{"block=32"}
		} else if settings == nil {
			settings = []string{""}
		}
		for _, s := range settings {
			all = append(all, pinned{format: f.Name, settings: s})
			if f.Writes.Stacks() {
				all = append(all, pinned{format: f.Name, settings: s, stack: true})
			}
		}
	}
	for _, table := range []string{"csv", "tsv"} {
		all = append(all, pinned{format: "tiff", table: table}, pinned{format: "tiff", table: table, stack: true})
	}
	return all
}

func (p pinned) String() string {
	shape := map[bool]string{false: "plane", true: "stack"}[p.stack]
	return strings.Join([]string{p.format, cmp.Or(p.settings, "-"), shape, cmp.Or(p.table, "-")}, "\t")
}

// addStack adds in/stack.zarr, which has three planes.
func (a *album) addStack() {
	const planes, height, width = 3, 70, 90
	a.put("in/stack.zarr/.zarray", fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %d, %d], "chunks": [1, %[2]d, %[3]d], "dtype": "|u1",
		"compressor": null, "fill_value": 0, "order": "C", "filters": null}`, planes, height, width))
	a.put("in/stack.zarr/.zattrs", []byte(`{"_ARRAY_DIMENSIONS": ["z", "y", "x"]}`))
	for z := range planes {
		plane := make([]byte, height*width)
		for i := range plane {
			plane[i] = byte(i*i/97 + 50*z)
		}
		a.put(fmt.Sprintf("in/stack.zarr/%d.0.0", z), plane)
	}
}

// checksum writes an output into a folder or below a prefix, and returns the checksum of its files.
func (a *album) checksum(p pinned, folder string, asStream bool, size int) (string, error) {
	name := folder + "/out." + raster.Named(p.format).Extension()
	in, out := filepath.Join(a.dir, "in", "plane.ppm"), name
	if p.stack {
		in = filepath.Join(a.dir, "in", "stack.zarr")
	} else if raster.Named(p.format).Writes.WebMap {
		in = filepath.Join(a.dir, "in", "map.vrt")
	}
	var stdout *os.File
	if asStream {
		var err error
		if stdout, err = os.Create(name); err != nil {
			return "", err
		}
		defer stdout.Close()
		out = "-"
	}
	_, err := a.run(in, out, func(o *job.Request) {
		o.Many, o.Stdout, o.Format, o.Launch = nil, stdout, p.format, launcher.Setup{Size: size}
		o.Checkpoint.Mode, o.TileRows = checkpoint.Off, 16
		if p.stack {
			o.Read.Planes = raster.AllPlanes
		}
		switch p.format {
		case "pgm", "gray":
			o.Ops = []string{"gray"}
		case "pfm":
			o.Ops = []string{"cast:type=float32"}
		}
		if p.table != "" {
			o.Ops, o.Table = []string{"gray", "threshold", "components"}, folder+"/objects."+p.table
		}
		migrations.Apply(a.t.Context(), &o.Recipe, nil, p.format, nil) // the pins are older than today's defaults
		for setting := range strings.FieldsSeq(p.settings) {
			key, value, _ := strings.Cut(setting, "=")
			if err := recipe.SettingNamed(key).Parse(&o.Recipe, value); err != nil {
				a.t.Fatal(err)
			}
		}
	})
	files, sum := a.files(folder), sha256.New()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if p.table == "" || strings.HasPrefix(name, "objects.") {
			fmt.Fprintf(sum, "%s %d\n%s", name, len(files[name]), files[name])
		}
	}
	return fmt.Sprintf("%x", sum.Sum(nil)[:8]), err
}

// Each output has the recorded bytes, as a file, as a stream and in a store. After an intended change, raise the
// format's revision, delete its lines in pinnedFile, and run 'make generate'.
func TestPinnedOutputs(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.add("plane.ppm", 150)
	a.addStack()
	a.put("in/map.vrt", []byte(`<VRTDataset rasterXSize="400" rasterYSize="300"><SRS>EPSG:3857</SRS>
		<GeoTransform>1000, 10, 0, 9000, 0, -10</GeoTransform><VRTRasterBand dataType="Byte" band="1"><SimpleSource>
		<SourceFilename relativeToVRT="1">plane.ppm</SourceFilename><SourceBand>1</SourceBand>
		</SimpleSource></VRTRasterBand></VRTDataset>`))
	var lines bytes.Buffer
	for i, p := range allPinned() {
		want, err := a.checksum(p, t.TempDir(), false, 1)
		if err != nil {
			t.Errorf("%v: %v", p, err)
		}
		fmt.Fprintf(&lines, "%v\t%s\n", p, want)
		if got, err := a.checksum(p, a.Address(fmt.Sprint("out", i)), false, 2); err != nil || got != want {
			t.Errorf("%v, in a store: %s instead of %s; %v", p, got, want, err)
		}
		if raster.Named(p.format).Folder {
			continue
		}
		if got, err := a.checksum(p, t.TempDir(), true, 2); err != nil || got != want {
			t.Errorf("%v, as a stream: %s instead of %s; %v", p, got, want, err)
		}
	}
	recorded, err := os.ReadFile(pinnedFile)
	if err != nil {
		t.Fatal(err)
	}
	if os.Getenv("HALORUN_UPDATE") != "" {
		recorded = withNewPins(recorded, lines.Bytes())
		if err := os.WriteFile(pinnedFile, recorded, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for line := range bytes.Lines(lines.Bytes()) {
		if !bytes.Contains(recorded, line) {
			t.Errorf("%s lacks %q; 'make generate' adds a new output, but changes no checksum", pinnedFile, line)
		}
	}
}

// withNewPins appends the lines of all whose outputs are not recorded, with any checksum.
func withNewPins(recorded, all []byte) []byte {
	for line := range bytes.Lines(all) {
		output := line[:bytes.LastIndexByte(line, '\t')+1]
		if !bytes.HasPrefix(recorded, output) && !bytes.Contains(recorded, append([]byte("\n"), output...)) {
			recorded = append(recorded, line...)
		}
	}
	return recorded
}
