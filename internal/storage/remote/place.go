package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// A folder is written in its final place. These rules keep the files of two jobs apart:
//
//   - Only the job whose claim is in storage.MarkFile writes. Claims are made and taken by conditional requests.
//   - A writer sends nothing unless it has seen its claim within claimCheck. A job that takes another's claim waits
//     longer than that before it empties the folder.
//   - A file is created on the condition that it is absent. A writer replaces one only if it still finds its claim
//     after it has seen the file. So a request that arrives very late cannot damage a file of the next job.
//   - Removing has no such condition. Each attempt needs a recent claim, and Commit compares the folder with what the
//     writers have put.
const claimCheck = time.Second

// claim is the content of storage.MarkFile.
type claim struct {
	Draft   string `json:"draft"`
	Owner   string `json:"owner"`         // differs for each Target, so that a former head cannot commit or abort
	Job     string `json:"job,omitempty"` // a hash of storage.Options.Draft
	Aborted bool   `json:"aborted,omitempty"`

	tag string // "" if there is no claim
}

// place is where the files of a folder's draft lie.
type place struct {
	store  *Store
	draft  draft
	layout *storage.Folder // only its Files
	folder string          // without a slash at the end

	checking sync.Mutex
	seen     atomic.Pointer[time.Time] // when the claim was last found
}

func (s *Store) placeOf(d draft) *place {
	layout := &storage.Folder{Files: d.files}
	return &place{store: s, draft: d, layout: layout, folder: layout.Place(d.name)}
}

func (p *place) isLoose() bool { return p.draft.files == storage.Loose }

// address returns the address of a file in the folder.
func (p *place) address(file string) string {
	if p.isLoose() {
		return storage.LooseFile(p.draft.name, file)
	}
	return p.folder + "/" + file
}

// parent returns the folder that has all files.
func (p *place) parent() string { return storage.Dir(p.mark()) }

func (p *place) mark() string { return p.layout.Prefix(p.draft.name) + storage.MarkFile }

// key returns the address of a file of the draft.
func (p *place) key(file string) (string, error) {
	d := p.draft
	rest, inFiles := strings.CutPrefix(file, d.files+"/")
	switch {
	case !fs.ValidPath(file) || file == "." || file == storage.MarkFile:
	case d.files == "":
		return p.address(file), nil
	case file == d.roots[0]:
		return d.name, nil
	case inFiles && rest != storage.MarkFile:
		return p.address(rest), nil
	}
	return "", fmt.Errorf("%q is outside the folder", file)
}

// readClaim returns the folder's claim. Its tag is "" if storage.MarkFile is missing, and its Draft
// is also "" if Halorun has not written that file.
func (p *place) readClaim(ctx context.Context) (c claim, err error) {
	b, info, err := p.store.Get(ctx, p.mark(), 4096)
	if errors.Is(err, web.ErrTooLarge) {
		info, err = p.store.Describe(ctx, p.mark())
	}
	if errors.Is(err, fs.ErrNotExist) {
		return c, nil
	}
	if json.Unmarshal(b, &c) != nil {
		c = claim{}
	}
	c.tag = info.Tag
	return c, err
}

// writeClaim replaces the claim with the given tag, or none. Its error is ErrCondition if another process was quicker.
func (p *place) writeClaim(ctx context.Context, c claim, tag string) error {
	b := c.bytes()
	_, err := p.store.Put(ctx, p.mark(), int64(len(b)), storage.Bytes(b), Condition{Absent: tag == "", Tag: tag})
	return err
}

func (c claim) bytes() []byte {
	b, _ := json.Marshal(c) // never fails
	return append(b, '\n')
}

// claimed is the error for a folder with another job's claim.
func (p *place) claimed() error {
	return &storage.KeptError{Name: p.folder, Why: "is being written by another job, or that job has died; wait for it, resume it, or replace its files with option overwrite"}
}

// check returns an error unless the claim is that of the draft, and of the owner if one is given.
func (p *place) check(ctx context.Context, owner string) error {
	c, err := p.readClaim(ctx)
	if err == nil && (c.Draft != p.draft.id || owner != "" && c.Owner != owner || owner == "" && c.Aborted) {
		return &storage.KeptError{Name: p.folder, Why: "was taken over by another job; let that job finish, or choose another name"}
	}
	return err
}

// checkOften checks the claim, unless it was seen recently. One caller repeats the check early, so
// that the other callers need not wait.
func (p *place) checkOften(ctx context.Context, owner string) error {
	if p.seenWithin(claimCheck / 2) {
		return nil
	}
	if !p.checking.TryLock() {
		if p.seenWithin(claimCheck) {
			return nil
		}
		p.checking.Lock()
	}
	defer p.checking.Unlock()
	if p.seenWithin(claimCheck / 2) {
		return nil
	}
	err := p.check(ctx, owner)
	if err == nil {
		p.seen.Store(new(time.Now()))
	} else {
		p.seen.Store(nil)
	}
	return err
}

func (p *place) seenWithin(d time.Duration) bool {
	seen := p.seen.Load()
	return seen != nil && time.Since(*seen) < d
}

// put writes a file, or in a compareDraft checks that it is there.
func (p *place) put(ctx context.Context, w whole) error {
	if p.draft.kind == compareDraft {
		if _, same, err := p.store.compare(ctx, w); same || err != nil {
			return err
		}
		return storage.Exists(p.folder)
	}
	for c, tries := (Condition{Absent: true}), 1; ; tries++ {
		if _, err := p.store.put(ctx, w, c); !errors.Is(err, ErrCondition) || tries == 3 {
			return err
		}
		tag, same, err := p.store.compare(ctx, w)
		if same || err != nil {
			return err
		}
		if err := p.check(ctx, ""); err != nil {
			return err
		}
		c = Condition{Absent: tag == "", Tag: tag}
	}
}

// files returns the sizes of all objects but the claim, by their names in the folder, and whether there is a claim.
func (p *place) files(ctx context.Context, progress func()) (sizes map[string]int64, marked bool, err error) {
	sizes = make(map[string]int64)
	for info, err := range p.store.Scan(ctx, p.layout.Prefix(p.draft.name), false) {
		if err != nil {
			return nil, false, err
		}
		progress()
		if info.Name == p.mark() {
			marked = true
		} else if file, ok := p.layout.Entry(p.draft.name, info.Name); ok {
			sizes[file] = info.Size
		}
	}
	return sizes, marked, nil
}

// roots returns the addresses of the files that make readers take the folder for an image.
func (p *place) roots() (keys []string) {
	for _, root := range p.draft.roots {
		if key, err := p.key(root); err == nil && !p.isLoose() {
			keys = append(keys, key)
		}
	}
	return keys
}

func (p *place) hasRoot(ctx context.Context) (bool, error) {
	for _, root := range p.roots() {
		if _, err := p.store.Describe(ctx, root); !errors.Is(err, fs.ErrNotExist) {
			return err == nil, err
		}
	}
	return false, nil
}

// filesInStep is how many files are removed between two signs of progress. They fit into one batch of Azure.
const filesInStep = 250

// remove removes the roots, and then the given files, as long as the claim is the owner's.
func (p *place) remove(ctx context.Context, owner string, files []string, progress func()) error {
	var others []string
	for _, file := range files {
		others = append(others, p.address(file))
	}
	for _, step := range slices.AppendSeq([][]string{p.roots()}, slices.Chunk(others, filesInStep)) {
		err := p.checkOften(ctx, owner)
		if err == nil {
			err = p.removeClaimed(ctx, owner, step)
		}
		progress()
		if err != nil {
			return err
		}
	}
	return nil
}

// removeClaimed removes objects, and gives up when the owner has lost the claim.
func (p *place) removeClaimed(ctx context.Context, owner string, names []string) error {
	if p.store.launcher != nil { // the launcher sends a rank's removals, so it checks the claim
		_, err := p.store.call(ctx, question{Verb: askRemove, Names: names, Folder: p.draft.String(), Owner: owner})
		return err
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	err := p.store.removeNow(web.GuardDeletes(ctx, func() error {
		if err := p.checkOften(ctx, owner); err != nil {
			cancel(err) // an SDK would hide its type
		}
		return context.Cause(ctx)
	}), names)
	return cmp.Or(context.Cause(ctx), err)
}

// abandon removes the draft's files and its claim, unless the claim is another's. owner is "" for the draft of
// an earlier process. If that has a root, the image is whole, and only the claim is removed.
func (p *place) abandon(ctx context.Context, owner string, owns func(string) bool) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(abortTime, func() { cancel(fmt.Errorf("%s: no answer for %v; try again later", p.folder, abortTime)) })
	defer idle.Stop()
	progress := func() { idle.Reset(abortTime) }

	c, err := p.readClaim(ctx)
	if err != nil || c.Draft != p.draft.id || owner != "" && c.Owner != owner {
		return err
	}
	c.Aborted, c.Owner = true, newID() // a folder that has lost files must not be resumed
	if err := p.writeClaim(ctx, c, c.tag); err != nil {
		return err
	}
	if owner == "" {
		if whole, err := p.hasRoot(ctx); err != nil {
			return err
		} else if whole {
			return p.release(ctx, c.Owner)
		}
	}
	for range 3 { // requests of writers that have just ended may still arrive
		sizes, _, err := p.files(ctx, progress)
		if err != nil {
			return err
		}
		var files []string
		for file := range sizes {
			if owns(file) {
				files = append(files, file)
			}
		}
		if len(files) == 0 {
			break
		}
		if err := p.remove(ctx, c.Owner, files, progress); err != nil {
			return err
		}
	}
	return p.release(ctx, c.Owner)
}

// release removes the owner's claim.
func (p *place) release(ctx context.Context, owner string) error {
	if err := p.check(ctx, owner); err != nil {
		return err
	}
	return p.store.Remove(ctx, p.mark())
}
