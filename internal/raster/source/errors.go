package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// InputError says why an image cannot be read: the file is missing, is not an image, is damaged,
// or exceeds a limit.
type InputError struct {
	Name string
	Err  error
}

func (e *InputError) Error() string {
	var path *fs.PathError
	switch {
	case errors.Is(e.Err, fs.ErrNotExist):
		return MessagePrefix(e.Name) + storage.WhyMissing(e.Name) + ownNameRemedy(e.Name)
	case errors.As(e.Err, &path):
		return fmt.Sprintf("%scannot %s the file: %v", MessagePrefix(e.Name), path.Op, path.Err)
	}
	return MessagePrefix(e.Name) + strings.TrimPrefix(fmt.Sprint(e.Err), MessagePrefix(e.Name)) // stores name the object, too
}

func (e *InputError) Unwrap() error { return e.Err }

// MessagePrefix returns the start of a message about an image: its name, unless that is empty.
func MessagePrefix(name string) string {
	if name == "" {
		return ""
	}
	return name + ": "
}

// ownNameRemedy returns a clause for a missing file whose name looks like one of GDAL's, and otherwise "".
func ownNameRemedy(name string) string {
	isOwn, _ := regexp.MatchString(`^(/vsi\w+/|[A-Z][A-Z0-9_]+:)`, name)
	if !isOwn || storage.IsAddress(name) {
		return ""
	}
	return "; option reader=gdal opens GDAL's own names"
}

// InFile makes an error name a file of the image, unless that name is "". err may be nil.
func InFile(name string, err error) error {
	switch {
	case name == "", err == nil, errors.As(err, new(*scratch.Error)):
		return err
	case errors.Is(err, fs.ErrNotExist), errors.As(err, new(*fs.PathError)): // InputError would take these for errors of the root
		return errors.New((&InputError{name, err}).Error())
	}
	return fmt.Errorf("%s: %w", name, err)
}

// UnlessFailed returns the error of a failed read of a file if there was one, and otherwise err. Parsers and
// decoders take a failed read for damage, which they may forgive.
func UnlessFailed(f storage.File, err error) error { return cmp.Or(storage.Failure(f.Object), err) }

// TruncatedError explains an unexpected end of file. The length of the file was checked when it was
// opened.
func TruncatedError(err error) error {
	if errors.Is(err, io.EOF) {
		return errors.New("the file was truncated while it was read")
	}
	return err
}

// SizeError says that an image has more pixels than Request.MaxPixels.
type SizeError struct {
	Width, Height int
	Most          int64
}

func (e *SizeError) Error() string {
	return fmt.Sprintf("the image has %d×%d pixels, more than option max-pixels=%d allows", e.Width, e.Height, e.Most)
}

// Refuse marks a decoder's error as one about a file that is not damaged.
func Refuse(err error) error { return refusal{err} }

type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// Damaged says that a file of a format is damaged, unless err is nil or says otherwise.
func Damaged(format string, err error) error {
	switch {
	case err == nil, errors.As(err, new(*metadata.NoFrameError)), errors.As(err, new(refusal)):
		return err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the file is too short")
	}
	return fmt.Errorf("damaged %s: %w", format, err)
}

// Recover must be deferred. It turns a panic into an error, since a library may panic on a hostile file.
func Recover(err *error) {
	if e := recover(); e != nil {
		*err = fmt.Errorf("%v", e)
	}
}
