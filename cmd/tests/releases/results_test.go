package releases

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"

	"halorun/cmd/tests/harness"
)

func (w workspace) mustHaveResult(folder, output string) {
	w.Helper()
	w.mustKeep("result "+output+" ", w.result(folder, output))
	if isVideo(output) {
		w.mustBeAlike(folder+"/"+output, "kept/"+output)
	}
}

// isVideo reports whether the samples of a result depend on this machine's encoder.
func isVideo(name string) bool { return path.Ext(name) == ".mkv" }

// mustBeAlike allows two videos the errors of a good encoder.
func (w workspace) mustBeAlike(one, other string) {
	a, b := w.must(asArray(one)), w.must(asArray(other))
	for i := range min(len(a), len(b)) { // the facts have their sizes
		if difference := max(a[i], b[i]) - min(a[i], b[i]); difference > 40 {
			w.Fatalf("%s and %s differ by %d at byte %d", one, other, difference, i)
		}
	}
}

func asArray(image string) string {
	if strings.Contains(image, "/map/") { // the facts of its tiles leave out alpha
		image += " --bands 1"
	}
	return "run --no-history --depth keep --page all --format npy " + image + " -"
}

// tilesOf has the patterns of the images in outputs that have folders within folders.
var tilesOf = map[string]string{"map": "/*/*/*.png", "iiif": "/*/*/0/default.jpg"}

// result returns the facts of an output and of its table, as today's program reads them. They leave
// out layout and metadata, which a release may change.
func (w workspace) result(folder, output string) facts {
	w.program = harness.Built(w.T)
	pattern := output + "*"
	if path.Ext(output) == "" {
		pattern = output + cmp.Or(tilesOf[output], "/[^.]*")
	}
	names, err := fs.Glob(os.DirFS(w.Path(folder)), pattern)
	w.Check(err)

	found := facts{}
	for _, name := range names {
		key := strings.TrimSpace("result " + output + " " + strings.TrimPrefix(name, output))
		if path.Ext(name) == ".csv" {
			w.addColumns(found, key, folder+"/"+name)
		} else {
			w.addLevels(found, key, folder+"/"+name)
		}
	}
	return found
}

func (w workspace) addColumns(found facts, key, table string) {
	rows, err := csv.NewReader(bytes.NewReader(w.Read(table))).ReadAll()
	w.Check(err)
	for i, column := range rows[0] {
		var cells []byte
		for _, row := range rows[1:] {
			cells = fmt.Appendln(cells, row[i])
		}
		found.add(fmt.Sprintf("place %d, %d rows, %s", i, len(rows)-1, checksum(cells)), key, "column", column)
	}
}

// addLevels adds the samples of all planes in the first two levels.
func (w workspace) addLevels(found facts, key, image string) {
	for _, level := range []string{"0", "1"} {
		status, array, stderr := w.try(asArray(image) + " --input-level " + level)
		if status == 0 {
			fact := regexp.MustCompile(`\([0-9, ]+\)`).FindString(array) // the shape
			if !isVideo(image) {
				fact += " " + checksum([]byte(array))
			}
			found.add(fact, key, "level", level)
		} else if level == "0" {
			w.Errorf("%s cannot be read: %s", image, stderr)
		}
	}
}
