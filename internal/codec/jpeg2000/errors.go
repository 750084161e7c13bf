package jpeg2000

import (
	"errors"
	"fmt"

	"halorun/internal/codec/jpeg"
)

var (
	errShort = damaged("its data ends too early")
	errNoEnd = damaged("its end marker is missing")
	errJunk  = damaged("it has bytes that belong to nothing")
)

// UnsupportedError says that a file needs more than this package decodes. Other libraries may open it.
type UnsupportedError struct {
	Feature string // such as "HTJ2K (Part 15)"
}

func (e *UnsupportedError) Error() string { return "unsupported JPEG 2000 with " + e.Feature }

func unsupported(format string, args ...any) error {
	return &UnsupportedError{fmt.Sprintf(format, args...)}
}

// damageError says that the content of a file is wrong, not that reading it failed.
type damageError string

func (e damageError) Error() string { return "damaged JPEG 2000: " + string(e) }

func damaged(format string, args ...any) error { return damageError(fmt.Sprintf(format, args...)) }

func isDamage(err error) bool {
	_, is := errors.AsType[damageError](err)
	return is
}

// tolerance decides whether damage is accepted, and remembers the worst. It is safe for concurrent use.
type tolerance struct {
	refused jpeg.Damage // the least that is; 0: none
	worst   jpeg.WorstDamage
	first   error // the damage that Open accepted, for Tolerate
}

// accept records the damage that err describes. It returns err if that is refused, or is another kind of error.
func (t *tolerance) accept(d jpeg.Damage, err error) error {
	if err == nil || !isDamage(err) {
		return err
	}
	if t.refused > 0 && d >= t.refused {
		return d.Refusal(err)
	}
	t.worst.Note(d)
	return nil
}

// Damage returns the worst damage in the parts of the file that have been read so far. What is missing is grey or
// blurred.
func (m *Image) Damage() jpeg.Damage { return m.tolerance.worst.Load() }

// Tolerate makes the image refuse any worse damage. It returns an error if Open has found such. It must be called before
// Read and Ranges.
func (m *Image) Tolerate(most jpeg.Damage) error {
	m.tolerance.refused = most + 1
	return m.tolerance.accept(m.Damage(), m.tolerance.first)
}
