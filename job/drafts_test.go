package job

import (
	"errors"
	"io/fs"
	"os"
	"slices"
	"testing"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/launcher/jobs"
)

// siteDrafts returns the drafts of an attempt at a job with many images and the description j.
func (s *imageSite) siteDrafts(j *jobs.Job) *drafts {
	s.Many = new(Many)
	r := newRun(s.withDefaults(), nil)
	rec := r.owner.newRecord()
	rec.job, rec.disk.save = j, func(*jobs.Job, string) error { return nil }
	s.Cleanup(func() { rec.end(nil) })
	return r.newDrafts(rec, nil)
}

// A later attempt continues the draft of a large image only if that is the same image.
func TestDraftIsContinuedOnlyWithItsKey(t *testing.T) {
	for _, inStore := range []bool{false, true} {
		s, j := newImageSite(t), &jobs.Job{ID: "01234567"}
		if inStore {
			s.Output = s.address("out.pgm")
		}
		var d *drafts
		draft := func(key byte) string {
			d = s.siteDrafts(j)
			defer d.record.freeze()
			target, err := d.Draft(t.Context(), s.Output, [32]byte{key}, storage.Options{Most: 1 << 20})
			s.must(err)
			return target.Draft()
		}

		first := draft(1)
		if !inStore {
			s.must(os.WriteFile(first, []byte("rows"), 0o666))
		}
		again := draft(1)
		if rows, _ := os.ReadFile(again); again != first || (!inStore && string(rows) != "rows") {
			t.Errorf("%s is continued as %s, with %q", first, again, rows)
		}
		if other := draft(2); other == first || (inStore && s.server.Uploads() != 1) {
			t.Errorf("another image has the draft %s", other)
		}

		d.remove()
		if len(s.drafts()) > 0 || (inStore && s.server.Uploads() > 0) {
			t.Errorf("in a store: %t; drafts are left", inStore)
		}
	}
}

// A head that was replaced while it was silent may still write to its drafts.
func TestEachTakeoverHasOtherDrafts(t *testing.T) {
	s, seen := newImageSite(t), make(map[string]bool)
	for takeovers := range 3 {
		draft, err := s.siteDrafts(&jobs.Job{ID: NewID(), Takeovers: takeovers}).localDraft(s.Output, [32]byte{1})
		if err != nil || seen[draft] {
			t.Errorf("after %d takeovers: %s, %v", takeovers, draft, err)
		}
		seen[draft] = true
	}
}

func TestDraftsReportErrors(t *testing.T) {
	s := newImageSite(t)
	address := s.address("out.pgm")
	d := s.siteDrafts(&jobs.Job{ID: "01234567"})
	draft := func(name string, key byte) error {
		_, err := d.Draft(t.Context(), name, [32]byte{key}, storage.Options{Most: 1 << 20})
		return err
	}
	if err := draft(s.path("none/out.pgm"), 1); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("without a folder: %v", err)
	}

	if err := draft(s.dir, 1); err == nil {
		t.Error("a folder has the draft of a file")
	}

	s.must(draft(address, 1))
	s.server.ReadOnly = true
	if err := draft(address, 2); err == nil {
		t.Error("a store that refuses has replaced an upload")
	}
	d.remove()
	if s.told.count("WARN", address) != 1 {
		t.Error("nothing says that the upload stays")
	}
}

// The description lists a draft for as long as it may exist.
func TestDraftsStayListedUntilTheyAreCommitted(t *testing.T) {
	s, j := newImageSite(t), &jobs.Job{ID: "01234567"}
	swapped := s.path(".swapped")
	j.Remove = []string{s.path(".gone"), swapped}
	s.write(".swapped"+files.SwapSuffix, "")
	address := s.address("out.pgm")
	d := s.siteDrafts(j)

	upload, err := d.Draft(t.Context(), address, [32]byte{1}, storage.Options{Most: 1 << 20})
	s.must(err)
	s.server.ReadOnly = true
	if upload.Commit(t.Context(), false) == nil {
		t.Fatal("the store has accepted the upload")
	}
	d.list()
	d.record.freeze()
	if want := []string{swapped, upload.Draft()}; !slices.Equal(j.Remove, want) {
		t.Errorf("the description has %q; want %q", j.Remove, want)
	}
}
