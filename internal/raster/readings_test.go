package raster

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"slices"
	"strconv"
	"strings"
	"testing"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster/source"
	"halorun/internal/samples"
	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/worker"
	"halorun/kernels"
)

// readingCase says what some tinyFiles give.
type readingCase struct {
	of string // the names of INPUT, and the words of parseReading
	// want has all samples, as in a tinyFile. "_" is a missing or transparent one, and "+" precedes
	// those of a partner. The planes of a mask or a cutline follow a "#".
	want    string
	refused string // the facts of the error

	notices     string // the facts of each, with ";" between them; verbose ones are left out
	corrections string // with ";" between them. Those that no case of the table has are left out.
	states      string // KEY=VALUE for some keys of statedBy
	faults      bool   // it is repeated with failing calls of the store
}

// readingResult is what an image has given.
type readingResult struct {
	info        Info
	samples     string
	notices     notice.List
	corrections []string
}

// checkReadings checks each case, also in a further process and with faults, and that no file stays
// open.
func checkReadings(t *testing.T, files tinyFiles, cases []readingCase) {
	t.Helper()
	s := files.store(t)
	var corrections []string
	for _, c := range cases {
		corrections = append(corrections, splitFacts(c.corrections)...)
	}

	for _, c := range cases {
		names, o := parseReading(t, s, c.of)
		store := &badMount{Opener: s}
		got, err := readImage(t.Context(), s, store, names, o)
		switch {
		case c.refused != "" && !testfacts.States(err, strings.Fields(c.refused)...):
			t.Errorf("%s: got %q and the error %v, want a refusal with %q", c.of, got.samples, err, c.refused)
		case c.refused != "":
		case err != nil:
			t.Errorf("%s: %v", c.of, err)
		default:
			got.corrections = slices.DeleteFunc(got.corrections, func(name string) bool { return !slices.Contains(corrections, name) })
			c.compare(t, got)
			c.checkFurtherProcess(t, s, got)
		}

		const mostFaults = 24 // a TIFF takes many small reads
		for calls, at := store.calls.Load(), int64(1); c.faults && at <= calls; at += 1 + calls/mostFaults {
			again, err := readImage(t.Context(), s, &badMount{Opener: s, failAt: at}, names, o)
			if err == nil && again.samples != got.samples {
				t.Errorf("%s, call %d fails: got %q without an error", c.of, at, again.samples)
			}
			if err != nil && notice.BlameOf(err).Kind != notice.IO {
				t.Errorf("%s, call %d fails: got the error %v, of kind %q", c.of, at, err, notice.BlameOf(err).Kind)
			}
		}
		if n := s.open.Swap(0); n != 0 {
			t.Errorf("%s: %d files stay open", c.of, n)
		}
	}
}

func splitFacts(text string) []string {
	if text == "" {
		return nil
	}
	return strings.Split(text, "; ")
}

func (c readingCase) compare(t *testing.T, got readingResult) {
	t.Helper()
	if got.samples != c.want {
		t.Errorf("%s: got %q, want %q", c.of, got.samples, c.want)
	}
	shown := slices.Compact(got.notices.Without(notice.Turned, notice.Detail).Lines()) // the last plane may repeat one
	if !testfacts.StateEach(shown, splitFacts(c.notices)...) {
		t.Errorf("%s: got the notices %q, want %q", c.of, shown, c.notices)
	}
	slices.Sort(got.corrections)
	if names := slices.Compact(got.corrections); !slices.Equal(names, splitFacts(c.corrections)) {
		t.Errorf("%s: got the corrections %q, want %q", c.of, names, c.corrections)
	}
	for fact := range strings.FieldsSeq(c.states) {
		key, want, _ := strings.Cut(fact, "=")
		if value := strings.ReplaceAll(fmt.Sprint(statedBy(got.info)[key]), " ", ","); value != want {
			t.Errorf("%s: got %s=%s, want %s", c.of, key, value, want)
		}
	}
}

// checkFurtherProcess checks that what one process has found out about a stack gives another one
// the same samples.
func (c readingCase) checkFurtherProcess(t *testing.T, s *linkedFiles, first readingResult) {
	t.Helper()
	if first.info.Stack == nil {
		return
	}
	names, o := parseReading(t, s, c.of)
	o.Scale = cmp.Or(first.info.Measured, o.Scale)
	sent, err := json.Marshal(first.info.Stack)
	if err := cmp.Or(err, json.Unmarshal(sent, &o.Known)); err != nil {
		t.Fatal(err)
	}
	if got, err := readImage(t.Context(), s, s, names, o); err != nil || got.samples != first.samples {
		t.Errorf("%s: a further process gets %q and the error %v", c.of, got.samples, err)
	}
}

func statedBy(in Info) map[string]any {
	facts := map[string]any{
		"type": in.Type, "nodata": in.Nodata, "alpha": in.Alpha, "white": in.White, "palette": in.Palette != nil,
		"names": in.Names(), "left": cmp.Or(in.Transform(), new(metadata.Placement))[2], "world": in.Place.World,
		"placed": in.PixelSize() != nil, "z": []float64{in.Z.Step, in.Z.Origin}, "stack": in.Stack != nil, "range": in.Measured,
	}
	var scales []float64
	var units []string
	for _, b := range in.Bands {
		scales, units = append(scales, b.Scale), append(units, b.Unit)
	}
	facts["scales"], facts["units"] = scales, units
	if in.Stack != nil {
		form := in.Stack.Forms[0].Info
		facts["forms"], facts["layers"], facts["labels"] = len(in.Stack.Forms), len(in.Stack.Layers()), form.LikeLabels
		facts["partner-labels"] = form.With != nil && form.With[0].LikeLabels
	}
	return facts
}

// parseReading returns the root files of INPUT and the options for some words. Most are options of
// the command line. By default, all planes are read and all samples kept.
func parseReading(t *testing.T, s *linkedFiles, words string) (names []string, o Options) {
	t.Helper()
	o.MaxPixels, o.Memory, o.Scratch, o.Planes, o.Policy = 1<<20, 1<<26, scratch.InMemory, MainPlanes, keepingAll
	o.Policy.Depth, o.Policy.Palette = samples.KeepDepth, samples.KeepIndexes
	root := func(name string) string {
		if _, isZarr := s.files["/in/"+name+"/.zattrs"]; isZarr {
			return "/in/" + name + "/.zattrs"
		}
		return "/in/" + name
	}
	add := func(name, file string) {
		file, property, _ := strings.Cut(file, ":")
		o.With = append(o.With, With{Name: name, File: root(file), Shown: file, Property: property})
	}

	for word := range strings.FieldsSeq(words) {
		var err error
		switch key, value, _ := strings.Cut(word, "="); key {
		case "with":
			add(fmt.Sprint("p", len(o.With)+1), value)
		case "with-z", "with-c": // a partner of several files
			with := With{Name: "p1", File: ListName, Shown: "files", Along: key[len("with-"):]}
			var files []string
			for name := range strings.SplitSeq(value, ",") {
				files = append(files, root(name))
			}
			s.files[ListName], err = FilesAlong(with.Along, files).AsPartner(with, o)
			o.With = append(o.With, with)
		case "geometry":
			o.Geometry, err = ParseGeometry(value)
			o.With[0].MayBeRaw = true
		case "reader":
			o.Reader, o.With[0].MayNeedReader = &worker.Reader{Name: value}, true
		case "with-nodata":
			o.With[0].Nodata = value
		case "with-filter":
			o.WithFilter = value
		case "mask":
			add(MaskName, value)
		case "polygons":
			add(CutlineName, value)
		case "grid":
			if o.Grid, err = ParseGrid(value); o.Grid == GridOfFile {
				add(GridName, value)
			}
		case "reslice":
			if o.Reslice, err = ParseReslice(value); o.Reslice == GridOfFile {
				add(ResliceName, value)
			}
		case "stack":
			o.Along = value
		case "axes":
			o.Axes = value
		case "project":
			o.Project = value
		case "nodata":
			o.Nodata = value
		case "unscale":
			o.Unscale = true
		case "strip":
			o.Strip = true
		case "bands":
			err = o.SetBands(value)
		case "depth":
			err = o.SetDepth(value)
		case "scale":
			o.Scale, err = ParseScale(value)
		case "pixel-size":
			o.PixelSize, err = ParsePixelSize(value)
		case "input-level":
			o.Level, err = ParseLevel(value)
		case "max-pixels":
			o.MaxPixels, err = strconv.ParseInt(value, 10, 64)
		case "every":
			o.Times.Every, err = strconv.Atoi(value)
		case "series":
			o.Series, err = strconv.Atoi(value)
			o.Series++
		case "page":
			_, _ = fmt.Sscanf(value, "%d-%d", &o.Page, &o.LastPage) // the last one is optional
		case "format":
			o.Policy.Holds = Named(value).Capacity()

		// A job derives these from its command and its chain.
		case "one-plane":
			o.Planes = ""
		case "all-planes":
			o.Planes = AllPlanes
		case "one-series":
			o.Stacking = OneSeries
		case "channel-pages":
			o.Policy.JoinsChannels = false
		case "measures":
			o.Measures = true
		case "among-many":
			o.AmongMany = true
		case "picks":
			o.Policy.Use = samples.Picks
		case "floats":
			o.Policy.Use = samples.ToFloats
		case "flags":
			o.Unmixed = []string{"p1"}
		case "formula":
			o.Joined = []string{"p1"}
		case "voxels":
			o.Units = kernels.Units{Pixel: true, Voxel: true}
		case "leading":
			o.Units.Pixel = true
			o.Units.Leading, err = strconv.ParseFloat(value, 64)
		default:
			names = append(names, root(word))
		}
		if err != nil {
			t.Fatalf("%s: %v", words, err)
		}
	}
	return names, o
}

// openImage opens the files of s through a store.
func openImage(ctx context.Context, s *linkedFiles, store storage.Opener, names []string, o Options) (r *Reader, err error) {
	o.OpenPartner = func(ctx context.Context, name string) (storage.File, error) {
		file, err := store.Open(ctx, name)
		if err != nil {
			return storage.File{}, err
		}
		return storage.File{Context: ctx, Object: storage.Linked(file, store, name)}, nil
	}
	root := names[0]
	if o.Along != "" {
		root = ListName
		files := FilesAlong(o.Along[:1], slices.Clone(names))
		if len(o.Along) == 2 { // the second axis has two files
			files.Axes[0].Size /= 2
			files.Axes = append(files.Axes, FileAxis{Name: o.Along[1:], Axis: metadata.Axis{Size: 2}, Labels: []string{"A", "B"}})
		}
		if s.files[root], err = ListFiles(ctx, files, o.OpenPartner, o); err != nil {
			return nil, err
		}
	}

	file, err := o.OpenPartner(ctx, root)
	if err != nil {
		return nil, err
	}
	if r, err = Open(file, "INPUT", o); err != nil {
		file.Close()
	}
	return r, err
}

// readImage reads all planes, and then the mask or the cutline.
func readImage(ctx context.Context, s *linkedFiles, store storage.Opener, names []string, o Options) (got readingResult, err error) {
	r, err := openImage(ctx, s, store, names, o)
	if err != nil {
		return got, err
	}
	defer r.Close()

	ofPolygons, err := r.CheckPolygons()
	if err != nil {
		return got, err
	}
	got.info = r.Info()
	got.notices, got.corrections = slices.Concat(got.info.Notices, ofPolygons), slices.Clone(got.info.Corrections)
	if got.info.Stack != nil {
		got.corrections = append(got.corrections, got.info.Stack.Forms[0].Info.Corrections...)
	}
	if got.samples, err = planesText(r); err != nil {
		return got, err
	}
	return got, cmp.Or(got.addMask(r), got.addCutline(r))
}

func planesText(r *Reader) (string, error) {
	if r.Stack() == nil {
		return rowsText(r)
	}
	var planes []string
	for i := range r.Stack().Count {
		plane, err := r.Stack().Plane(i)
		if err != nil {
			return "", err
		}
		text, err := rowsText(plane)
		if err := cmp.Or(err, plane.Close()); err != nil {
			return "", err
		}
		planes = append(planes, text)
	}
	return strings.Join(planes, " | "), checkLayerRows(r, strings.Split(strings.Join(planes, " / "), " / "))
}

// checkLayerRows returns an error unless planes that share chunks have the same rows if they are
// read together.
func checkLayerRows(r *Reader, want []string) error {
	if r.Stack().Layer == nil || len(r.Stack().Forms) > 1 {
		return nil
	}
	var got []string
	if err := r.Stack().eachRow(func(row []byte) { got = append(got, rowText(r.Info(), row)) }); err != nil {
		return err
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		return fmt.Errorf("the layers have the rows %q", got)
	}
	return nil
}

func rowsText(r *Reader) (string, error) {
	var rows []string
	err := r.EachRow(func(row []byte) { rows = append(rows, rowText(r.Info(), row)) })
	return strings.Join(rows, " / "), err
}

func rowText(in Info, row []byte) string {
	own := kernels.Partner{Pixel: kernels.Pixel{Type: in.Type, Alpha: in.Alpha, Nodata: in.Nodata}, Bands: in.Colours()}
	var pixels []string
	for pixel := range slices.Chunk(row, in.PixelBytes()) {
		var parts []string
		for _, p := range append(kernels.Partners{own}, in.With...) {
			parts, pixel = append(parts, pixelText(p, pixel)), pixel[p.Bytes():]
		}
		pixels = append(pixels, strings.Join(parts, "+"))
	}
	return strings.Join(pixels, " ")
}

func pixelText(p kernels.Partner, pixel []byte) string {
	var bands []string
	nodata, marks := p.Nodata.Value()
	for band := range p.Bands {
		v := p.Type.At(pixel, band)
		if v != v || (marks && v == nodata) || (p.Alpha && p.Type.At(pixel, p.Bands) == 0) {
			bands = append(bands, "_")
		} else {
			bands = append(bands, fmt.Sprint(v))
		}
	}
	return strings.Join(bands, ",")
}

// addMask adds the planes of the mask that lie under each plane of INPUT, on the mask's own grid.
func (got *readingResult) addMask(r *Reader) error {
	m, err := r.OpenMask(MaskName)
	if m == nil {
		return err
	}
	defer m.Close()

	var planes []string
	for plane := range cmp.Or(got.info.Stack, &source.StackInfo{Arrangement: &Arrangement{Count: 1}}).Count {
		own, notices, err := m.Of(plane)
		if err != nil {
			return err
		}
		got.notices.Add(notices...)

		marked := image.NewGray(image.Rect(0, 0, own.Width, own.Height))
		for _, plane := range own.Planes {
			err := m.Read(plane, marked.Rect, func(y int, row MaskRow) {
				row.Runs(0, own.Width, func(lo, hi int) { markRun(marked, y, lo, hi) })
			})
			if err != nil {
				return err
			}
		}
		planes = append(planes, marksText(marked))
	}
	got.samples += " # " + strings.Join(planes, " | ")
	got.corrections = append(got.corrections, m.Corrections...)
	return nil
}

// addCutline adds the pixels of INPUT that the cutline keeps.
func (got *readingResult) addCutline(r *Reader) error {
	m, err := r.OpenMask(CutlineName)
	if m == nil {
		return err
	}
	defer m.Close()

	c, notices, err := m.Cut(CutGrid{In: got.info, Width: got.info.Width, Height: got.info.Height, At: metadata.Identity})
	if err != nil {
		return err
	}
	marked := image.NewGray(got.info.Bounds())
	for y := range c.Extent.Rows.Len() {
		for _, run := range c.Inside(kernels.Rows{Lo: y, Hi: y + 1}) {
			markRun(marked, c.Extent.Rows.Lo+y, c.Extent.Columns.Lo+run.Lo, c.Extent.Columns.Lo+run.Hi)
		}
	}
	got.samples += " # " + marksText(marked)
	got.notices.Add(notices...)
	return nil
}

// markRun counts how often each pixel is marked.
func markRun(marked *image.Gray, y, lo, hi int) {
	for x := lo; x < hi; x++ {
		marked.Pix[marked.PixOffset(x, y)]++
	}
}

func marksText(marked *image.Gray) string {
	var rows []string
	for row := range slices.Chunk(marked.Pix, marked.Stride) {
		rows = append(rows, strings.Trim(fmt.Sprint(row), "[]"))
	}
	return strings.Join(rows, " / ")
}
