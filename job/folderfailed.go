package job

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/zeebo/xxh3"

	"halorun/internal/storage"
	"halorun/job/listing"
	"halorun/ranks/sink"
)

// failedName is the name of the list of failed images, in the output folder.
const failedName = "failed.tsv"

// failedList returns the path of that list.
func (f *folderJob) failedList() string {
	if f.OnlyTable() && f.Tables == nil {
		return f.into + "." + failedName
	}
	return storage.Join(f.resultsFolder, failedName)
}

// writeFailed replaces this job's lines in the list of failed images, and returns the list's name. A job
// that has failed does not wait long for a store, which may be the cause.
func (f *folderJob) writeFailed(ctx context.Context, hasFailed bool) (string, error) {
	t := f.tally
	t.mu.Lock()
	defer t.mu.Unlock()
	var list []byte
	for _, p := range t.failures {
		list = fmt.Appendf(list, "%s\t%s\n", tsv.Replace(p.in), tsv.Replace(p.reason))
	}
	if hasFailed {
		var cancel func()
		ctx, cancel = context.WithTimeout(context.WithoutCancel(ctx), ioTimeout)
		defer cancel()
	}
	ctx = finalWriteContext(ctx, f.Store, f.into)
	name := f.failedList()
	if list == nil && !f.Store.Has(ctx, name) { // most jobs then need no right to read or delete
		return name, nil
	}
	ctx, cancel := context.WithTimeout(ctx, editTimeout)
	defer cancel()
	var others []byte
	err := f.Store.Edit(ctx, name, func(old []byte) []byte {
		others = f.linesOfOthers(ctx, old)
		return slices.Concat(others, list)
	})
	if err == nil && list == nil && others != nil && !hasFailed {
		f.Log.Info(name + " stays, since it lists images that are not in this job; remove it if they no longer matter")
	}
	if err != nil {
		return name, &sink.Error{Name: name, Err: err}
	}
	return name, nil
}

// editTimeout is far longer than a thousand jobs take to edit the list at once.
const editTimeout = 30 * time.Minute

// linesOfOthers returns the lines of a list that belong to other jobs with the same OUTPUT. The caller
// holds the tally's lock.
func (f *folderJob) linesOfOthers(ctx context.Context, list []byte) (others []byte) {
	slices.Sort(f.tally.inputs)
	slices.Sort(f.tally.folders)

	for line := range strings.Lines(string(list)) {
		field, reason, _ := strings.Cut(line, "\t")
		in, page := listing.FromTSV.Replace(field), 0
		_, _ = fmt.Sscanf(reason, "page %d: ", &page) // most lines have none

		isOtherPage := page > 0 && f.Read.Page > 0 && (page < f.Read.Page || page > max(f.Read.Page, f.Read.LastPage))
		isOwn := f.tally.inputs.has(in) && !isOtherPage
		if !isOwn && !f.wasInInput(ctx, in, reason) && strings.HasSuffix(line, "\n") {
			others = append(others, line...)
		}
	}
	return others
}

// wasInInput reports whether a name belongs to INPUT, and is now missing or a folder. For a list, the
// name must lie beside one of its local files.
func (f *folderJob) wasInInput(ctx context.Context, name, reason string) bool {
	if f.Many.List != "" {
		existed := !strings.Contains(reason, storage.WhyMissing(name))
		return existed && !storage.IsAddress(name) && f.tally.folders.has(storage.Dir(name)) && f.Store.IsMissing(ctx, name)
	}
	root, err := storage.AbsFolder(f.inputs.searched())
	if err != nil {
		return false
	}
	name, _ = storage.Abs(name)
	if !listing.Covers(root, name) {
		return false
	}
	st, err := os.Stat(name)
	return (err == nil && st.IsDir()) || f.Store.IsMissing(ctx, name)
}

// nameSet has the checksums of names, since there may be millions.
type nameSet []uint64

func (s *nameSet) add(name string) {
	if sum := xxh3.HashString(name); len(*s) == 0 || (*s)[len(*s)-1] != sum {
		*s = append(*s, sum)
	}
}

// has needs a sorted set.
func (s nameSet) has(name string) bool {
	_, found := slices.BinarySearch(s, xxh3.HashString(name))
	return found
}

// tsv escapes a text so that it is one field.
var tsv = strings.NewReplacer("\\", `\\`, "\t", `\t`, "\n", `\n`, "\r", `\r`)
