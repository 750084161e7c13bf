package remote_test

import (
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io/fs"
	"net/http"
	"testing"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
)

func TestWhichRefusalsMeanThatAnotherProcessHasWritten(t *testing.T) {
	none, absent, tagged := remote.Condition{}, remote.Condition{Absent: true}, remote.Condition{Tag: "1"}
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		for _, c := range []struct {
			condition remote.Condition
			status    int
			code      string
			want      bool
		}{
			{tagged, 412, "ConditionNotMet", true}, {tagged, 412, "LeaseIdMissing", false}, {none, 412, "ConditionNotMet", false},
			{absent, 409, "BlobAlreadyExists", true}, {absent, 409, "BlobArchived", false}, {tagged, 409, "BlobAlreadyExists", false},
			{tagged, 404, "NoSuchKey", true}, {absent, 404, "NoSuchKey", false},
			{tagged, 404, "NoSuchBucket", false}, {tagged, 404, "ContainerNotFound", false},
		} {
			s.intercept = func(w http.ResponseWriter, _ *http.Request) bool { return refuse(w, c.status, c.code) }
			_, err := putText(t.Context(), s.launcher(), s.Address("a"), "1", c.condition)
			if err == nil || errors.Is(err, remote.ErrCondition) != c.want {
				t.Errorf("%+v: %v", c, err)
			}
		}
	})
}

func TestConditionsHoldInAStoreThatRejectsThem(t *testing.T) {
	for status, code := range map[int]string{http.StatusNotImplemented: "", http.StatusBadRequest: "NotImplemented"} {
		inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
			s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
				return r.Header.Get("If-None-Match") != "" && refuse(w, status, code)
			}
			ctx, launcher, name := t.Context(), s.launcher(), s.Address("a")
			succeed(t, errorOf(putText(ctx, launcher, name, "1", remote.Condition{Absent: true})))
			failWith(t, remote.ErrCondition, errorOf(putText(ctx, launcher, name, "2", remote.Condition{Absent: true})))
			if obeys, err := launcher.Obeys(ctx, name, []byte("3")); obeys || err != nil {
				t.Errorf("it obeys: %t, %v", obeys, err)
			}
			s.has(objects{"a": "1"})
		})
	}
}

// The object is as the condition demands, but the store refuses all the same.
func TestRefusedWriteDoesNotChangeLaterConditions(t *testing.T) {
	inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
		ctx, launcher, name := t.Context(), s.launcher(), s.Address("a")
		tag, err := putText(ctx, launcher, name, "1", remote.Condition{})
		succeed(t, err)
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodPut && refuse(w, http.StatusPreconditionFailed, "")
		}
		failWith(t, remote.ErrCondition, errorOf(putText(ctx, launcher, name, "2", remote.Condition{Tag: tag})))
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			return r.Header.Get("If-Match") == tag && refuse(w, http.StatusBadRequest, "NoQuotes")
		}
		succeed(t, errorOf(putText(ctx, launcher, name, "2", remote.Condition{Tag: tag})))
	})
}

func TestChecksumIsSentOnDemand(t *testing.T) {
	sum := md5.Sum([]byte("content"))
	for _, code := range []string{"InvalidRequest", "MissingContentMD5"} {
		inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
			s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
				return r.Header.Get("Content-Md5") != base64.StdEncoding.EncodeToString(sum[:]) && refuse(w, http.StatusBadRequest, code)
			}
			launcher, content := s.launcher(), storage.Bytes([]byte("con"), []byte("tent"))
			succeed(t, errorOf(launcher.Put(t.Context(), s.Address("a"), 7, content, remote.Condition{})))
			if launcher.Save(t.Context(), s.Address("a"), []byte("other"), storage.SaveOptions{}) == nil {
				t.Error("a refusal despite the checksum is not an error")
			}
			unreadable := func(yield func([]byte, error) bool) { yield(nil, fs.ErrClosed) }
			failWith(t, fs.ErrClosed, errorOf(launcher.Put(t.Context(), s.Address("a"), 7, unreadable, remote.Condition{})))
		})
	}
}

func TestOnlyABucketWithVersionsIsPurged(t *testing.T) {
	for _, c := range []struct {
		header, version string
		want            int // of two calls; the first one is denied
	}{{"X-Amz-Version-Id", "1", 1}, {"X-Ms-Version-Id", "1", 1}, {"X-Amz-Version-Id", "null", 0}, {"X-Other", "1", 0}} {
		inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
			s.intercept = func(w http.ResponseWriter, _ *http.Request) bool {
				w.Header().Set(c.header, c.version)
				return false
			}
			launcher, warnings := s.launcher(), 0
			launcher.Client().Notify = func(string) { warnings++ }
			succeed(t, launcher.Save(t.Context(), s.Address("a"), nil, storage.SaveOptions{}))
			for range 2 {
				launcher.Purge(t.Context(), s.Address("a"), nil)
			}
			if s.purged != c.want || warnings != c.want {
				t.Errorf("%+v: %d purges, %d warnings", c, s.purged, warnings)
			}
		})
	}
}

func TestEditKeepsTheEditOfAQuickerProcess(t *testing.T) {
	one := objects{"a": "1"}
	for what, c := range map[string]struct {
		old     objects
		quicker string // is written during the first call of the edit
		edits   map[string]string
		want    objects
		puts    int
	}{
		"new":           {quicker: "x", edits: map[string]string{"": "a", "x": "xa"}, want: objects{"a": "xa"}, puts: 2},
		"changed":       {old: one, quicker: "x", edits: map[string]string{"1": "1a", "x": "xa"}, want: objects{"a": "xa"}, puts: 2},
		"emptied":       {old: one, want: objects{}},
		"emptied, late": {old: one, quicker: "1x", edits: map[string]string{"1x": "x"}, want: objects{"a": "x"}, puts: 1},
		"empty":         {old: objects{"a": ""}, want: objects{}},
		"unchanged":     {old: one, edits: map[string]string{"1": "1"}, want: objects{"a": "1"}},
		"still missing": {quicker: "x", want: objects{"a": "x"}},
	} {
		inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
			s.setAll(c.old)
			succeed(t, s.launcher().Edit(t.Context(), s.Address("a"), func(old []byte) []byte {
				if c.quicker != "" {
					s.setAll(objects{"a": c.quicker})
					c.quicker = ""
				}
				return []byte(c.edits[string(old)])
			}))
			s.has(c.want)
			if s.Counts().Puts != c.puts {
				t.Errorf("%s: %d writes", what, s.Counts().Puts)
			}
		})
	}
}

func TestEditNeedsOnlyTheRightToWrite(t *testing.T) {
	inScene(t, remotetest.Blob, func(t *testing.T, s *scene) {
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			return r.Method == http.MethodGet && refuse(w, http.StatusForbidden, "")
		}
		succeed(t, s.launcher().Edit(t.Context(), s.Address("a"), func([]byte) []byte { return []byte("1") }))
		s.has(objects{"a": "1"})
	})
}
