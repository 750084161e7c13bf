package listing

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

// Only the other normal form of Unicode stands for a file. Other spellings fail, and the error names the file.
func TestListedNames(t *testing.T) {
	dir := t.TempDir()
	const composed, decomposed = "M\u00fcnchen", "Mu\u0308nchen"
	for _, name := range []string{composed + "/a.jpg", decomposed + " 2/" + composed + ".jpg", "b.jpg", "ends with a blank ", `4" disk, new;`, ";"} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, nil, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]struct{ taken, suggested string }{
		decomposed + "/a.jpg":                  {taken: composed + "/a.jpg"},
		composed + " 2/" + decomposed + ".jpg": {taken: decomposed + " 2/" + composed + ".jpg"},
		dir + "/" + decomposed + "/a.jpg":      {taken: composed + "/a.jpg"},
		"ends with a blank ":                   {taken: "ends with a blank "},
		`4" disk, new;`:                        {taken: `4" disk, new;`},
		"b.jpg  \t":                            {suggested: "b.jpg"},
		"  b.jpg":                              {suggested: "b.jpg"},
		`"b.jpg"`:                              {suggested: "b.jpg"},
		`'b.jpg'`:                              {suggested: "b.jpg"},
		"\u200bb.jpg\x1a":                      {suggested: "b.jpg"},
		`;"b.jpg"; ;`:                          {suggested: "b.jpg"},
		decomposed + `\a.jpg `:                 {suggested: composed + "/a.jpg"},
		"missing.jpg ":                         {},
		decomposed + "/missing \u00fc.jpg":     {},
	} {
		var c Catalog
		var paths []string
		err := c.Read(strings.NewReader("b.jpg\n,\"\",\n"+line), '\n', dir, func(path, _ string) error {
			paths = append(paths, path)
			return nil
		})
		if err != nil || len(paths) != 2 {
			t.Fatalf("%q: %q, %v", line, paths, err)
		}

		_, err = c.Entry(t.Context(), paths[1])
		switch {
		case want.taken != "":
			if err != nil || paths[1] != filepath.Join(dir, want.taken) {
				t.Errorf("%q names %q: %v", line, paths[1], err)
			}
		case !errors.Is(err, fs.ErrNotExist):
			t.Errorf("%q is not missing: %v", line, err)
		case strings.Contains(err.Error(), strconv.Quote(want.suggested)) != (want.suggested != ""):
			t.Errorf("%q: %v", line, err)
		}
	}
}
