package remote_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/klauspost/compress/s2"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web/webtest"
)

func putText(ctx context.Context, s *remote.Store, name, text string, c remote.Condition) (string, error) {
	return s.Put(ctx, name, int64(len(text)), storage.Bytes([]byte(text)), c)
}

// The first answer to each request is lost.
func TestConditions(t *testing.T) {
	for _, flavour := range remotetest.Flavours {
		ctx, server := t.Context(), remotetest.New(t, flavour)
		var puts atomic.Int32
		server.Wrap(func(h http.Handler) http.Handler {
			return &webtest.Server{Handler: h, Choose: func(_ int, r *http.Request) webtest.Fault {
				if r.Method == http.MethodPut && puts.Add(1)%2 == 1 {
					return webtest.LostAnswer
				}
				return webtest.None
			}}
		})
		s, name := server.Launcher(), server.Address("a.tsv")
		failWith(t, remote.ErrCondition, errorOf(putText(ctx, s, name, "a", remote.Condition{Tag: "none"})))
		first, err := putText(ctx, s, name, "aa", remote.Condition{Absent: true})
		succeed(t, err)
		for _, other := range []string{"", "a", "ab", "aaa"} {
			failWith(t, remote.ErrCondition, errorOf(putText(ctx, s, name, other, remote.Condition{Absent: true})))
		}
		succeed(t, errorOf(putText(ctx, s, name, "b", remote.Condition{Tag: first})))
		failWith(t, remote.ErrCondition, errorOf(putText(ctx, s, name, "c", remote.Condition{Tag: first})))
		hasObject(t, server, name, []byte("b"), "text/tab-separated-values")
	}
}

func TestRanksWriteOnlyWhatIsAllowed(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
	launcher := server.Launcher()
	launcher.AllowWrites(server.Address("out"))
	rank, target := remotetest.Rank(launcher), createDraft(t, launcher, server.Address("a.tif"), storage.Options{})
	for key, want := range map[string]error{"out": nil, "out/a/b": nil, "out2": fs.ErrPermission, "a.tif": fs.ErrPermission, "b/out": fs.ErrPermission} {
		failWith(t, want, errorOf(putText(ctx, rank, server.Address(key), "a", remote.Condition{})))
		failWith(t, want, rank.Remove(ctx, server.Address("out/c"), server.Address(key)))
	}
	joined := fmt.Appendf(nil, `[{"Verb":"sign","Need":{"Name":%q,"Write":true},"Others":[%[1]q,%q]}]`, server.Address("out"), server.Address("out2"))
	before := server.Counts().Signs
	launcher.Answer(ctx, joined)
	if server.Counts().Signs != before+2 {
		t.Error("each name of a question needs its own permission")
	}
	w := writerOf(t, rank, target).(storage.PartWriter)
	defer w.Close()
	server.ExpireUploads()
	part := storage.Part{Number: 1, Size: 1}
	failWith(t, storage.ErrPartsLost, w.PutPart(ctx, part, storage.Bytes([]byte{1})))
	failWith(t, storage.ErrPartsLost, errorOf(w.Parts(ctx)))
	target.Abort(ctx)
	failWith(t, fs.ErrPermission, w.PutPart(ctx, part, storage.Bytes([]byte{1})))
	failWith(t, storage.ErrNoDraft, errorOf(rank.Write(ctx, target.Draft())))
	failWith(t, fs.ErrNotExist, errorOf(rank.Open(ctx, server.Address("a.tif"))))

	server.ReadOnly = true
	for _, o := range []storage.Options{{}, {Folder: pyramid()}} {
		failWith(t, fs.ErrPermission, launcher.CheckWrite(ctx, server.Address("b"), o.Folder))
		failWith(t, fs.ErrPermission, errorOf(launcher.Create(ctx, server.Address("b"), o)))
	}
}

func TestGrantsAreKeptAndRenewed(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.Blob)
	server.Set(server.Address("a"), make([]byte, 500_000))
	o, err := remotetest.Rank(server.Launcher()).Open(ctx, server.Address("a"))
	succeed(t, err)
	defer o.Close()
	for signs := 1; signs <= 2; signs++ {
		succeed(t, errorOf(o.ReadAt(ctx, int64(signs)*200_000, []byte{0})), errorOf(o.ReadAt(ctx, int64(signs)*230_000, []byte{0})))
		if c := server.Counts(); c.Signs != signs {
			t.Errorf("%+v", c)
		}
		server.ExpireGrants()
	}
}

// Questions that come while a message is under way go together in the next. What they share is sent once.
func TestQuestionsAreJoined(t *testing.T) {
	const files = 200
	ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
	launcher, allPut := server.Launcher(), make(chan struct{})
	var messages, sent atomic.Int32
	rank := remote.Connect(func(ctx context.Context, question []byte) ([]byte, error) {
		if messages.Add(1) > 1 {
			<-allPut
		}
		answer := launcher.Answer(ctx, question)
		sent.Add(int32(len(question) + len(answer)))
		return answer, nil
	}, "")
	w := writerOf(t, rank, createDraft(t, launcher, server.Address("a"), storage.Options{Folder: pyramid()})).(storage.FolderWriter)
	for i := range files {
		succeed(t, w.Put(ctx, fmt.Sprint("0/", i), nil))
	}
	close(allPut)
	succeed(t, w.Close())
	if messages.Load() > files/10 || sent.Load() > 100*files || len(server.Names()) != files+1 {
		t.Errorf("%d messages with %d bytes for %d objects", messages.Load(), sent.Load(), len(server.Names()))
	}
}

func TestListings(t *testing.T) {
	ctx, server := t.Context(), remotetest.New(t, remotetest.S3)
	for _, key := range []string{"in/", "in//x", "in/.hidden/x", "in/a", "in/b/", "in/b/c_$folder$", "in/b/x", "in2"} {
		server.Set(server.Address(key), nil)
	}
	const many = 2001
	for i := range many {
		server.Set(server.Address(fmt.Sprint("many/", i)), nil)
	}
	launcher := server.Launcher()
	for _, s := range []*remote.Store{launcher, remotetest.Rank(launcher)} {
		var got []string
		for e, err := range s.List(ctx, server.Address("in")) {
			got = append(got, fmt.Sprint(e, err))
		}
		for info, err := range s.Find(ctx, server.Address("in/"), func(name string, _ bool) bool { return name[0] != '.' }) {
			succeed(t, err)
			got = append(got, strings.TrimPrefix(info.Name, server.Address("in/")))
		}
		if want := []string{"{.hidden true} <nil>", "{/x false} <nil>", "{a false} <nil>", "{b true} <nil>", "/x", "a", "b/x"}; !slices.Equal(got, want) {
			t.Errorf("%q", got)
		}
		before := server.Counts().Pages
		for range s.Scan(ctx, server.Address("many/"), false) {
			break
		}
		if pages := server.Counts().Pages - before; pages != 1 {
			t.Errorf("%d pages for the first object", pages)
		}
	}
	// Each page comes from a launcher that has no cursor, as after its expiry.
	forgotten := remote.Connect(func(ctx context.Context, q []byte) ([]byte, error) { return server.Launcher().Answer(ctx, q), nil }, "")
	for _, s := range []*remote.Store{remotetest.Rank(launcher), forgotten} {
		var got []string
		for info, err := range s.Scan(ctx, server.Address("many/"), false) {
			succeed(t, err)
			got = append(got, info.Name)
		}
		if !slices.Equal(got, server.Names()[8:]) {
			t.Errorf("%d names", len(got))
		}
	}
}

func FuzzAnswer(f *testing.F) {
	for _, seed := range []string{
		`[{"Verb":"piece","Draft":"FILE","At":1020,"Held":5}]` + "\nabcdefgh", `[{"Verb":"report","Draft":"FILE","At":9,"Stored":[-1,1]}]`,
		`[{"Verb":"choose","Draft":"FILE","Parts":[{"Number":1,"Size":-1}]}]`, `[{"Verb":"hold","Draft":"FOLDER","File":"zarr.json"}]`,
		`[{"Verb":"sign","Need":{"Name":"s3://a/b","Write":true}},{"Verb":"list"},{"Verb":"remove","Names":[""]}]`,
		"s3://a/b#halorun-draft:grid=1&id=a&kind=upload&size=0", "az://a/b#halorun-draft:files=c&id=a&kind=folder&root=..",
	} {
		f.Add(seed)
	}
	server := remotetest.New(f, remotetest.S3)
	launcher := server.Launcher()
	f.Fuzz(func(t *testing.T, message string) {
		ctx := t.Context()
		file := createDraft(t, launcher, server.Address("a"), storage.Options{})
		defer file.Abort(ctx)
		folder := createDraft(t, launcher, server.Address("b"), storage.Options{Folder: pyramid()})
		defer folder.Abort(ctx)
		_ = launcher.Discard(ctx, message, nil)
		answer := launcher.Answer(ctx, []byte(strings.NewReplacer("FILE", file.Draft(), "FOLDER", folder.Draft()).Replace(message)))
		if answer, _ = s2.Decode(nil, answer); !json.Valid(answer) {
			t.Errorf("%q", answer)
		}
		_ = file.Commit(ctx, false)
	})
}

// refusals returns for each answer to a message whether it is an error.
func refusals(t *testing.T, launcher *remote.Store, message string) (refused []bool) {
	b, err := s2.Decode(nil, launcher.Answer(t.Context(), []byte(message)))
	var answers []struct{ Error any }
	succeed(t, err, json.Unmarshal(b, &answers))
	for _, a := range answers {
		refused = append(refused, a.Error != nil)
	}
	return refused
}

func TestRightToAnUploadAllowsNothingElse(t *testing.T) {
	withUpload(t, storage.Options{}, func(t *testing.T, s *scene, launcher *remote.Store, target storage.Target, _ storage.PartWriter) {
		s.setAll(objects{"a": "old", "b": "of a user"})
		names := strings.NewReplacer("$a", s.Address("a"), "$b", s.Address("b"), "$id", "upload+/1", "$draft", target.Draft())
		for question, want := range map[string]bool{
			`"Verb":"sign","Need":{"Name":"$a","Write":true,"Upload":"$id"}`:     false,
			`"Verb":"sign","Need":{"Name":"$a","Write":true,"Probe":true}`:       false,
			`"Verb":"probe","Need":{"Name":"$a","Write":true,"Probe":true}`:      false,
			`"Verb":"sign","Need":{"Name":"$a","Write":true}`:                    true,
			`"Verb":"sign","Need":{"Name":"$a","Write":true,"Upload":"other"}`:   true,
			`"Verb":"sign","Need":{"Name":"$b","Write":true,"Upload":"$id"}`:     true,
			`"Verb":"sign","Need":{"Name":"$b","Write":true,"Probe":true}`:       true,
			`"Verb":"adapt","Need":{"Name":"$a","Write":true,"Upload":"$id"}`:    false,
			`"Verb":"adapt","Need":{"Name":"$b","Write":true}`:                   true,
			`"Verb":"check","Need":{"Name":"$b","Write":true,"Upload":"$id"}`:    true,
			`"Verb":"remove","Need":{"Name":"$a","Probe":true},"Names":["$a"]`:   true,
			`"Verb":"remove","Need":{"Name":"$a","Upload":"$id"},"Names":["$a"]`: true,
			`"Verb":"report","Draft":"$draft","At":40001`:                        true,
			`"Verb":"unknown"`: true,
		} {
			if got := refusals(t, launcher, "[{"+names.Replace(question)+"}]"); !slices.Equal(got, []bool{want}) {
				t.Errorf("%s: refused: %v", question, got)
			}
		}
		s.has(objects{"a": "old", "b": "of a user"})
	})
}

func TestGarbledMessagesAreRefused(t *testing.T) {
	launcher := remotetest.New(t, remotetest.S3).Launcher()
	for _, message := range []string{"", "[]", `[{"Verb":1}]`, "[{}" + strings.Repeat(",{}", 256) + "]"} {
		if got := refusals(t, launcher, message); got != nil {
			t.Errorf("%.20s has %d answers", message, len(got))
		}
	}
	//lint:ignore SA1019 answers have S2
	for _, answer := range [][]byte{[]byte("x"), s2.Encode(nil, []byte(`[{"Yes":1}]`)), s2.Encode(nil, []byte("[{},{}]"))} {
		rank := remote.Connect(func(context.Context, []byte) ([]byte, error) { return answer, nil }, "")
		if rank.Remove(t.Context(), "s3://b/a") == nil {
			t.Errorf("%q is taken for an answer", answer)
		}
	}
}

func TestProbeForARankStaysWithinTheOrigin(t *testing.T) {
	inScene(t, remotetest.S3, func(t *testing.T, s *scene) {
		redirected := 0
		s.intercept = func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Host == "127.0.0.1:2" {
				redirected++
				return true
			}
			w.Header().Set("Location", "http://127.0.0.1:2/a")
			return refuse(w, http.StatusFound, "")
		}
		for _, confined := range []bool{true, false} {
			refusals(t, s.launcher(), fmt.Sprintf(`[{"Verb":"probe","Need":{"Name":"http://host.test/a"},"Confined":%t}]`, confined))
			if (redirected == 0) != confined {
				t.Errorf("confined %t: %d requests to another origin", confined, redirected)
			}
		}
	})
}
