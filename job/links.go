package job

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	"halorun/internal/casefold"
	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/internal/worker"
	"halorun/launcher/jobs"
)

// describeFiles describes the local files of INPUT, which has the given root file. The method pin
// adds remote files later. The Set is nil for an image of one file.
func (s *inspector) describeFiles(ctx context.Context, from storage.Store, root string) (*links.Set, error) {
	image := s.Input
	if s.Stacked != nil {
		image = root
	}
	set, err := describeFilesWith(ctx, s.Read.ReaderFor(image), from, image, root)
	if err != nil {
		return nil, s.inputError(err)
	}
	return set, s.checkNotReplaced(ctx, set, "INPUT "+s.Input)
}

// describeFilesWith describes the files of an image, including those that a reader names for it.
// reader may be nil.
func describeFilesWith(ctx context.Context, reader *worker.Reader, from storage.Store, image, root string) (*links.Set, error) {
	if reader == nil {
		return links.DescribeFiles(ctx, from, root)
	}
	image, err := storage.Abs(image)
	if err != nil {
		return nil, err
	}
	behind, err := reader.Behind(ctx, image)
	if err != nil {
		return nil, err
	}
	set, err := links.DescribeFiles(ctx, from, root, behind...)
	if behind == nil && err != nil { // Halorun cannot follow its references, and the reader names no file
		return nil, nil
	}
	return set, err
}

// checkNotReplaced returns an error if OUTPUT or the table would replace a file of the input with the given title. set may be nil.
func (s *inspector) checkNotReplaced(ctx context.Context, set *links.Set, title string) error {
	for i, output := range []string{s.Output, s.Table} {
		if set == nil || output == "" || output == "-" {
			continue
		}
		if name := s.placeOf(output).overwrittenInput(ctx, output, set); name != "" {
			return optionErrorf("", "%s %s would replace %s, which is a file of %s; name another %[1]s", []string{"OUTPUT", "table"}[i], output, name, title)
		}
	}
	return nil
}

// pin adds the files at addresses and their versions to a Set, unless listing them would take
// longer than the job. read is how many pixels the job reads, and whole how many the image has.
func (s *inspector) pin(ctx context.Context, set *links.Set, read, whole int64) (*links.Set, error) {
	const least, pixelsPerFile, forMuch = 2000, 1024, 100_000
	most := least + read/pixelsPerFile
	if read >= whole/4 {
		most = max(most, forMuch)
	}
	return set.Extend(ctx, s.Store, int(min(most, math.MaxInt32)))
}

func (s remoteOutput) overwrittenInput(ctx context.Context, output string, set *links.Set) string {
	folder := ""
	if f := raster.FolderOf(raster.ByExtension(output).Name); f != nil && f.Files != "" {
		folder = f.Place(output) + "/"
	} else if s.isFolder {
		folder = storage.Join(output, "")
	}
	return set.Names(ctx, s.store, output, folder)
}

func (d diskOutput) overwrittenInput(ctx context.Context, output string, set *links.Set) string {
	out, err := os.Stat(output)
	if err != nil {
		return ""
	}
	file, folder := local.VersionOf(out), output
	if !out.IsDir() {
		folder = strings.TrimSuffix(output, filepath.Ext(output)) + "_files"
	}
	folder = files.RealPath(folder)
	if !out.IsDir() && !raster.ByExtension(output).Folder {
		folder = ""
	}
	absolute, _ := platform.Abs(output)
	last := ""
	for f, err := range set.Local(ctx, d.store) {
		if err != nil {
			break // Set.Check reports it before the commit
		}
		dir, _ := filepath.Split(f.Name)
		same := f.Version == file || casefold.Same(f.Name, absolute)
		if same || (folder != "" && dir != last && casefold.IsBelow(files.RealPath(dir)+"/", folder)) {
			return f.Name
		}
		last = dir
	}
	return ""
}

// recordLinks adds the files of INPUT to the description of a new job.
func (rec *jobRecord) recordLinks(ctx context.Context, set *links.Set) (err error) {
	rec.input, rec.job.Links = set, recordOf(set)
	if rec.job.Full, err = rec.hasher().linksSum(ctx, set); err != nil {
		return rec.inputError(err)
	}
	return nil
}

func recordOf(set *links.Set) jobs.Links {
	return jobs.Links{Files: set.Files, ModTime: set.ModTime, Sum: set.Sum, Dir: set.Dir, Began: set.Began}
}

// linksChanged says why files differ from those with which a job was started.
func (rec *jobRecord) linksChanged(ctx context.Context, id string, old jobs.Links, set *links.Set) error {
	there := &links.Set{Root: set.Root, List: set.List, Behind: set.Behind, Dir: old.Dir, Sum: old.Sum, Partial: set.Partial}
	if there.Dir != set.Dir && there.Check(ctx, rec.Store) == nil {
		return fmt.Errorf("it names files relative to the working directory; resume job %s in %s", id, there.Dir)
	}
	return rec.changedSince(id, set.Change(ctx, rec.Store, old.Files, old.ModTime))
}
