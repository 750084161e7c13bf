// Package migrations upgrades the record of an unfinished job that another release has stored, so that
// package job compares only records of one kind. Each migration is named after what it upgrades.
//
// Releases have described the same files in different ways. A migration takes today's description only
// where something else proves that the files are unchanged.
package migrations

import (
	"bytes"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage"
	"halorun/launcher/jobs"
	"halorun/ranks/folder"
)

// Present is what this release knows of a job.
type Present struct {
	Job      *jobs.Job // the record that a new job would get
	Settings map[string]string
	Read     raster.Options
	Store    storage.Store
	Many     bool           // the job has many images
	Input    *links.Set     // nil unless INPUT is one image of many files
	Partners links.Partners // as in Job.With
	// SettingsOf returns the settings that some flags stand for. It may be nil.
	SettingsOf func(flags map[string][]string) map[string]string
	Former     Former
}

// Former names the job whose defaults the present one has taken.
type Former struct {
	ID     string
	IsLost bool // no flags can say them
}

// Upgrade changes the record of an earlier job with the same INPUT and OUTPUT to what this release would have stored.
func (now Present) Upgrade(ctx context.Context, old *jobs.Job) {
	Defaults(old, now.SettingsOf)
	if old.Version != now.Job.Version {
		now.describeFiles(ctx, old)
	}
	if old.ID != now.Former.ID {
		return
	}
	old.Ops, old.Settings = now.Job.Ops, now.Settings
	maps.DeleteFunc(old.Revisions, func(name string, _ int) bool { // of faults that only the former defaults had
		return strings.HasPrefix(name, "corrected ") && now.Job.Revisions[name] == 0
	})
	if now.Former.IsLost {
		old.Revisions = recipe.Revisions(now.Job.Revisions).With(nil)
		old.Revisions[Lost] = 1
	}
}

func (now Present) describeFiles(ctx context.Context, old *jobs.Job) {
	now.stackOfPages(old)
	now.filesOfInput(ctx, old)
	now.rootOfInput(old)
	if len(old.With) == len(now.Partners) {
		for i := range old.With {
			now.partner(old, i)
		}
	}
}

// stackOfPages is for 1327e39, which ran a stack as a job with many images. Its journal says which
// pages are from this INPUT and these revisions.
func (now Present) stackOfPages(old *jobs.Job) {
	if now.Many || old.Sample != nil || old.Settings["page"] != "all" || PagesFolder(old) == "" {
		return
	}
	j := now.Job
	old.Size, old.ModTime = j.Size, j.ModTime
	old.Sample, old.Revisions = j.Sample, j.Revisions
	if old.Links.Sum == "" {
		old.Links, old.Full = j.Links, j.Full
	}
	old.Rows, old.Done = j.Rows, old.Done*j.Rows/max(1, old.Rows)
	old.Ops, old.Open = old.OpenOps(), nil
	if now.Settings["page"] == "" { // every stack had this setting
		delete(old.Settings, "page")
	}
}

// PagesFolder returns the work folder of a job on one image, or "" unless 1327e39 began it as a stack.
func PagesFolder(j *jobs.Job) string {
	for _, path := range slices.Backward(j.Remove) { // the temporary folder within it comes first
		if named, _ := filepath.Match(folder.TempName("????????"), filepath.Base(path)); named && filepath.IsAbs(path) {
			return path
		}
	}
	return ""
}

// filesOfInput is for releases that counted other files of a Zarr, or fewer files of a reader.
func (now Present) filesOfInput(ctx context.Context, old *jobs.Job) {
	if now.Input == nil || old.Links.Sum == now.Job.Links.Sum {
		return
	}
	switch {
	case now.Input.HadSum(ctx, now.Store, old.Links.Sum):
	case now.readerNamesMore(old.Links, now.Input) && untouchedSince(old, now.Input):
		old.Sample = now.Job.Sample
	default:
		return
	}
	old.Links, old.Full = now.Job.Links, now.Job.Full
}

// rootOfInput is for the checksum of what a release has found out about a stack of files, and for a checksum
// that now includes the files of a reader. Links covers the files themselves in both cases.
func (now Present) rootOfInput(old *jobs.Job) {
	switch {
	case now.Read.Along != "" && old.Links.Began == 0:
		old.Size, old.Sample = now.Job.Size, now.Job.Sample
	case now.Read.Reader != nil && bytes.HasPrefix(now.Job.Sample, old.Sample):
		old.Sample = now.Job.Sample
	}
}

// partner does for a partner what filesOfInput and rootOfInput do for INPUT.
func (now Present) partner(old *jobs.Job, i int) {
	p, was, is := now.Partners[i], &old.With[i], now.Job.With[i]
	hadFewer := was.Links.Sum == p.RootSum || now.readerNamesMore(was.Links, p.Files)
	if hadFewer && !p.HasWorldFile && untouchedSince(old, p.Files) {
		was.Links, was.Full = is.Links, is.Full
	}
	if p.Files.List != nil {
		was.Sample = is.Sample
	}
}

func (now Present) readerNamesMore(named jobs.Links, set *links.Set) bool {
	return now.Read.Reader != nil && set.Files > named.Files
}

func untouchedSince(j *jobs.Job, set *links.Set) bool {
	return max(set.ChangeTime, set.ModTime) < j.Begun.UnixNano()
}
