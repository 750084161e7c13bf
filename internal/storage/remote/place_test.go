package remote_test

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
)

const (
	mark       = "a/" + storage.MarkFile
	otherClaim = `{"draft":"other","owner":"other"}`
)

func deepZoom() *storage.Folder {
	return &storage.Folder{Roots: []string{"root.dzi"}, Files: "files", Owns: pyramid().Owns}
}

func TestWhatIsInTheWayOfAFolder(t *testing.T) {
	for what, c := range map[string]struct {
		old         objects
		name, input string
		how         *storage.Folder
		kept        string // the name in the error
	}{
		"an image":          {old: objects{"a/zarr.json": "1"}, name: "a", how: pyramid(), kept: "a"},
		"only the front":    {old: objects{"a.dzi": "1"}, name: "a.dzi", how: deepZoom(), kept: "a.dzi"},
		"only the files":    {old: objects{"a_files/0/0": "1"}, name: "a.dzi", how: deepZoom(), kept: "a_files"},
		"another extension": {old: objects{}, name: "a.xml", how: deepZoom(), kept: "a.xml"},
		"the input":         {old: objects{}, name: "a.dzi", input: "a.dzi", how: deepZoom(), kept: "a_files"},
		"a long mark":       {old: objects{mark: strings.Repeat("x", 5000)}, name: "a", how: pyramid(), kept: "a"},
	} {
		inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
			s.setAll(c.old)
			c.how.Inputs = slices.Values([]string{s.Address(c.input)})
			ctx, launcher, name := t.Context(), s.launcher(), s.Address(c.name)
			_, refusal := launcher.Create(ctx, name, storage.Options{Folder: c.how})
			for _, err := range []error{refusal, launcher.CheckWrite(ctx, name, c.how)} {
				if kept, ok := errors.AsType[*storage.KeptError](err); !ok || kept.Name != s.Address(c.kept) {
					t.Errorf("%s: %v", what, err)
				}
			}
			s.has(c.old)
			if s.Counts().Puts > 0 {
				t.Errorf("%s: it was claimed", what)
			}

			if len(c.old) > 0 {
				c.how.Again = true
				succeed(t, launcher.CheckWrite(ctx, name, c.how))
				c.how.Again, c.how.Replace = false, true
				succeed(t, launcher.CheckWrite(ctx, name, c.how))
				createDraft(t, launcher, name, storage.Options{Folder: c.how}).Abort(ctx)
				s.has(objects{})
			}
		})
	}
}

func TestImageThatAppearsBeforeTheClaimStays(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		image := objects{"a/zarr.json": "quick", "a/0/0": "quick"}
		s.before(1, http.MethodPut, mark, func() { s.setAll(image) })
		isKept(t, errorOf(s.launcher().Create(t.Context(), s.Address("a"), storage.Options{Folder: pyramid()})))
		s.has(image)
	})
}

func TestClaimThatChangesMeanwhileIsNotOverwritten(t *testing.T) {
	for what, act := range map[string]func(s *scene, draft string) error{
		"resume": func(s *scene, draft string) error {
			return errorOf(s.launcher().Create(s.t.Context(), s.Address("a"), storage.Options{Folder: pyramid(), Resume: draft}))
		},
		"discard": func(s *scene, draft string) error { return s.launcher().Discard(s.t.Context(), draft, nil) },
	} {
		inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
			draft := s.unfinished("a", objects{"0/0": "1"})
			s.before(1, http.MethodPut, mark, func() { s.setAll(objects{mark: otherClaim}) })
			if act(s, draft) == nil {
				t.Errorf("%s succeeds", what)
			}
			s.has(objects{mark: otherClaim, "a/0/0": "1"})
		})
	}
}

func TestOnlyTheSameDraftIsResumed(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		draft := s.unfinished("a", nil)
		resume := func(how *storage.Folder) error {
			return errorOf(s.launcher().Create(t.Context(), s.Address("a"), storage.Options{Folder: how, Resume: draft}))
		}
		otherRoot := pyramid()
		otherRoot.Roots = []string{".zattrs"}
		failWith(t, storage.ErrNoDraft, resume(otherRoot))
		s.setAll(objects{mark: otherClaim})
		failWith(t, storage.ErrNoDraft, resume(pyramid()))
		s.has(objects{mark: otherClaim})
	})
}

func TestWriterStopsSoonAfterItsClaimHasEnded(t *testing.T) {
	for _, aborted := range []bool{false, true} {
		inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
			launcher := s.launcher()
			target := createDraft(t, launcher, s.Address("a"), storage.Options{Folder: pyramid()})
			w := writerOf(t, launcher, target).(storage.FolderWriter)
			claim := otherClaim
			if aborted {
				claim = strings.Replace(s.objects()[mark], "}", `,"aborted":true}`, 1)
			}
			s.setAll(objects{mark: claim})

			time.Sleep(launcher.Grace / 2) // on the clock of synctest
			isKept(t, errors.Join(w.Put(t.Context(), "0/0", nil), w.Close()))
			s.has(objects{mark: claim})
		})
	}
}

func TestReplacingJobWaitsForTheWritersOfAnother(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		s.unfinished("a", nil)
		launcher, how := s.launcher(), pyramid()
		how.Replace = true
		time.AfterFunc(time.Second, func() { s.setAll(objects{"a/0/late": "1"}) })
		createDraft(t, launcher, s.Address("a"), storage.Options{Folder: how})
		time.Sleep(time.Minute) // on the clock of synctest
		if _, stays := s.objects()["a/0/late"]; stays {
			t.Error("the last file of the former job stays")
		}
	})
}

func TestLastClaimWinsInAStoreWithoutConditions(t *testing.T) {
	inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
		s.intercept = func(_ http.ResponseWriter, r *http.Request) bool {
			r.Header.Del("If-None-Match")
			return false
		}
		time.AfterFunc(time.Second, func() { s.setAll(objects{mark: otherClaim}) })
		isKept(t, errorOf(s.launcher().Create(t.Context(), s.Address("a"), storage.Options{Folder: pyramid()})))
		s.has(objects{mark: otherClaim})
	})
}

func TestDelayedRemovalNeedsTheClaim(t *testing.T) {
	for _, inRank := range []bool{false, true} {
		inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
			s.setAll(objects{"a/zarr.json": "old"})
			theirs := objects{mark: otherClaim, "a/zarr.json": "theirs"}
			s.removing = func() {
				s.setAll(theirs)
				time.Sleep(time.Second) // on the clock of synctest
			}
			owner, how := s.launcher(), pyramid()
			if how.Replace = true; inRank {
				owner.AllowWrites(s.Address("a"))
				owner = s.rank(owner)
			}
			isKept(t, errorOf(owner.Create(t.Context(), s.Address("a"), storage.Options{Folder: how})))
			s.has(theirs)
		})
	}
}

func TestFailedCommitSparesTheClaimOfAnother(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		launcher := s.launcher()
		target := createDraft(t, launcher, s.Address("a"), storage.Options{Folder: pyramid()})
		succeed(t, fill(t, launcher, target, "1", 0))
		s.setAll(objects{"a/0/0": "late"})
		s.before(2, http.MethodGet, mark, func() { s.setAll(objects{mark: otherClaim}) })
		if target.Commit(t.Context(), false) == nil {
			t.Error("it was committed")
		}
		s.has(objects{mark: otherClaim, "a/0/0": "late"})
	})
}

func TestCommitOfAFolderCanBeRepeated(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		ctx, launcher := t.Context(), s.launcher()
		target := createDraft(t, launcher, s.Address("a"), storage.Options{Folder: pyramid()})
		w := writerOf(t, s.rank(launcher), target).(storage.FolderWriter)
		succeed(t, w.Put(ctx, "zz", []byte("top")))
		failWith(t, fs.ErrNotExist, errorOf(w.Get(ctx, "zarr.json")))
		if target.Commit(ctx, false) == nil || len(s.Names()) != 1 {
			t.Errorf("without a root, the commit has made %q", s.Names())
		}

		succeed(t, w.Put(ctx, "zarr.json", []byte("root")), w.Close(), w.Close())
		s.setAll(objects{"a/labels/0": "of a user", "a/0/": "a folder"})
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			return strings.HasSuffix(r.URL.Path, "zarr.json") && refuse(w, http.StatusTeapot, "")
		}
		if target.Commit(ctx, false) == nil || s.objects()["a/zz"] != "top" {
			t.Errorf("want the root last, and its error: %q", s.Names())
		}

		s.intercept = nil
		succeed(t, target.Commit(ctx, false), target.Commit(ctx, false))
		s.has(objects{"a/zarr.json": "root", "a/zz": "top", "a/labels/0": "of a user", "a/0/": "a folder"})
		failWith(t, fs.ErrPermission, s.rank(launcher).Remove(ctx, s.Address("a/zz")))
	})
}

func TestEndedDraftIsNeverCommitted(t *testing.T) {
	for _, o := range []storage.Options{{}, {Private: true}, {Folder: pyramid()}} {
		inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
			ctx, launcher := t.Context(), s.launcher()
			ended, cancel := context.WithCancel(ctx)
			cancel()
			target := createDraft(t, launcher, s.Address("a"), o)
			failWith(t, context.Canceled, errorOf(launcher.Write(ended, target.Draft())))
			failWith(t, context.Canceled, target.Commit(ended, false))
			target.Abort(ctx)
			failWith(t, storage.ErrNoDraft, target.Commit(ctx, false))
			s.has(objects{})
		})
	}
}

func TestFilesOfADeepZoomStayInTheirFolder(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		launcher := s.launcher()
		for name, c := range map[string]struct {
			how     *storage.Folder
			refused []string
		}{
			"a.dzi": {deepZoom(), []string{"other/0", "other", "files/" + storage.MarkFile}},
			"b":     {pyramid(), []string{"."}},
		} {
			w := writerOf(t, launcher, createDraft(t, launcher, s.Address(name), storage.Options{Folder: c.how})).(storage.FolderWriter)
			for _, file := range c.refused {
				if w.Put(t.Context(), file, nil) == nil || errors.Is(errorOf(w.Get(t.Context(), file)), fs.ErrNotExist) {
					t.Errorf("%q is a file of %s", file, name)
				}
			}
			if w.Put(t.Context(), c.how.Roots[0], make([]byte, 8<<20+1)) == nil {
				t.Error("a root that fits into no message was put")
			}
			succeed(t, w.Close())
		}
	})
}

func TestFileThatIsInTheWay(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		ctx, launcher := t.Context(), s.launcher()
		draft := createDraft(t, launcher, s.Address("a"), storage.Options{Folder: pyramid()}).Draft()
		s.setAll(objects{"a/0/0": "equal"})
		before := s.Counts().Puts
		if err := putAll(ctx, launcher, draft, objects{"0/0": "equal"}); err != nil || s.Counts().Puts != before+1 {
			t.Errorf("an equal file takes %d writes: %v", s.Counts().Puts-before, err)
		}

		refusals := 0
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPut || refusals == 10 {
				return false
			}
			refusals++
			return refuse(w, http.StatusPreconditionFailed, "")
		}
		failWith(t, remote.ErrCondition, putAll(ctx, launcher, draft, objects{"0/0": "other"}))
	})
}

func TestDiscardUsesOnlyTheLayoutOfItsDraft(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		draft := s.unfinished("a", objects{"0/0": "1"})
		s.setAll(objects{"a/labels/0": "of a user"})
		all := func(string) bool { return true }
		layouts := []*storage.Folder{
			{Roots: []string{"other"}, Owns: all}, {Roots: pyramid().Roots, Files: "files", Owns: all}, pyramid(),
		}
		succeed(t, s.launcher().Discard(t.Context(), draft, layouts))
		s.has(objects{"a/labels/0": "of a user"})
	})
}

func TestClaimStaysIfItsFolderCannotBeReplaced(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		old, how := objects{mark: otherClaim, "a/labels/0": "of a user"}, pyramid()
		s.setAll(old)
		how.Replace = true
		isKept(t, errorOf(s.launcher().Create(t.Context(), s.Address("a"), storage.Options{Folder: how})))
		s.has(old)
	})
}

func TestEmptyBucketIsAFolderAtOnce(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		began := time.Now()
		createDraft(t, s.launcher(), s.Address(""), storage.Options{Folder: pyramid()})
		if time.Since(began) > 0 {
			t.Errorf("it has waited for %v", time.Since(began))
		}
	})
}

func TestResumedDraftOutlastsItsFormerTarget(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		launcher, o := s.launcher(), storage.Options{Folder: pyramid()}
		first := createDraft(t, launcher, s.Address("a"), o)
		o.Resume = first.Draft()
		second := createDraft(t, launcher, s.Address("a"), o)
		first.Abort(t.Context())
		succeed(t, fill(t, s.rank(launcher), second, "1", 1), second.Commit(t.Context(), false))
		s.has(objects{"a/zarr.json": "1", "a/0/0": "1"})
	})
}
