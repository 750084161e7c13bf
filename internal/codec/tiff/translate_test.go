package tiff

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"sync"
	"testing"

	"halorun/internal/testutil/testsample"
)

// translator is one process that serves all tests, because gdal_translate spends most of its time on loading
// libraries. The process ends with its stdin, when the tests end.
type translator struct {
	mu        sync.Mutex
	questions *json.Encoder
	answers   *json.Decoder
}

var startTranslator = sync.OnceValues(func() (*translator, error) {
	cmd := exec.Command("/usr/bin/python3", "testdata/translate.py") // Debian's, which has the modules
	cmd.Env = append(os.Environ(), "GDAL_TIFF_INTERNAL_MASK=YES")
	stdin, inErr := cmd.StdinPipe()
	stdout, outErr := cmd.StdoutPipe()
	return &translator{questions: json.NewEncoder(stdin), answers: json.NewDecoder(stdout)}, errors.Join(inErr, outErr, cmd.Start())
})

// gdalTranslate does what gdal_translate does. The last two arguments are the source and the target. Masks are
// written into the TIFF.
func gdalTranslate(t testing.TB, args ...string) {
	t.Helper()
	testsample.Need(t, "python:osgeo")
	g, err := startTranslator()
	if err != nil {
		t.Fatal(err)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	var failure string
	err = errors.Join(g.questions.Encode(args), g.answers.Decode(&failure))
	if err != nil {
		t.Fatalf("testdata/translate.py, which needs python3-gdal, has ended: %v", err)
	}
	if failure != "" {
		t.Fatalf("gdal_translate %q: %s", args, failure)
	}
}
