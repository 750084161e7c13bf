package labels

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/testutil/testfacts"
)

type folder struct {
	path  string
	names []string
}

func (f folder) Len() int          { return len(f.names) }
func (f folder) Name(n int) string { return f.names[n] }
func (f folder) Path(n int) string { return filepath.Join(f.path, f.names[n]) }

// photos makes a working folder with the folders photos and tables, and a link to photos.
func photos(t *testing.T, names ...string) folder {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := errors.Join(os.MkdirAll("photos/sub", 0o777), os.Mkdir("tables", 0o777), os.Symlink("photos", "link")); err != nil {
		t.Fatal(err)
	}
	return folder{filepath.Join(dir, "photos"), names}
}

func wantKinds(t *testing.T, text string, f folder, want map[int]string) {
	t.Helper()
	if l, err := Parse([]byte(text), "tables", f); err != nil || !maps.Equal(l.Kinds, want) || len(l.Warnings) > 0 {
		t.Errorf("%q: %v, %v", text, l, err)
	}
}

func TestForms(t *testing.T) {
	f := photos(t, "a.jpg", "sub/é,b.jpg", "c.jpg")
	utf16 := []byte{0xff, 0xfe}
	for _, r := range "a.jpg\tcat\r\nsub\\é,b.jpg\tdog\r\n" {
		utf16 = append(utf16, byte(r), 0)
	}
	for _, text := range []string{
		"photos/a.jpg\tcat\n../photos/sub/é,b.jpg\tdog",
		f.Path(0) + "\tcat\t0.93\nlink/sub/é,b.jpg\tdog\t0.5\n",
		"\ufeffpicture,kind\r\n./a.jpg,cat\r\n\"sub/é,b.jpg\", \"dog\"\r\nc.jpg,\r\n,\r\n",
		"sep=;\nBild;Art\na.jpg;cat\nsub/é,b.jpg;dog\u200b\x1a\n",
		"Pets\n\nNo\tLabel\tFile\n1\t cat \t a.jpg\n# c.jpg\n2\tdog\tsub/e\u0301,b.jpg\n",
		"a.jpg,cat\na.jpg,cat\nsub/é,b.jpg\tdog\n",
		"Pets,\n,\nkind,picture\ncat,a.jpg\n\"\ndog\",\"sub/é,b.jpg\"\n",
		string(utf16),
	} {
		wantKinds(t, text, f, map[int]string{0: "cat", 1: "dog"})
	}
}

func TestCellsAreReadBack(t *testing.T) {
	f := photos(t, "a\tb\n\".jpg", "\x1b[2J\\", `"a".jpg`, "#1.jpg", " a.jpg", "a.jpg", `a\t.jpg`, "\xff.jpg")
	for n, name := range f.names {
		wantKinds(t, Cell(name)+"\tcat\n", f, map[int]string{n: "cat"})
	}
}

func TestNameInTwoFolders(t *testing.T) {
	f := photos(t, "a.jpg", "photos/a.jpg", "b.jpg")
	wantKinds(t, "photos/a.jpg\tcat\nphotos/b.jpg\tdog", f, map[int]string{0: "cat", 2: "dog"})
	wantKinds(t, "photos/a.jpg\tcat\nb.jpg\tdog", f, map[int]string{1: "cat", 2: "dog"})
}

func TestMistakes(t *testing.T) {
	f := photos(t, "a.jpg", "b.jpg")
	for text, facts := range map[string][]string{
		"a.jpg\tcat\n\nphotos/a.jpg\tdog": {"line 3", "line 1", "cat", "dog"},
		"a.jpg cat":                       {"line 1", "tab"},
		"a.jpg,\"big\ncat\"":              {"line 1", "quote"},
		"\nz.jpg\tcat":                    {"line 2", "z.jpg"},
		"":                                {"tab"},
		"PK\x03\x04\x14\x00":              {"not text"},
		"a.jpg\tcat\nb.jpg\tK\xe4fer":     {"line 2", "encoding"},
	} {
		if _, err := Parse([]byte(text), ".", f); !testfacts.States(err, facts...) {
			t.Errorf("%q: %v", text, err)
		}
	}
	l, err := Parse([]byte("z.jpg\tcat\na.jpg\tcat\nb.jpg\tCat"), ".", f)
	if err != nil || len(l.Kinds) != 2 || !testfacts.StateEach(l.Warnings, "1 z.jpg", "3 Cat cat") {
		t.Error(l, err)
	}
}
