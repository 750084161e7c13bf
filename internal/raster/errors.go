package raster

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"halorun/internal/codec/metadata"
	"halorun/internal/storage"
)

// InputError says why a picture cannot be read: the file is missing, is not a picture, is damaged,
// or exceeds a limit.
type InputError struct {
	Name string
	Err  error
}

func (e *InputError) Error() string {
	var path *fs.PathError
	switch {
	case errors.Is(e.Err, fs.ErrNotExist):
		return messagePrefix(e.Name) + storage.WhyMissing(e.Name) + ownNameAdvice(e.Name)
	case errors.As(e.Err, &path):
		return fmt.Sprintf("%scannot %s the file: %v", messagePrefix(e.Name), path.Op, path.Err)
	}
	return messagePrefix(e.Name) + strings.TrimPrefix(fmt.Sprint(e.Err), messagePrefix(e.Name)) // stores name the object, too
}

// messagePrefix returns the start of a message about a picture: its name, unless that is empty.
func messagePrefix(name string) string {
	if name == "" {
		return ""
	}
	return name + ": "
}

func (e *InputError) Unwrap() error { return e.Err }

// refusal is a decoder's error about a file that is not damaged.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// damaged says that a file is damaged.
func damaged(format string, err error) error {
	switch {
	case errors.As(err, new(*metadata.NoFrameError)), errors.As(err, new(refusal)), Named(format).Reads.explains:
		return err
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		err = errors.New("the file is too short")
	}
	return fmt.Errorf("damaged %s: %w", format, err)
}
