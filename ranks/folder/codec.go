package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/version"
)

// fetchCodec makes sure that this host has the external codec program, if the input, a partner or
// the output needs it. The Dispatcher sends a missing program, which then stays beside Halorun's
// executable for later jobs.
func (th *thread) fetchCodec(ctx context.Context, w *work) error {
	r := th.job.recipe(w.Entry)
	needed := raster.Named(raster.FormatIn(w.file, r.Read)).Reads.NeedsProgram() || raster.Named(r.Format).Writes.NeedsProgram()
	for _, p := range w.With {
		needed = needed || raster.Named(p.Format).Reads.NeedsProgram()
	}
	if !needed {
		return nil
	}
	th.codec.Lock() // only one thread fetches it
	defer th.codec.Unlock()
	if _, err := codec.Find(); !errors.Is(err, codec.ErrMissing) {
		return err
	}
	sent, err := th.fetchFile(ctx, w, codecPrefix+version.Target)
	if err != nil {
		return notice.IO.Wrap(err)
	}
	defer sent.Close()
	if err := installCodec(storage.File{Context: ctx, Object: sent}); err != nil {
		return w.inputError(fmt.Errorf("%w, but it cannot be stored: %w", codec.ErrMissing, err))
	}
	return nil
}

// installCodec puts the program beside this one.
func installCodec(from io.ReaderAt) error {
	path := codec.Path(version.Target)
	// The launcher removes old files with such names from its cache.
	f, err := os.CreateTemp(filepath.Dir(path), ".new.*")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	_, err = io.Copy(f, io.NewSectionReader(from, 0, math.MaxInt64))
	if err = errors.Join(err, f.Chmod(0o755), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}

// codecPrefix and a version.Target are the program's name in the Dispatcher's store. No path has a zero byte.
const codecPrefix = "\x00codec "

// openCodec opens the program for a member's system and processor.
func openCodec(ctx context.Context, target string) (storage.Object, error) {
	path := codec.Path(target)
	_, err := os.Stat(path)
	switch {
	case err == nil && !strings.Contains(target, "/"):
		return local.Store{}.Open(ctx, path)
	case target != version.Target:
		return nil, notice.Errorf("this format needs %s for %s; 'make dist' builds it", path, target)
	}
	return nil, codec.ErrMissing
}
