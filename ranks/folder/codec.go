package folder

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"runtime"

	"halorun/internal/raster"
	"halorun/internal/raster/codec"
	"halorun/internal/storage"
)

// fetchCodec makes sure that this host has the program which some formats need. If it is missing, the
// Dispatcher sends it. It then stays beside this program for later jobs.
func (l *lane) fetchCodec(ctx context.Context, w *work) error {
	if r := l.job.recipe(w.Entry); !raster.Named(raster.FormatIn(w.file, r.Read)).Reads.NeedsProgram() && !raster.Named(r.Format).Writes.NeedsProgram() {
		return nil
	}
	l.codec.Lock() // only one lane fetches it
	defer l.codec.Unlock()
	if _, err := codec.Find(); !errors.Is(err, codec.ErrMissing) {
		return err
	}
	sent, err := l.fetchFile(ctx, &report{Kind: askCodec, Entry: w.Entry, Arch: runtime.GOARCH})
	if err != nil {
		return err
	}
	defer sent.Close()
	if err := installCodec(storage.File{Context: ctx, Object: sent}); err != nil {
		return &raster.InputError{Name: w.In, Err: fmt.Errorf("%w, but it cannot be stored: %w", codec.ErrMissing, err)}
	}
	return nil
}

// installCodec puts the program beside this one.
func installCodec(from io.ReaderAt) error {
	path, err := codec.Path(runtime.GOARCH)
	if err != nil {
		return err
	}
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

// sendCodec sends the program for a member's processor.
func (s *service) sendCodec(r *report) {
	path, err := codec.Path(r.Arch)
	if err == nil {
		_, err = os.Stat(path)
	}
	if err != nil {
		why := codec.ErrMissing.Error()
		if r.Arch != runtime.GOARCH {
			why = fmt.Sprintf("this format needs %s for %s; 'make dist' builds it", path, r.Arch)
		}
		s.post(order{Kind: orderAnswer, Lane: r.Lane, File: announcement{Error: why, Kind: IOError}})
		return
	}
	s.sendBytes(r.Lane, r.Entry, path)
}
