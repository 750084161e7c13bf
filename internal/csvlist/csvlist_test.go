package csvlist

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"halorun/internal/testutil/testfacts"
)

func isPNG(cell string) bool { return strings.HasSuffix(cell, ".png") }

// rowsOf returns each row as LINE:CELLS, or as LINE:TEXT without a header.
func rowsOf(text string, titles ...string) (string, error) {
	var rows []string
	s := Open(strings.NewReader(text), isPNG, titles...)
	err := s.Read(func(r Row) error {
		if s.HasHeader() {
			r.Text = strings.Join(r.Cells, "+")
		}
		rows = append(rows, fmt.Sprint(r.Line, ":", r.Text))
		return nil
	})
	return strings.Join(rows, " "), err
}

func TestRows(t *testing.T) {
	titles := strings.Repeat("a title\n", maxTitles)
	for text, want := range map[string]string{
		"Kind;File_Name;path\nx;b;a.png":                "2:a.png+x",
		"Title,,\n,,\nfilename,kind\na.png,x\n\nb.png":  "4:a.png+x 5:+ 6:b.png+",
		"kind,path\n\"x\ny\",a.png\nz,b.png":            "2:a.png+x\ny 4:b.png+z",
		titles + "path|kind\na.png|x":                   "34:a.png+x",
		"path,kind\n# the 12\" ones\na.png, 12\" pizza": "2:# the 12\" ones+ 3:a.png+12\" pizza",
		"a.png,x\npath,kind":                            "1:a.png,x 2:path,kind",
		"a.png\npath,kind":                              "1:a.png 2:path,kind",
		"path,size\n\na.png":                            "1:path,size 2: 3:a.png",
		"":                                              "",
	} {
		if got, err := rowsOf(text, "path filename", "kind"); got != want || err != nil {
			t.Errorf("%q: %q, %v; want %q", text, got, err, want)
		}
	}
	if Open(strings.NewReader(titles+"one more\npath"), isPNG, "path").HasHeader() {
		t.Error("the search for a header has no limit")
	}
}

// A name that an error has cut short might be that of another file.
func TestErrorsEndTheRows(t *testing.T) {
	for _, c := range []struct{ text, rows, cause string }{
		{"a.png\nb.png\xe9\nc.png", "1:a.png", "encoding"},
		{"path,n\na.png,1\nb.png\xe9,2", "2:a.png", "encoding"},
		{"Title\npath,n\na.png,\"1\nb.png,2", "", "line 3"},
		{strings.Repeat("a", maxLine+1), "", "longer"},
	} {
		if got, err := rowsOf(c.text, "path"); got != c.rows || !testfacts.States(err, c.cause) {
			t.Errorf("%.40q: %q, %v", c.text, got, err)
		}
	}
}

// Work on a list from a pipe begins with its first image.
func TestOpenWaitsOnlyForTheFirstImage(t *testing.T) {
	from, to := io.Pipe()
	defer from.Close()
	go io.WriteString(to, "a.png\n")
	if s := Open(from, isPNG, "path"); len(s.Head) != 1 {
		t.Error(s.Head)
	}
}

func FuzzRows(f *testing.F) {
	f.Add("Title\n\"path\";kind\n\"a.png;\"\"\n\";x\r\nb\"")
	f.Add("\xff\xfep\x00a\x00t\x00h\x00\n\x00\"\x00")
	f.Fuzz(func(t *testing.T, text string) {
		last := 0
		_ = Open(strings.NewReader(text), isPNG, "path").Read(func(r Row) error { // any text may be refused
			if r.Line <= last {
				t.Errorf("line %d follows line %d", r.Line, last)
			}
			last = r.Line
			return nil
		})
	})
}
