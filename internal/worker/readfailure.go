package worker

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/files"
	"halorun/internal/lazy"
	"halorun/internal/notice"
)

// optionRemedy matches the remedy with which a built-in reader names an option.
var optionRemedy = lazy.Regexp(`; use option [a-z-]+=\w+$`)

// namedPath matches a file with an extension in a message.
var namedPath = lazy.Regexp(`/[^\s'":]+\.\w+`)

// readFailure returns the error of a reader that has not answered a question.
func readFailure(ctx context.Context, q *question, text string) error {
	if q.Copied != "" {
		text = strings.ReplaceAll(text, q.Copied, "")
	}
	line, _, _ := strings.Cut(text, "\n")
	remedy := optionRemedy().FindString(text)
	e := &Error{Text: notice.Quote(strings.TrimSuffix(text, remedy)) + notice.Text(remedy), Cause: files.FaultIn(line)}
	if q.Served || q.Copied != "" { // the files with these names were not read
		return e
	}
	header := strings.TrimSuffix(q.path, filepath.Ext(q.path)) + ".hdr" // as of ENVI
	paths := slices.Concat([]string{q.path, header}, q.Files, namedPath().FindAllString(text, 8))
	if q.Images != nil {
		paths = q.Images.Files()
	}
	e.blameDisk(ctx, paths)
	return e
}

// blameDisk looks for an I/O error in the files of an image. Many libraries report one as damage.
func (e *Error) blameDisk(ctx context.Context, paths []string) {
	if e.Cause != nil {
		return
	}
	if path, fault := firstFault(ctx, paths); fault != nil {
		e.Text, e.Cause = notice.Textf("cannot read %s: %v", filepath.Base(path), fault), fault
	}
}

// firstFault reads the first 256 MiB of some files, and returns the first error of a disk or mount.
func firstFault(ctx context.Context, paths []string) (string, error) {
	left := int64(256 << 20)
	for i := 0; i < len(paths) && left > 0 && ctx.Err() == nil; i++ {
		f, _, err := files.OpenRegular(paths[i], os.O_RDONLY)
		if err == nil {
			var n int64
			n, err = io.CopyN(io.Discard, f, left)
			left -= n
			f.Close()
		}
		if files.IsFault(err) {
			return paths[i], files.WithoutPath(err)
		}
	}
	return "", nil
}
