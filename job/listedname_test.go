package job

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestResolveListedName(t *testing.T) {
	dir := t.TempDir()
	const composed, decomposed = "M\u00fcnchen", "Mu\u0308nchen"
	for _, name := range []string{composed + "/a.jpg", decomposed + " 2/" + composed + ".jpg", "b.jpg", "ends with a blank ", `4" disk, new;`, ";"} {
		path := filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, nil, 0o666)); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		"b.jpg  \t":                            "b.jpg",
		"  b.jpg":                              "b.jpg",
		`"b.jpg"`:                              "b.jpg",
		"b.jpg,,":                              "b.jpg",
		`;"b.jpg"; ;`:                          "b.jpg",
		`"4"" disk, new;",`:                    `4" disk, new;`,
		`,"",`:                                 "",
		"b.jpg;b.jpg":                          "b.jpg;b.jpg",
		"ends with a blank ":                   "ends with a blank ",
		decomposed + "/a.jpg":                  composed + "/a.jpg",
		decomposed + `\a.jpg `:                 composed + "/a.jpg",
		composed + " 2/" + decomposed + ".jpg": decomposed + " 2/" + composed + ".jpg",
		dir + "/" + decomposed + "/a.jpg":      dir + "/" + composed + "/a.jpg",
		"missing.jpg ":                         "missing.jpg ",
		decomposed + "/missing \u00fc.jpg":     decomposed + "/missing \u00fc.jpg",
		"missing " + composed + "/b\u00fc.":    "missing " + composed + "/b\u00fc.",
	} {
		if got := resolveListedName(dir, line); got != want {
			t.Errorf("%q: %q, not %q", line, got, want)
		}
	}
}
