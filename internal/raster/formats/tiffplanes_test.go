package formats

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
)

// pagesOf returns a TIFF of one row a page. The first page has the description.
func pagesOf(description string, rows ...[]byte) []byte {
	le, b := binary.LittleEndian, []byte("II*\x00\x00\x00\x00\x00")
	link, text := 4, uint32(len(b))
	b = append(b, description+"\x00"...)
	samples := uint32(len(b))
	b = append(b, slices.Concat(rows...)...)
	for i, row := range rows {
		n := uint32(len(row))
		entries := [][]byte{pageEntry(256, 4, 1, n), pageEntry(257, 4, 1, 1), pageEntry(258, 3, 1, 8), pageEntry(262, 3, 1, 1)}
		if i == 0 && description != "" {
			entries = append(entries, pageEntry(270, 2, uint32(len(description)+1), text))
		}
		entries = append(entries, pageEntry(273, 4, 1, samples), pageEntry(279, 4, 1, n))
		le.PutUint32(b[link:], uint32(len(b)))
		b = append(le.AppendUint16(b, uint16(len(entries))), slices.Concat(entries...)...)
		link, samples = len(b), samples+n
		b = le.AppendUint32(b, 0)
	}
	return b
}

func pageEntry(tag, kind, count, value uint32) []byte {
	b, _ := binary.Append(nil, binary.LittleEndian, []uint32{tag | kind<<16, count, value})
	return b
}

func numberedRows(n int) (rows [][]byte) {
	for i := range n {
		rows = append(rows, []byte{byte(i), byte(i >> 8)})
	}
	return rows
}

// positionsXML lists images of 2 channels and so many depths, with elements for each plane.
func positionsXML(images, depths int) string {
	var b strings.Builder
	for i := range images {
		fmt.Fprintf(&b, `<Image Name="p%d"><Pixels DimensionOrder="XYCZT" SizeC="2" SizeZ="%d" SizeT="1"><Channel Name="a"/> <Channel Name="b"/>`, i, depths)
		for p := range 2 * depths {
			fmt.Fprintf(&b, ` <TiffData IFD="%d" FirstC="%d" FirstZ="%d"/> <Plane TheC="%[2]d" TheZ="%[3]d" DeltaT="%[1]d"/>`, 2*depths*i+p, p%2, p/2)
		}
		b.WriteString("</Pixels></Image> ")
	}
	return "<OME>" + b.String() + "</OME>"
}

// countedObject counts the bytes that are read.
type countedObject struct {
	storage.Object
	bytes *atomic.Int64
}

func (c countedObject) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	n, err := c.Object.ReadAt(ctx, at, bufs...)
	c.bytes.Add(int64(n))
	return n, err
}

// tiffFileAt recognises a file, which may refer to others.
func tiffFileAt(t *testing.T, path string, read *atomic.Int64) raster.File {
	t.Helper()
	in, err := local.Open(t.Context(), path)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close() })
	in.Object = storage.Linked(countedObject{in.Object, read}, local.Store{}, path)
	f, err := raster.Identify(in, raster.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func writeFiles(t *testing.T, files map[string][]byte) string {
	dir := t.TempDir()
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// planeOfSource returns the row and the header of a plane.
func planeOfSource(t *testing.T, s source.Planes, plane int, bare bool) ([]byte, raster.Info) {
	t.Helper()
	opened, err := s.Open(plane, raster.Request{MaxPixels: 99, Bare: bare})
	if err != nil {
		t.Fatal(err)
	}
	defer opened.Close()
	row := make([]byte, opened.Describe().Width)
	if err := opened.Read(source.BoxAt(0, 0, 1, [][]byte{row})); err != nil {
		t.Fatal(err)
	}
	return row, opened.Describe().Info
}

// seriesText gives the sizes along z, c and t of each series.
func seriesText(a *raster.Arrangement) (text string) {
	for _, s := range a.Series {
		text += fmt.Sprint(s.Name, []int{s.Z.Size, s.Channels(), s.T.Size})
		if s.Guessed {
			text += "?"
		}
	}
	return text
}

// A plane is the page of its number, whether the file is walked or its index is known.
func TestTIFFPlanesArePages(t *testing.T) {
	rows := numberedRows(12)
	sliced := pagesOf("ImageJ=1\nimages=3\nslices=3\n", []byte{1, 2, 3, 4, 5, 6})
	sliced = bytes.Replace(sliced, pageEntry(256, 4, 1, 6), pageEntry(256, 4, 1, 2), 1)
	for _, c := range []struct {
		file  []byte
		want  string
		alike bool
	}{
		{pagesOf(positionsXML(2, 3), rows...), "p0[3 2 1]p1[3 2 1]", true},
		{pagesOf("ImageJ=1\nimages=12\nchannels=2\nframes=6\nmax=9\n", rows...), "[1 2 6]", true},
		{sliced, "[3 1 1]", true},
		{pagesOf("", rows[0], []byte{1, 2, 3}), "[2 1 1]?", false},
	} {
		f := tiffFileAt(t, filepath.Join(writeFiles(t, map[string][]byte{"a": c.file}), "a"), new(atomic.Int64))
		walked, err := tiffPlanes(f, raster.Options{StackOptions: raster.StackOptions{Planes: raster.AllPlanes}})
		if err != nil {
			t.Fatal(err)
		}
		a := walked.Arranged()
		indexed, err := tiffPlanes(f, raster.Options{StackOptions: raster.StackOptions{Planes: raster.AllPlanes}, Resources: raster.Resources{Known: &raster.StackInfo{Arrangement: a}}})
		if err != nil {
			t.Fatal(err)
		}
		own, _ := json.Marshal(a)
		other, _ := json.Marshal(indexed.Arranged())
		if seriesText(a) != c.want || a.Alike != c.alike || !bytes.Equal(own, other) {
			t.Fatalf("want %s:\n%s\n%s", c.want, own, other)
		}
		for plane := range a.Count {
			row, page := planeOfSource(t, singlePage{raster.OnePlane{File: f}}, plane, false)
			bare, _ := planeOfSource(t, indexed, plane, true)
			if full, info := planeOfSource(t, indexed, plane, false); !bytes.Equal(bare, row) || !bytes.Equal(full, row) || !reflect.DeepEqual(info, page) {
				t.Errorf("%s, plane %d: %v, %v and %+v; want %v and %+v", c.want, plane, bare, full, info, row, page)
			}
		}
	}
}

// singlePage parses each page by itself.
type singlePage struct{ raster.OnePlane }

func (p singlePage) Open(plane int, o raster.Request) (source.Source, error) {
	return p.File.Open(raster.Options{Request: o, Page: plane + 1})
}

func TestCostOfTIFFPlaneDoesNotGrow(t *testing.T) {
	for _, size := range [][2]int{{1, 500}, {500, 1}} {
		var read atomic.Int64
		dir := writeFiles(t, map[string][]byte{"a": pagesOf(positionsXML(size[0], size[1]), numberedRows(1000)...)})
		f := tiffFileAt(t, filepath.Join(dir, "a"), &read)
		s, err := tiffPlanes(f, raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
		if err != nil {
			t.Fatal(err)
		}
		if _, info := planeOfSource(t, s, 901, false); len(info.Meta.EXIF) > 400 || !bytes.Contains(info.Meta.EXIF, []byte(`DeltaT="901"`)) {
			t.Errorf("%v: %q", size, info.Meta.EXIF)
		}
		read.Store(0)
		if s, err = tiffPlanes(f, raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}, Resources: raster.Resources{Known: &raster.StackInfo{Arrangement: s.Arranged()}}}); err != nil {
			t.Fatal(err)
		}
		planeOfSource(t, s, 901, true)
		if read.Load() > 16<<10 {
			t.Errorf("%v: a bare plane reads %d bytes", size, read.Load())
		}
	}
}

func TestAxesOfTIFF(t *testing.T) {
	const imageJ = "ImageJ=1\nchannels=2\nslices=3\n"
	for _, c := range []struct {
		description string
		o           raster.Options
		want        string // the series, or a part of the error
	}{
		{"", raster.Options{Request: raster.Request{Axes: "tyx"}}, "[1 1 6]"},
		{"", raster.Options{Request: raster.Request{Axes: "cyxz"}}, "end with yx"},
		{"", raster.Options{Request: raster.Request{Axes: "tzyx"}}, "no shape"},
		{`{"shape": [2, 1, 3, 1, 2]}`, raster.Options{Request: raster.Request{Axes: "tzyxc"}}, "[3 1 2]"},
		{`{"shape": [2, 3, 1, 2]}`, raster.Options{Request: raster.Request{Axes: "zyx"}}, "(2, 3, y, x)"},
		{imageJ, raster.Options{Request: raster.Request{Axes: "tzyx"}}, "[2 1 3]"},
		{imageJ, raster.Options{Request: raster.Request{Axes: "tzcyx"}}, "[3 2 1] as described"},
		{positionsXML(3, 1), raster.Options{Request: raster.Request{Axes: "tyx"}}, "p0[1 1 2]p1[1 1 2]p2[1 1 2]"},
		{`{"shape": [2, 3, 1, 2], "axes": "EZYX"}`, raster.Options{Request: raster.Request{Project: "max"}}, "[3 1 1][3 1 1] as described"},
		{`{"shape": [3, 1, 2], "axes": "QYX"}`, raster.Options{Request: raster.Request{Project: "max"}}, "[6 1 1]? as described"},
	} {
		dir := writeFiles(t, map[string][]byte{"a": pagesOf(c.description, numberedRows(6)...)})
		s, err := tiffPlanes(tiffFileAt(t, filepath.Join(dir, "a"), new(atomic.Int64)), c.o)
		if err != nil {
			if !strings.Contains(err.Error(), c.want) {
				t.Errorf("%+v: %v", c, err)
			}
			continue
		}
		got := seriesText(s.Arranged())
		if s.Arranged().Pages != nil {
			got += " as described"
		}
		if got != c.want {
			t.Errorf("%s with %q: %s; want %s", c.description, c.o.Axes, got, c.want)
		}
	}
}

func TestOMETIFFInSeveralFiles(t *testing.T) {
	const channels = mostMembers + 2
	name, images := func(c int) string { return fmt.Sprint("c", c) }, ""
	for c := range channels {
		images += fmt.Sprintf(`<Channel Name="%[2]s"/><TiffData FirstC="%[1]d"><UUID FileName="%[2]s">u%[1]d</UUID></TiffData>`, c, name(c))
	}
	images = strings.Replace(images, "<TiffData", `<TiffData PlaneCount="2"`, 1) // the others have as many as their files
	images = fmt.Sprintf(`<Image><Pixels DimensionOrder="XYZCT" SizeZ="2" SizeC="%d">%s</Pixels></Image>`, channels, images)
	rows := numberedRows(2 * channels)
	member := func(c int, xml string) []byte {
		return pagesOf(fmt.Sprintf(`<OME UUID="u%d">%s</OME>`, c, xml), rows[2*c:][:2]...)
	}
	files := map[string][]byte{"xml": []byte(`<OME UUID="x">` + images + `</OME>`)}
	for c := range channels {
		files[name(c)] = member(c, []string{images, `<BinaryOnly MetadataFile="c0" UUID="u0"/>`, `<BinaryOnly MetadataFile="xml"/>`}[c%3])
	}
	files["outside"] = member(0, strings.Replace(images, `FileName="c1"`, `FileName="../c1"`, 1))
	dir := writeFiles(t, files)
	open := func(name string, o raster.Options) (raster.File, source.Planes, error) {
		f := tiffFileAt(t, filepath.Join(dir, name), new(atomic.Int64))
		s, err := tiffPlanes(f, o)
		return f, s, err
	}
	for c := range 3 {
		f, s, err := open(name(c), raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
		if err == nil {
			_, s, err = open(name(c), raster.Options{Resources: raster.Resources{Known: &raster.StackInfo{Arrangement: s.Arranged()}}})
		}
		if err != nil {
			t.Fatal(err)
		}
		if a := s.Arranged(); a.Count != len(rows) || a.Pages != nil || a.Series[0].Names[2] != "c2" {
			t.Fatalf("%+v", a)
		}
		members := s.(*tiffSource).members
		done := members.use()
		for plane, want := range rows {
			if row, info := planeOfSource(t, s, plane, false); !bytes.Equal(row, want) || info.FileChannels(1)[0].Name != name(plane/2) {
				t.Errorf("from %s, plane %d is %v, %q", name(c), plane, row, info.Meta.EXIF)
			}
		}
		held := len(members.open)
		done()
		if held > mostMembers || len(members.open) > 0 {
			t.Errorf("%d files were open, and %d still are", held, len(members.open))
		}
		if scope, err := raster.ScopeOf(f.In); err != nil || !slices.Contains(scope.Names, "c3") || slices.Contains(scope.Names, "xml") != (c == 2) {
			t.Errorf("%+v, %v", scope, err)
		}
	}
	f, s, err := open("c0", raster.Options{StackOptions: raster.StackOptions{Planes: raster.AllPlanes}})
	if err != nil || s.Arranged().Count != 2 {
		t.Errorf("strips get the planes of INPUT: %v", err)
	}
	f.In.Object = storage.Lend(f.In.Object)
	_, unlinked := tiffPlanes(f, raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
	_, _, outside := open("outside", raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
	_ = os.Rename(filepath.Join(dir, "c4"), filepath.Join(dir, "c3"))
	_, _, wrong := open("c0", raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
	_ = os.Remove(filepath.Join(dir, "c1"))
	_, _, missing := open("c0", raster.Options{StackOptions: raster.StackOptions{Planes: raster.MainPlanes}})
	for want, err := range map[string]error{"other files": unlinked, "own folder": outside, "c3 belongs to another": wrong, "c1, a file": missing} {
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
}

func TestOrdinaryTIFFHasNoScope(t *testing.T) {
	for _, text := range []string{"", positionsXML(1, 1), `<OME><Image><Pixels><TiffData><UUID FileName="renamed">u</UUID></TiffData></Pixels></Image></OME>`} {
		f := tiffFileAt(t, filepath.Join(writeFiles(t, map[string][]byte{"a": pagesOf(text, numberedRows(2)...)}), "a"), new(atomic.Int64))
		if scope, err := raster.ScopeOf(f.In); scope != nil || err != nil || f.Links() {
			t.Errorf("%s: %+v, %v", text, scope, err)
		}
	}
}

// A header cannot claim more pixels than a file can hold, however well its strips may be compressed.
func TestTIFFTooSmallForItsPixels(t *testing.T) {
	const jpeg2000, width, stripAt, stripBytes = 34712, 1 << 13, 8, 8
	for _, height := range []uint32{1 << 12, 1 << 13, 1 << 16} {
		file := slices.Concat([]byte("II*\x00\x10\x00\x00\x00 a strip\x07\x00"),
			pageEntry(256, 4, 1, width), pageEntry(257, 4, 1, height), pageEntry(258, 3, 1, 8), pageEntry(259, 3, 1, jpeg2000),
			pageEntry(262, 3, 1, 1), pageEntry(273, 4, 1, stripAt), pageEntry(279, 4, 1, stripBytes), make([]byte, 4))
		m := &memoryFiles{contents: contents{"in": file}}
		r, err := raster.Open(m.root(t, "in"), "in", asking(raster.Request{MaxPixels: 1 << 30}))
		if err == nil {
			r.Close()
		}
		if fits := width*int(height) <= tiffExpansion*len(file); (err == nil) != fits {
			t.Errorf("%d rows: %v", height, err)
		}
	}
}
