package sink

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"halorun/internal/files"
)

// Error means that OUTPUT could not be written.
type Error struct {
	Name string
	Err  error
}

func (e *Error) Error() string { return e.text() + files.InodeRemedy(e.Err) }

func (e *Error) text() string {
	// Omit the path in err, which is that of a temporary file.
	var path *fs.PathError
	if errors.As(e.Err, &path) && path.Op == "write" {
		return fmt.Sprintf("write %s: %v", e.Name, path.Err)
	}
	var link *os.LinkError
	if errors.As(e.Err, &link) {
		return fmt.Sprintf("write %s: cannot %s the temporary file: %v", e.Name, link.Op, link.Err)
	}
	if path != nil && path.Op == "mkdir" {
		return fmt.Sprintf("write %s: cannot create the folder: %v", e.Name, path.Err)
	}
	if path != nil {
		return fmt.Sprintf("write %s: cannot %s the file: %v", e.Name, path.Op, path.Err)
	}
	return fmt.Sprintf("write %s: %s", e.Name, strings.TrimPrefix(fmt.Sprint(e.Err), e.Name+": ")) // stores name the object, too
}

func (e *Error) Unwrap() error { return e.Err }

// failure returns err as an *Error, or nil.
func (f File) failure(err error) error {
	if err == nil {
		return nil
	}
	return &Error{f.Name, err}
}
