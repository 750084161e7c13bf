package mosaic

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"halorun/internal/codec/vrt"
	"halorun/internal/raster/source"
	"halorun/internal/storage"
)

// ErrMultiplies refuses nested VRTs that would decode their members too often.
var ErrMultiplies = errors.New("its nested VRTs name the same sources so often that reading would take far too long; " +
	"build one VRT of all files, or convert the inner VRTs with gdal_translate")

// MaxNesting is the most VRTs around a file.
const MaxNesting = 8

// ErrNesting refuses more than MaxNesting.
var ErrNesting = fmt.Errorf("VRTs refer to each other in a circle, or more than %d levels deep", MaxNesting)

// GDAL finds the mask and the reduced copies of a file under its name with these endings.
const MaskEnding, LevelsEnding = ".msk", ".ovr"

// LinkName returns the name by which a VRT links a member.
func LinkName(parent source.File, f *vrt.File) (string, error) {
	if f.BesideVRT {
		return cmp.Or(f.Secret, f.Name), nil
	}
	return storage.Absolute(parent.Object, f.Name)
}

// Blame makes an error name the member.
func Blame(s *vrt.File, err error) error {
	switch {
	case errors.Is(err, ErrNesting):
		return ErrNesting
	case errors.Is(err, ErrMultiplies):
		return ErrMultiplies
	case errors.Is(err, fs.ErrNotExist) && !s.BesideVRT && !filepath.IsAbs(s.Name):
		return fmt.Errorf("source %s: the file does not exist; its name is relative to the folder in which gdalbuildvrt ran, so work there", s.Name)
	}
	return source.InPart("source ", s.Name, err)
}
