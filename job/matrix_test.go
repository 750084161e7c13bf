package job_test

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/internal/table"
	"halorun/internal/testutil/testsample"
	"halorun/job"
	"halorun/launcher"
)

// matrix has the inputs, which its make.py has written, and outputs.tsv. Each line of that has a job: INPUT, flags,
// OUTPUT and operations. Its exit status, key, layout, the checksum of its files and its notices follow,
// and the kind and subject of its error.
const matrix = "testdata/matrix/"

// Jobs of all kinds give what is recorded. Only those with exec or a folder as OUTPUT start a process. To add a job,
// append its four fields, and run this test with HALORUN_UPDATE=1. HALORUN_MATRIX names another file of jobs.
func TestPinnedMatrix(t *testing.T) {
	testsample.Slow(t)
	t.Parallel()
	file := cmp.Or(os.Getenv("HALORUN_MATRIX"), matrix+"outputs.tsv")
	recorded, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var now strings.Builder
	update, dir := os.Getenv("HALORUN_UPDATE") != "", t.TempDir()+"/out"
	for line := range strings.Lines(string(recorded)) {
		fields := strings.Split(strings.TrimSuffix(line, "\n"), "\t")[:4]
		got := strings.Join(append(fields, runRow(t, dir, fields)...), "\t") + "\n"
		if now.WriteString(got); got != line && !update {
			t.Errorf("got, and want:\n%s%s", got, line)
		}
	}
	if update {
		if err := os.WriteFile(file, []byte(now.String()), 0o666); err != nil {
			t.Fatal(err)
		}
	}
}

// runRow runs a job of the matrix in a new folder, and returns the rest of its line.
func runRow(t *testing.T, dir string, fields []string) []string {
	if err := cmp.Or(os.RemoveAll(dir), os.Mkdir(dir, 0o777)); err != nil {
		t.Fatal(err)
	}
	o := matrixJob(t, dir, fields)
	key, layout := job.Identity(t.Context(), o)
	_, unplanned := job.MakePlan(t.Context(), o)
	var log bytes.Buffer
	o.Log = slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.MessageKey {
			return a
		}
		return slog.Attr{}
	}}))
	_, err := job.Run(t.Context(), o)
	if err == nil && unplanned != nil {
		t.Errorf("%s runs, but has no plan: %v", fields, unplanned)
	}
	if err != nil {
		blame := notice.BlameOf(err)
		fmt.Fprintf(&log, "error(%s) %s", blame.Kind, blame.Subject)
	}
	sum := sha256.New()
	_ = fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, _ error) error {
		content, _ := os.ReadFile(filepath.Join(dir, name)) // a folder has none
		fmt.Fprintf(sum, "%s %d\n%s", name, len(content), content)
		return nil
	})
	whole, _ := filepath.Abs(matrix)
	host, _ := os.Hostname()
	short := strings.NewReplacer("msg=", "", whole+"/", "", matrix+fields[0]+": ", "", matrix, "", dir+"/", "", " on "+host, "", "\n", " ")
	status, messages := fmt.Sprint(job.Status(err)), strings.TrimSpace(short.Replace(log.String()))
	return []string{status, fmt.Sprintf("%x", key[:4]), layout, fmt.Sprintf("%x", sum.Sum(nil)[:6]), cmp.Or(messages, "-")}
}

// matrixJob returns the options of a job, as the command line would set them.
func matrixJob(t *testing.T, dir string, fields []string) job.Request {
	o := job.Request{Input: matrix + fields[0], Output: dir + "/" + fields[2], InProcess: true, Launch: launcher.Setup{Placement: []int{0}, Size: 1}}
	o.Ops = strings.Fields(strings.TrimPrefix(fields[3], "-"))
	if _, isTable := table.FormatOf(o.Output); isTable {
		o.Format = raster.NoImage
	}
	for flag := range strings.FieldsSeq(strings.TrimPrefix(fields[1], "-")) {
		switch name, value, _ := strings.Cut(flag, "="); {
		case name == "table":
			o.Table = dir + "/" + value
		case name == "with":
			o.Read.With = append(o.Read.With, raster.With{Name: "p", File: matrix + value})
		case name == "mask":
			o.Read.With = append(o.Read.With, raster.With{Name: raster.MaskName, File: matrix + value})
		case flag == "page=all":
			o.Read.Planes = raster.AllPlanes
		default:
			if err := recipe.SettingNamed(name).Parse(&o.Recipe, cmp.Or(value, "true")); err != nil {
				t.Fatal(err)
			}
		}
	}
	return o
}
