package sink

import (
	"errors"
	"io/fs"
	"os"

	"halorun/internal/files"
	"halorun/internal/notice"
)

// Error means that OUTPUT could not be written.
type Error struct {
	Name string
	Err  error
}

func (e *Error) Error() string { return e.Words().String() }

func (e *Error) Words() notice.Text { return e.text() + notice.Quote(files.InodeRemedy(e.Err)) }

func (e *Error) text() notice.Text {
	// Omit the path in err, which is that of a temporary file.
	var path *fs.PathError
	if errors.As(e.Err, &path) && path.Op == "write" {
		return notice.Textf("write %s: %v", e.Name, path.Err)
	}
	if link, ok := errors.AsType[*os.LinkError](e.Err); ok {
		return notice.Textf("write %s: cannot %s the temporary file: %v", e.Name, link.Op, link.Err)
	}
	if path != nil && path.Op == "mkdir" {
		return notice.Textf("write %s: cannot create the folder: %v", e.Name, path.Err)
	}
	if path != nil {
		return notice.Textf("write %s: cannot %s the file: %v", e.Name, path.Op, path.Err)
	}
	return notice.Textf("write %s: %s", e.Name, notice.TextOf(e.Err).Without(e.Name+": ")) // stores name the object, too
}

func (e *Error) Blamed() notice.Blame { return notice.Blame{Subject: e.Name} }

func (e *Error) Unwrap() error { return e.Err }

// failure returns err as an *Error, or nil.
func (f File) failure(err error) error {
	if err == nil {
		return nil
	}
	return &Error{f.Name, err}
}
