package source

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/scratch"
	"halorun/internal/storage"
)

// InputError says why an image cannot be read: the file is missing, is not an image, is damaged,
// or exceeds a limit.
type InputError struct {
	Name string
	Err  error
	// Remedy follows the message about a missing file. It may be "".
	Remedy notice.Text
}

func (e *InputError) Error() string { return e.Words().String() }

func (e *InputError) Words() notice.Text {
	var path *fs.PathError
	switch {
	case errors.Is(e.Err, fs.ErrNotExist):
		return notice.Quote(MessagePrefix(e.Name)+storage.WhyMissing(e.Name)) + cmp.Or(e.Remedy, ownNameRemedy(e.Name))
	case errors.As(e.Err, &path):
		return notice.Textf("%scannot %s the file: %v", MessagePrefix(e.Name), path.Op, path.Err)
	}
	return notice.Quote(MessagePrefix(e.Name)) + notice.TextOf(e.Err).Without(MessagePrefix(e.Name)) // stores name the object, too
}

func (e *InputError) Unwrap() error { return e.Err }

func (e *InputError) Blamed() notice.Blame {
	return notice.Blame{Kind: notice.BadInput, Subject: e.Name}
}

// MessagePrefix returns the start of a message about an image: its name, unless that is empty.
func MessagePrefix(name string) string {
	if name == "" {
		return ""
	}
	return name + ": "
}

// ownNameRemedy returns a clause for a missing file whose name looks like one of GDAL's, and otherwise "".
func ownNameRemedy(name string) notice.Text {
	isOwn, _ := regexp.MatchString(`^(/vsi\w+/|[A-Z][A-Z0-9_]+:)`, name)
	if !isOwn || storage.IsAddress(name) {
		return ""
	}
	return "; option reader=gdal opens GDAL's own names"
}

// InFile makes an error name a file of the image, unless that name is "". err may be nil.
func InFile(name string, err error) error {
	if name == "" || err == nil || errors.As(err, new(*scratch.Error)) {
		return err
	}
	return InPart("", name, err)
}

// InPart returns the error about a file that has some role for the image, such as "source ". It keeps
// the cause, but not the parts of it that an InputError would take for those of the image's own file.
func InPart(role, name string, err error) error {
	cause := err
	if errors.Is(err, fs.ErrNotExist) {
		cause = nil
	} else if path, ok := errors.AsType[*fs.PathError](err); ok {
		cause = notice.IO.Wrap(path.Err)
	}
	return notice.Because(cause, "%s%v", role, &InputError{Name: name, Err: err})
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

func (e *SizeError) Error() string { return e.Words().String() }

func (e *SizeError) Words() notice.Text {
	return notice.Textf("the image has %d×%d pixels, more than option max-pixels=%d allows", e.Width, e.Height, e.Most)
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
