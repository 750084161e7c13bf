package job

import (
	"context"
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"

	"github.com/zeebo/xxh3"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/launcher/jobs"
)

// glance describes the files of INPUT, which has the given root file, and leaves those at addresses to pin. The Set is
// nil for a picture of one file.
func (r *run) glance(ctx context.Context, from storage.Store, root string) (*links.Set, error) {
	set, err := glanceWith(ctx, r.Read.Reader, from, r.Input, root)
	if err != nil {
		return nil, r.inputError(err)
	}
	return set, r.checkSpared(ctx, set, "INPUT "+r.Input)
}

// glanceWith is links.Glance with the files that a reader names for the picture. reader may be nil.
func glanceWith(ctx context.Context, reader *worker.Reader, from storage.Store, picture, root string) (*links.Set, error) {
	if reader == nil {
		return links.Glance(ctx, from, root)
	}
	picture, err := storage.Abs(picture)
	if err != nil {
		return nil, err
	}
	behind, err := reader.Behind(ctx, picture)
	if err != nil {
		return nil, err
	}
	set, err := links.Glance(ctx, from, root, behind...)
	if behind == nil && err != nil { // Halorun cannot follow its references, and the reader names no file
		return nil, nil
	}
	return set, err
}

// checkSpared returns an error if OUTPUT or the table would replace a file of the input with the given title. set may be nil.
func (r *run) checkSpared(ctx context.Context, set *links.Set, title string) error {
	for i, output := range []string{r.Output, r.Table} {
		if set == nil || output == "" || output == "-" {
			continue
		}
		if name := r.placeOf(output).replaced(ctx, output, set); name != "" {
			return mistake("", "%s %s would replace %s, which is a file of %s; name another %[1]s", []string{"OUTPUT", "table"}[i], output, name, title)
		}
	}
	return nil
}

// pin adds the files at addresses to a Set, unless listing them would take longer than the job. A job reads so many
// pixels, and the picture has so many.
func (r *run) pin(ctx context.Context, set *links.Set, read, whole int64) (*links.Set, error) {
	const least, pixelsPerFile, forMuch = 2000, 1024, 100_000
	most := least + read/pixelsPerFile
	if read >= whole/4 {
		most = max(most, forMuch)
	}
	return set.Extend(ctx, r.Store, int(min(most, math.MaxInt32)))
}

func (r storedOutput) replaced(ctx context.Context, output string, set *links.Set) string {
	folder := ""
	if f := raster.FolderOf(raster.ByExtension(output).Name); f != nil && f.Files != "" {
		folder = f.Place(output) + "/"
	} else if r.FolderFormat() != "" {
		folder = storage.Join(output, "")
	}
	return set.Names(ctx, r.Store, output, folder)
}

func (r diskOutput) replaced(ctx context.Context, output string, set *links.Set) string {
	out, err := os.Stat(output)
	if err != nil {
		return ""
	}
	file, folder := local.VersionOf(out), output
	if !out.IsDir() {
		folder = strings.TrimSuffix(output, filepath.Ext(output)) + "_files"
	}
	folder = realPath(folder)
	if !out.IsDir() && !raster.ByExtension(output).Folder {
		folder = ""
	}
	last := ""
	for f, err := range set.Local(ctx, r.Store) {
		if err != nil {
			break // Set.Check reports it before the commit
		}
		dir, _ := filepath.Split(f.Name)
		if f.Version == file || folder != "" && dir != last && storage.IsBelow(realPath(dir)+"/", folder) {
			return f.Name
		}
		last = dir
	}
	return ""
}

// realPath returns an absolute path without symbolic links, or "" if it leads to nothing.
func realPath(path string) string {
	path, err := filepath.EvalSymlinks(path)
	if err == nil {
		path, _ = filepath.Abs(path)
	}
	return path
}

// recordLinks adds the files of INPUT to the description of a new job.
func (r *run) recordLinks(ctx context.Context, k *jobRecord, set *links.Set) (err error) {
	k.job.Links = recordOf(set)
	k.change = func(old *jobs.Job) error {
		if set.HadSum(ctx, r.Store, old.Links.Sum) {
			return nil
		}
		return r.inputError(k.linksChanged(ctx, old.ID, old.Links, set))
	}
	if k.job.Full, err = r.linksSum(ctx, set); err != nil {
		return r.inputError(err)
	}
	return nil
}

func recordOf(set *links.Set) jobs.Links {
	return jobs.Links{Files: set.Files, ModTime: set.ModTime, Sum: set.Sum, Dir: set.Dir, Began: set.Began}
}

// linksChanged says why files differ from those with which a job was started.
func (k *jobRecord) linksChanged(ctx context.Context, id string, old jobs.Links, set *links.Set) error {
	there := &links.Set{Root: set.Root, List: set.List, Behind: set.Behind, Dir: old.Dir, Sum: old.Sum, Partial: set.Partial}
	if there.Dir != set.Dir && there.Check(ctx, k.Store) == nil {
		return fmt.Errorf("it names files relative to the working directory; resume job %s in %s", id, there.Dir)
	}
	return k.changedSince(id, set.Change(ctx, k.Store, old.Files, old.ModTime))
}

// linksSum is fullSum for a picture of many files. It reads them only on request, since each rank shall open
// only its own. Files at addresses have their ETags.
func (r *run) linksSum(ctx context.Context, set *links.Set) (string, error) {
	if !r.Checkpoint.Full {
		return "", nil
	}
	h, buffer := xxh3.New128(), make([]byte, 256<<10)
	for info, err := range set.Local(ctx, r.Store) {
		if err != nil {
			return "", err
		}
		f, err := local.Open(ctx, info.Name)
		if err != nil {
			return "", err
		}
		_, err = io.CopyBuffer(h, io.NewSectionReader(f, 0, info.Size), buffer)
		f.Close()
		if err != nil {
			return "", err
		}
	}
	sum := h.Sum128().Bytes()
	return hex.EncodeToString(sum[:]), nil
}
