package remote

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/notice"
	"halorun/internal/storage"
)

// draftKind is part of a draft's name.
type draftKind string

const (
	uploadDraft  draftKind = "upload"
	privateDraft draftKind = "private"
	folderDraft  draftKind = "folder"
	// compareDraft is a folder that exists and may not be replaced. Nothing is written; all files must be equal.
	compareDraft draftKind = "compare"
)

// draftMark follows the name of the object in that of its draft. Records of jobs have such names.
const draftMark = "#halorun-draft:"

// abortTime is how long Abort and Discard wait for a store that makes no progress.
const abortTime = 20 * time.Second

// draft is what the name of a draft says. None of it is secret.
type draft struct {
	kind     draftKind
	name, id string

	grid, size int64 // of an upload; size is 0 if it is unknown
	equal      bool  // all parts but the last must have the same size

	files string // these two are those of storage.Folder
	roots []string
}

func (d draft) String() string {
	v := url.Values{"kind": {string(d.kind)}, "id": {d.id}, "root": d.roots}
	if d.kind == uploadDraft {
		v.Set("grid", strconv.FormatInt(d.grid, 10))
		v.Set("size", strconv.FormatInt(d.size, 10))
	} else if d.files != "" {
		v.Set("files", d.files)
	}
	if d.equal {
		v.Set("equal", "1")
	}
	return d.name + draftMark + v.Encode()
}

func parseDraft(name string) (d draft, ok bool) {
	at := strings.LastIndex(name, draftMark)
	if at < 0 {
		return d, false
	}
	v, _ := url.ParseQuery(name[at+len(draftMark):]) // the comparison below finds all mistakes
	d = draft{kind: draftKind(v.Get("kind")), name: name[:at], id: v.Get("id"), files: v.Get("files"), roots: v["root"], equal: v.Has("equal")}
	d.grid, _ = strconv.ParseInt(v.Get("grid"), 10, 48)
	d.size, _ = strconv.ParseInt(v.Get("size"), 10, 56)
	switch d.kind {
	case uploadDraft:
		ok = d.grid > 0 && d.size >= 0
	case privateDraft:
		ok = true
	case folderDraft, compareDraft:
		ok = len(d.roots) > 0
	}
	return d, ok && d.id != "" && storage.IsAddress(d.name) && d.String() == name
}

// isDraft reports whether a name is that of a draft at an address.
func isDraft(name string) bool {
	_, ok := parseDraft(name)
	return ok
}

func newID() string { return rand.Text() }

// noDraft is the error for a draft that has ended, or that no process owns.
func noDraft(name string) error {
	name, _, _ = strings.Cut(name, draftMark)
	return fmt.Errorf("%s: %w", name, storage.ErrNoDraft)
}

// lost turns the error for a missing upload into storage.ErrPartsLost.
func (d draft) lost(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", d.name, storage.ErrPartsLost)
	}
	return err
}

// owner is the Target of a draft, which answers the draft's writers.
type owner interface {
	storage.Target
	serve(ctx context.Context, q question) (answer, error)
}

func (s *Store) ownerOf(draft string) owner {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.owners[draft]
}

func (s *Store) own(o owner) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.owners[o.Draft()] = o
}

func (s *Store) disown(o owner) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.owners[o.Draft()] == o { // otherwise the draft has been resumed
		delete(s.owners, o.Draft())
	}
}

// Create implements storage.Store. Options.Draft counts only for a folder: Create takes over a claim that was made
// with the same value, and begins that folder again.
func (s *Store) Create(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	target, err := s.create(ctx, name, o)
	if errors.Is(err, storage.ErrNoDraft) {
		err = notice.Because(errors.Join(err, storage.ErrPartsLost), "%v", err)
	}
	return target, err
}

func (s *Store) create(ctx context.Context, name string, o storage.Options) (storage.Target, error) {
	switch err := checkName(ctx, name, o.Folder); {
	case err != nil:
		return nil, err
	case o.Folder != nil:
		return s.createFolder(ctx, name, o)
	case o.Private && o.Resume == "" && (s.launcher != nil || max(o.Size, o.Most) <= mostInOnePut):
		return s.createPrivate(name, o)
	case s.launcher != nil:
		return nil, fmt.Errorf("%s: only the launcher can begin an upload: %w", name, errors.ErrUnsupported)
	}
	return s.createUpload(ctx, name, o)
}

// checkName returns an error if no store would write an object. f may be nil.
func checkName(ctx context.Context, name string, f *storage.Folder) error {
	_, key := storage.Split(name)
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case storage.IsWeb(name):
		return notice.Because(errors.ErrUnsupported, "%s: writing to the web is unsupported; use az:// or s3://", name)
	case f == nil && key == "":
		return &storage.KeptError{Name: name, Why: "has no key; add the name of a file"}
	}
	return nil
}

// Write implements storage.Store. The result is a storage.FolderWriter for a folder, and a storage.PartWriter for
// a file that is not Private. Both send in the background, until they are closed or ctx ends.
func (s *Store) Write(ctx context.Context, name string) (storage.Writer, error) {
	d, ok := parseDraft(name)
	if p, isPrivate := s.ownerOf(name).(*private); isPrivate && ctx.Err() == nil {
		return privateFile{p}, nil
	} else if !ok {
		return nil, noDraft(name)
	}
	opened, err := s.call(ctx, question{Verb: askOpen, Draft: name})
	switch {
	case err != nil:
		return nil, err
	case d.kind == uploadDraft:
		return s.newPartWriter(ctx, d, opened), nil
	}
	return s.newFolderWriter(ctx, d, opened), nil
}

// openDraft opens a draft for reading. Only a private draft of this process can be read.
func (s *Store) openDraft(ctx context.Context, name string) (storage.Object, error) {
	if p, ok := s.ownerOf(name).(*private); ok {
		return privateFile{p}, context.Cause(ctx)
	}
	d, _ := parseDraft(name)
	return nil, notice.Because(errors.ErrUnsupported, "%s: reading an unfinished object is unsupported", d.name)
}

// CheckWrite returns the error that Create would, for the lack of a right or a folder that is in the way. f may be nil.
func (s *Store) CheckWrite(ctx context.Context, name string, f *storage.Folder) error {
	err := checkName(ctx, name, f)
	if err == nil && f != nil {
		name, err = s.checkFolder(ctx, name, f)
	}
	if err == nil {
		_, err = s.call(ctx, question{Verb: askCheckWrite, Need: Need{Name: name, Write: true}})
	}
	return err
}

// Discard removes a draft of an earlier process. It ignores names that are not those of drafts.
// layouts says which files of an image are Halorun's; a folder with other roots is a job's work
// folder.
func (s *Store) Discard(ctx context.Context, name string, layouts []*storage.Folder) error {
	switch d, ok := parseDraft(name); {
	case !ok:
	case d.kind == folderDraft:
		return s.placeOf(d).abandon(ctx, "", d.owns(layouts))
	case d.kind == uploadDraft && s.launcher != nil:
		return fmt.Errorf("%s: only the launcher can abort an upload: %w", d.name, errors.ErrUnsupported)
	case d.kind == uploadDraft:
		service, err := s.service(ctx, d.name)
		if err == nil {
			err = s.abortUpload(ctx, service, Upload{Name: d.name, ID: d.id})
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// owns returns the Folder.Owns of a draft.
func (d draft) owns(layouts []*storage.Folder) func(string) bool {
	for _, f := range layouts {
		if f.Files == d.files && slices.Equal(f.Roots, d.roots) {
			return f.Owns
		}
	}
	return func(string) bool { return true }
}

// TagOf returns the Tag that the Commit of a Private draft has made, and "" for any other target.
func TagOf(t storage.Target) string {
	p, ok := t.(*private)
	if !ok {
		return ""
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	return p.tag
}
