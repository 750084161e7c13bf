package listing_test

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/job/listing"
)

func TestCSVLists(t *testing.T) {
	dir := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(dir, "image"), nil, 0o666), os.WriteFile(filepath.Join(dir, "scan"), nil, 0o666)); err != nil {
		t.Fatal(err)
	}
	read := func(list string) (names []string, err error) {
		err = new(listing.Catalog).Read(strings.NewReader(list), '\n', dir, func(_, name string) error {
			names = append(names, name)
			return nil
		})
		return names, err
	}

	both := []string{"a.png", "b, c.png"}
	for list, want := range map[string][]string{
		"path,label\na.png,cat\n\"b, c.png\",dog":                                     both,
		"\ufeff\r\nSKU;File Name\r\n1,5;a.png\r\n;\r\n2;b, c.png\r\n":                 both,
		"id\tnote\tfilename\n1\t\ta.png\n2\t\tb, c.png\n":                             both,
		"\"text\", \"image_path\"\n\"two\nlines\", a.png\nx, \"b, c.png\"\n":          both,
		"image,path,name\n1,a.png,12\" pizza\n2,\"b, c.png\",x\nshort\n3,,\n":         both,
		"path,mask.png\na.png,1\n\"b, c.png\",2\n":                                    both,
		"path\na.png\nb, c.png\n":                                                     both,
		"sep=;\npath;n\na.png;1\nb, c.png;2":                                          both,
		"Spring catalogue,,\r\n,,\r\nsku,path,n\r\n1,a.png,2\r\n2,\"b, c.png\",3\r\n": both,
		"Export of 10.1.2027\n\n\"Path\"\n\"a.png\"\n\"b, c.png\"\n":                  both,
		"notes\na.png\nfile":      {"notes", "a.png", "file"},
		"a.png\nb, c.png\n":       both,
		"a,b.png\nc,d.png\ne.png": {"a,b.png", "c,d.png", "e.png"},
		"image\na.png":            {"image", "a.png"},
		"a.png\npath,label":       {"a.png", "path,label"},
		"path,label":              nil,
	} {
		if got, err := read(list); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %q, %v; want %q", list, got, err, want)
		}
	}

	for _, list := range []string{"id,photo\n1,a.png\n", "Nr.;Bild\r\n1;scan", "./image,cat\nimage,dog", "Title,\n\nid,photo\n1,a.png\n", "id\tlink\n1\thttp://127.0.0.1/a"} {
		if got, err := read(list); err == nil || !strings.Contains(err.Error(), "title path") {
			t.Errorf("%q has no known title, and gives %q, %v", list, got, err)
		}
	}

	// An open quote would hide all later rows.
	if got, err := read("path,label\na.png,\"cat\nb.png,dog\n"); err == nil {
		t.Errorf("an open quote gives %q", got)
	}
}
