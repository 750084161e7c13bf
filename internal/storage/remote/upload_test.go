package remote_test

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/storagetest"
)

// withUpload begins the upload of the object "a" in parts of four bytes, and opens a rank's writer.
func withUpload(t *testing.T, o storage.Options, test func(*testing.T, *scene, *remote.Store, storage.Target, storage.PartWriter)) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		s.Limits = storage.Limits{Count: 10_000, Least: 4, Most: 8}
		launcher := s.launcher()
		target := createDraft(t, launcher, s.Address("a"), o)
		w := writerOf(t, s.rank(launcher), target).(storage.PartWriter)
		defer w.Close()
		test(t, s, launcher, target, w)
	})
}

func TestWhatAnUploadRefuses(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, launcher *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx, name := t.Context(), s.Address("a")
		for what, err := range map[string]error{
			"before the start":     w.WriteAt(ctx, -1, []byte("a")),
			"after the last part":  w.WriteAt(ctx, 40_000, []byte("a")),
			"too large a part":     w.PutPart(ctx, storage.Part{Number: 1, Size: 9}, storage.Bytes(make([]byte, 9))),
			"too large a choice":   w.Choose(ctx, []storage.Part{{Number: 1, Size: 9}}),
			"too large an object":  errorOf(launcher.Create(ctx, name, storage.Options{Size: 80_001})),
			"more than was said":   launcher.CheckSize(name, 8, 9),
			"too large a request":  errorOf(launcher.Put(ctx, name, 6e9, nil, remote.Condition{})),
			"too large for a rank": errorOf(s.rank(launcher).Create(ctx, name, storage.Options{Private: true, Size: 6e9})),
			"no key":               launcher.CheckWrite(ctx, s.Address(""), nil),
		} {
			if err == nil {
				t.Errorf("%s is accepted", what)
			}
		}
		failWith(t, storage.ErrNoDraft, errorOf(launcher.Write(ctx, "")))
		failWith(t, errors.ErrUnsupported, launcher.CheckWrite(ctx, "https://host.test/a", pyramid()))
		failWith(t, errors.ErrUnsupported, s.rank(launcher).Discard(ctx, target.Draft(), nil))
		if counts := s.Counts(); counts.Parts+counts.Puts > 0 || s.Uploads() != 1 {
			t.Errorf("%+v, and %d uploads", counts, s.Uploads())
		}
	})
}

func TestOnlyTheSameUploadIsResumed(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, target storage.Target, _ storage.PartWriter) {
		ctx, draft := t.Context(), target.Draft()
		for _, o := range []storage.Options{
			{Resume: draft, Most: 80_000}, // needs larger parts
			{Resume: draft + "&more"},
			{Resume: strings.Replace(draft, "kind=upload", "kind=private", 1)},
		} {
			_, err := s.launcher().Create(ctx, s.Address("a"), o)
			failWith(t, storage.ErrNoDraft, err)
			failWith(t, storage.ErrPartsLost, err)
		}
		own := createDraft(t, s.launcher(), s.Address("b"), storage.Options{}).Draft()
		failWith(t, storage.ErrNoDraft, errorOf(s.launcher().Create(ctx, s.Address("a"), storage.Options{Resume: own})))
		renamed := strings.Replace(draft, s.Address("a"), s.Address("b"), 1)
		failWith(t, storage.ErrNoDraft, errorOf(s.launcher().Create(ctx, s.Address("a"), storage.Options{Resume: renamed})))

		resumed := createDraft(t, s.launcher(), s.Address("a"), storage.Options{Resume: draft, Private: true})
		if resumed.Draft() != draft {
			t.Errorf("it has become %s", resumed.Draft())
		}
	})
}

func TestNamesThatOnlyResembleDraftsAreObjects(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		for _, query := range []string{"id=&kind=private", "kind=private&id=1", "id=1&kind=folder"} {
			key := "a#halorun-draft:" + query
			s.setAll(objects{key: "content"})
			if got := storagetest.Get(t, s.launcher(), s.Address(key)); string(got) != "content" {
				t.Errorf("%s has %q", key, got)
			}
		}
	})
}

func TestHeaderReplacesAPartThatWasSent(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx := t.Context()
		succeed(t, w.WriteAt(ctx, 4, []byte("....body")), w.Sync(ctx), w.WriteAt(ctx, 0, []byte("a header")), w.Sync(ctx))
		succeed(t, errorOf(w.Parts(ctx)), target.Commit(ctx, false), target.Commit(ctx, false))
		s.has(objects{"a": "a headerbody"})
	})
}

func TestCommitFindsThePartsOfALostRank(t *testing.T) {
	o := storage.Options{Size: 8}
	withUpload(t, o, func(t *testing.T, s *scene, launcher *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx, other := t.Context(), writerOf(t, launcher, target)
		if w.WriteAt(ctx, 7, []byte("ab")) == nil {
			t.Error("a byte beyond the size was taken")
		}
		succeed(t, w.WriteAt(ctx, 4, []byte("body")), other.WriteAt(ctx, 0, []byte("head")), other.Close())
		synctest.Wait()
		s.stepsLeft.Store(1)
		failWith(t, errInjected, target.Commit(ctx, false))
		succeed(t, target.Commit(ctx, false))
		s.has(objects{"a": "headbody"})
	})
}

func TestFailedSyncLosesNoPiece(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx := t.Context()
		succeed(t, w.WriteAt(ctx, 0, []byte("abc")))
		s.stepsLeft.Store(1)
		failWith(t, errInjected, w.Sync(ctx))
		succeed(t, w.Sync(ctx), target.Commit(ctx, false))
		s.has(objects{"a": "abc"})
	})
}

func TestWriterThatHasLostPiecesStaysFailed(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, _ storage.Target, w storage.PartWriter) {
		s.stepsLeft.Store(1)
		var err error
		for part := 0; err == nil && part < 20+4*runtime.GOMAXPROCS(0); part++ { // more than may be open
			err = w.WriteAt(t.Context(), int64(4*part), []byte("a"))
		}
		failWith(t, errInjected, err)
		failWith(t, errInjected, w.Sync(t.Context()))
	})
}

// Two writers share the part, so the launcher sends it.
func TestCommitReportsAPartThatTheLauncherCouldNotSend(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, launcher *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx, other := t.Context(), writerOf(t, launcher, target)
		succeed(t, w.WriteAt(ctx, 0, []byte("head")), w.WriteAt(ctx, 4, []byte("bo")), w.Close())
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			return r.URL.Query().Get("part") == "2" && refuse(w, http.StatusForbidden, "")
		}
		succeed(t, other.WriteAt(ctx, 6, []byte("dy")), other.Close())
		failWith(t, fs.ErrPermission, target.Commit(ctx, false))
	})
}

func TestHasParts(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, launcher *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx := t.Context()
		check := func(when, draft string, want bool) {
			if launcher.HasParts(ctx, draft) != want {
				t.Errorf("%s: want %t", when, want)
			}
		}
		check("no draft", s.Address("a"), false)
		check("a folder", createDraft(t, launcher, s.Address("b"), storage.Options{Folder: pyramid()}).Draft(), false)
		s.stepsLeft.Store(1)
		check("no answer", target.Draft(), true)
		succeed(t, w.WriteAt(ctx, 4, []byte("body")), w.Sync(ctx))
		check("a part", target.Draft(), true)
		s.ExpireUploads()
		check("expired", target.Draft(), false)
	})
}

func TestTagOfAPartIsKnownWhileAllAnswersAgree(t *testing.T) {
	var tags remote.Tags
	part := storage.Part{Number: 1}
	for _, c := range []struct{ answer, want string }{{"a", "a"}, {"a", "a"}, {"b", ""}, {"a", ""}} {
		tags.Add(part, c.answer)
		if tags.Of(part) != c.want {
			t.Errorf("%+v: %q", c, tags.Of(part))
		}
	}
}

func TestPrivateDraftActsLikeAFile(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		ctx, launcher := t.Context(), s.launcher()
		target := createDraft(t, launcher, s.Address("a"), storage.Options{Private: true})
		w := writerOf(t, launcher, target)
		o, err := launcher.Open(ctx, target.Draft())
		succeed(t, err, w.WriteAt(ctx, 0, []byte("former")), w.Reset(ctx), w.WriteAt(ctx, 2, []byte("c")), w.WriteAt(ctx, 9))
		ended, cancel := context.WithCancel(ctx)
		cancel()
		failWith(t, context.Canceled, w.WriteAt(ended, 0, []byte("late")))
		failWith(t, fs.ErrInvalid, w.WriteAt(ctx, -1, []byte("a")))
		failWith(t, fs.ErrInvalid, errorOf(o.ReadAt(ctx, -1, []byte{0})))
		succeed(t, target.Commit(ctx, false), target.Commit(ctx, false))
		failWith(t, storage.ErrNoDraft, w.WriteAt(ctx, 0, []byte("late")))
		s.has(objects{"a": "\x00\x00c"})

		createDraft(t, launcher, s.Address("b"), storage.Options{Private: true, Most: 6e9})
		if s.Uploads() != 1 {
			t.Error("a draft that may not fit into one request is not an upload")
		}
	})
}

func TestBytesThatCannotBeKeptAreAnError(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		ctx, launcher := t.Context(), s.launcher()
		launcher.UseScratch(t.TempDir() + "/missing")
		launcher.LimitUnsent(1)
		begin := func(o storage.Options) storage.Target { return createDraft(t, launcher, s.Address("a"), o) }
		zeros := begin(storage.Options{Private: true, Size: 9})
		o, err := launcher.Open(ctx, zeros.Draft())
		succeed(t, err)
		upload := writerOf(t, launcher, begin(storage.Options{}))
		defer upload.Close()
		for i, err := range []error{
			upload.WriteAt(ctx, 0, []byte("a")), writerOf(t, launcher, zeros).WriteAt(ctx, 0, []byte("a")),
			errorOf(o.ReadAt(ctx, 0, []byte{0})), zeros.Commit(ctx, false),
		} {
			if _, ok := errors.AsType[*scratch.Error](err); !ok {
				t.Errorf("call %d: %v", i, err)
			}
		}
		s.has(objects{})
	})
}

func TestTagsOfRanksReachTheCommit(t *testing.T) {
	inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
		s.Limits.Least = 4
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			w.Header().Set("ETag", "of "+r.URL.Query().Get("part"))
			return false
		}
		succeed(t, s.writeFile(storage.Options{}, "headbody"))
		for number, want := range map[int]string{1: "of 1", 2: "of 2"} {
			if got := s.tags.Of(storage.Part{Number: number, Size: 4}); got != want {
				t.Errorf("part %d has the tag %q", number, got)
			}
		}
	})
}

func TestUploadEndsWhereItsLastAttemptDoes(t *testing.T) {
	for _, last := range []string{"he", "headbody"} {
		withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, target storage.Target, w storage.PartWriter) {
			ctx := t.Context()
			for _, content := range []string{"headbody+", last} {
				succeed(t, w.Reset(ctx), w.WriteAt(ctx, 0, []byte(content[:1])), w.WriteAt(ctx, 1, []byte(content[1:])), w.Sync(ctx))
			}
			succeed(t, target.Commit(ctx, false))
			s.has(objects{"a": last})
		})
	}
}

// An upload that was stopped or aborted makes no object, not even an empty one.
func TestStoppedUploadIsNotCommitted(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx := t.Context()
		succeed(t, w.Choose(ctx, nil))
		ended, cancel := context.WithCancel(ctx)
		cancel()
		failWith(t, context.Canceled, target.Commit(ended, false))

		target.Abort(ctx)
		failWith(t, storage.ErrNoDraft, target.Commit(ctx, false))
		s.has(objects{})
	})
}

// A committed upload takes no more bytes, and the launcher does not try to abort it.
func TestCommittedUploadHasEnded(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, _ *remote.Store, target storage.Target, w storage.PartWriter) {
		ctx, part := t.Context(), storage.Part{Number: 1, Size: 8}
		succeed(t, w.PutPart(ctx, part, storage.Bytes([]byte("headbody"))), w.Choose(ctx, []storage.Part{part}), target.Commit(ctx, false))
		failWith(t, storage.ErrNoDraft, w.Choose(ctx, nil))

		began := time.Now()
		target.Abort(ctx)
		if time.Since(began) > 0 {
			t.Error("aborting it has waited for parts")
		}
		s.has(objects{"a": "headbody"})
	})
}

// A part that arrives after its upload was aborted would stay in the store.
func TestAbortWaitsForPartsOnTheirWay(t *testing.T) {
	for _, sends := range []bool{false, true} {
		withUpload(t, storage.Options{}, func(t *testing.T, _ *scene, launcher *remote.Store, target storage.Target, w storage.PartWriter) {
			if sends {
				succeed(t, w.PutPart(t.Context(), storage.Part{Number: 1, Size: 4}, storage.Bytes([]byte("head"))))
			}
			began := time.Now()
			target.Abort(t.Context())
			if waited := time.Since(began); (waited >= launcher.Grace/2) != sends {
				t.Errorf("a part was sent: %t; it has waited for %v", sends, waited)
			}
		})
	}
}
