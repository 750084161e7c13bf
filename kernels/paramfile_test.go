package kernels

import (
	"bytes"
	"encoding/base64"
	"image"
	"image/png"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
)

// TestParseWithoutFiles checks that @FILE gives what the file's content gives, and that
// ParseWithoutFiles refuses it, even if the file does not exist.
func TestParseWithoutFiles(t *testing.T) {
	testsample.AnyProcessor(t)
	var logo bytes.Buffer
	if err := png.Encode(&logo, image.NewNRGBA(image.Rect(0, 0, 3, 2))); err != nil {
		t.Fatal(err)
	}
	for param, c := range map[string]struct {
		content []byte
		texts   []string
	}{
		"conv:kernel":     {[]byte("1,2,1\n"), []string{"1 2 1", "1,2,1"}},
		"overlay:picture": {logo.Bytes(), []string{base64.StdEncoding.EncodeToString(logo.Bytes()), base64.RawURLEncoding.EncodeToString(logo.Bytes())}},
	} {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, c.content, 0o600); err != nil {
			t.Fatal(err)
		}
		want, err := Parse([]string{param + "=@" + path})
		if err != nil {
			t.Fatal(err)
		}
		for _, text := range append(c.texts, want[0].Args.Text(param[len(want[0].Def.Name)+1:])) {
			got, err := ParseWithoutFiles([]string{param + "=" + text})
			if err != nil || !slices.Equal(got.Strings(), want.Strings()) {
				t.Errorf("%s=%s: %v, %v, want %v", param, text, got, err, want)
			}
		}
		for _, name := range []string{path, path + ".missing", ""} {
			if _, err := ParseWithoutFiles([]string{param + "=@" + name}); !testfacts.States(err, "command line") {
				t.Errorf("%s=@%s: %v", param, name, err)
			}
		}
		for _, parse := range []func([]string) (Chain, error){Parse, ParseWithoutFiles} {
			if _, err := parse([]string{param + "=" + path}); err == nil {
				t.Errorf("%s=%s, without @, is accepted", param, path)
			}
		}
	}
}

// TestDamagedOverlay checks that a file without its end is refused before a job starts.
func TestDamagedOverlay(t *testing.T) {
	var logo bytes.Buffer
	if err := png.Encode(&logo, image.NewNRGBA(image.Rect(0, 0, 50, 50))); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "logo.png")
	if err := os.WriteFile(path, logo.Bytes()[:logo.Len()-30], 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Parse([]string{"overlay:picture=@" + path}); !testfacts.States(err, path, "damaged", "PNG") {
		t.Error(err)
	}
}
