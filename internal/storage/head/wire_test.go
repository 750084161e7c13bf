package head_test

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/head/headtest"
	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
)

// The verbs of the protocol.
const (
	verbOpen = iota
	verbIdentify
	verbLoad
	verbRead
	verbWrite
	verbPut
	verbGet
	verbStat
	verbReset
	verbSync
	verbs
)

// message returns a request. The numbers are at, size, modTime and the lengths of two names.
func message(verb byte, numbers [5]int64, rest string) []byte {
	b := []byte{verb}
	for _, n := range numbers {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return append(b, rest...)
}

// anyDraft is a draft for all names, which takes all writes, and counts them.
type anyDraft struct {
	storage.Store
	storage.FolderWriter
	isFile bool
	err    error // of all other calls
	writes int
}

func (d *anyDraft) Write(context.Context, string) (storage.Writer, error) {
	if d.isFile {
		return struct{ storage.Writer }{d}, nil
	}
	return d, nil
}

func (d *anyDraft) WriteAt(context.Context, int64, ...[]byte) error { d.writes++; return nil }
func (d *anyDraft) Put(context.Context, string, []byte) error       { d.writes++; return nil }
func (d *anyDraft) Reset(context.Context) error                     { return d.err }
func (d *anyDraft) Sync(context.Context) error                      { return d.err }
func (d *anyDraft) Close() error                                    { return d.err }

func TestInvalidRequestsWriteNothing(t *testing.T) {
	put := func(at, size int64, body string) []byte {
		return message(verbPut, [5]int64{at, size, 0, 0, 1}, "f"+body)
	}
	tooMany := `{"Files":[{}` + strings.Repeat(",{}", head.MostFiles) + "]}"
	var drafts [][]byte
	for i := range 65 {
		drafts = append(drafts, message(verbStat, [5]int64{3: 2}, fmt.Sprintf("%02d", i)))
	}
	for what, messages := range map[string][][]byte{
		"empty":               {{}},
		"too long":            {message(verbWrite, [5]int64{}, strings.Repeat("x", head.MostMessage))},
		"unknown verb":        {message(verbs, [5]int64{}, "")},
		"too few numbers":     {{verbWrite, 0, 0, 0, 0}},
		"negative size":       {message(verbWrite, [5]int64{1: -1}, "")},
		"names are too long":  {message(verbWrite, [5]int64{3: 1, 4: 1}, "a")},
		"beyond all offsets":  {message(verbWrite, [5]int64{math.MaxInt64 - 1}, "ab")},
		"not a question":      {message(verbIdentify, [5]int64{}, `{"Files":[{}],"Key":1}`)},
		"no files":            {message(verbOpen, [5]int64{}, "{}")},
		"too many files":      {message(verbIdentify, [5]int64{}, tooMany), message(verbOpen, [5]int64{}, tooMany)},
		"outside the draft":   {message(verbGet, [5]int64{4: 4}, "../a")},
		"too many drafts":     drafts,
		"too large a file":    {put(0, math.MaxInt32+1, "a")},
		"more than its size":  {put(0, 1, "ab")},
		"a piece is missing":  {put(0, 4, "a"), put(2, 4, "cd")},
		"a piece is repeated": {put(0, 4, "ab"), put(0, 4, "ab")},
		"not a folder":        {put(0, 1, "a")},
	} {
		draft := &anyDraft{isFile: what == "not a folder"}
		server := head.NewServer(new(script), draft)
		for i, m := range messages {
			if _, err := server.Handle(t.Context(), m); (err != nil) != (i == len(messages)-1) || draft.writes > 0 {
				t.Errorf("%s: message %d: %v after %d writes", what, i, err, draft.writes)
			}
		}
	}
}

func TestErrorOfADraftEndsServe(t *testing.T) {
	for _, verb := range []byte{verbReset, verbSync} {
		answer, err := head.NewServer(new(script), &anyDraft{err: syscall.ENOSPC}).Handle(t.Context(), message(verb, [5]int64{}, ""))
		must(t, err)
		if answer(t.Context()) != syscall.ENOSPC {
			t.Errorf("the error of verb %d is lost", verb)
		}
	}
	written := &script{[][]byte{message(verbWrite, [5]int64{}, "a"), {}}}
	if err := head.Serve(t.Context(), written, &anyDraft{err: syscall.ENOSPC}); err != syscall.ENOSPC {
		t.Errorf("the error of Close: %v", err)
	}
}

// The calls of a client that await an answer.
var (
	opens = func(ctx context.Context, s *head.Store) error {
		_, err := s.Open(ctx, "a")
		return err
	}
	reads = func(ctx context.Context, s *head.Store) error {
		_, err := s.OpenKnown(storage.Info{Name: "a", Size: 2}).ReadAt(ctx, 0, make([]byte, 2))
		return err
	}
	copies = func(ctx context.Context, s *head.Store) error {
		_, err := s.Copy(ctx, "a", io.Discard)
		return err
	}
	identifies = func(ctx context.Context, s *head.Store) error {
		_, err := s.Identify(ctx, nil, []string{"a"})
		return err
	}
)

// What is left of such an answer could be taken for the next one.
func TestInvalidAnswerEndsTheConnection(t *testing.T) {
	for what, c := range map[string]struct {
		call     func(context.Context, *head.Store) error
		messages []string
	}{
		"no replies":          {opens, []string{"[]"}},
		"not replies":         {opens, []string{`[{"Size":"1"}]`}},
		"too many replies":    {opens, []string{"[{},{}]"}},
		"negative bytes":      {opens, []string{`[{"Bytes":-1}]`}},
		"more than the size":  {opens, []string{`[{"Size":1,"Bytes":2}]`, "ab"}},
		"too many bytes":      {reads, []string{"abc"}},
		"broken off silently": {reads, []string{"a", "", "[{}]"}},
		"broken off badly":    {reads, []string{"a", "", "x"}},
		"no description":      {copies, []string{"x"}},
		"more than announced": {copies, []string{`[{"Bytes":1}]`, "ab"}},
		"two identities":      {identifies, []string{"[{},{}]"}},
	} {
		conn := new(script)
		for _, m := range append(c.messages, "ab") {
			conn.messages = append(conn.messages, []byte(m))
		}
		s := head.Dial(conn)
		err := c.call(t.Context(), s)
		if again := reads(t.Context(), s); err == nil || again != err {
			t.Errorf("%s: %v, and then %v", what, err, again)
		}
	}
}

// unsendable is a connection whose n-th Send fails.
type unsendable struct {
	script
	n int
}

func (u *unsendable) Send(context.Context, ...[]byte) error {
	if u.n--; u.n == 0 {
		return syscall.EPIPE
	}
	return nil
}

func TestEachFailedSendIsReturned(t *testing.T) {
	for i, call := range []func(context.Context, *head.Store) error{opens, reads, copies, identifies} {
		if err := call(t.Context(), head.Dial(&unsendable{n: 1})); err != syscall.EPIPE {
			t.Errorf("call %d: %v", i, err)
		}
	}

	w, err := head.Dial(narrow{&unsendable{n: 2}}).Write(t.Context(), "a")
	must(t, err)
	if err := w.WriteAt(t.Context(), 0, make([]byte, 3*narrow{}.PieceBytes())); err != syscall.EPIPE {
		t.Errorf("the second of three pieces: %v", err)
	}

	files := new(dated)
	storagetest.Put(t, files, "a", []byte("ab"))
	for what, request := range map[string][]byte{ // each has two messages as its answer
		"open":            message(verbOpen, [5]int64{}, `{"Files":[{"Name":"YQ=="}]}`),
		"load":            message(verbLoad, [5]int64{3: 1}, "a"),
		"read of no file": message(verbRead, [5]int64{1: 2, 3: 1}, "b"),
	} {
		for n := 1; n <= 2; n++ {
			if err := head.Serve(t.Context(), &unsendable{script{[][]byte{request, {}}}, n}, files); err != syscall.EPIPE {
				t.Errorf("%s: message %d: %v", what, n, err)
			}
		}
	}
}

// damaged is an object whose reads fail, and perhaps also its description.
type damaged struct {
	storage.Object
	statError, readError error
}

func (d damaged) Stat(context.Context) (storage.Info, error) {
	return storage.Info{Size: 2}, d.statError
}
func (d damaged) ReadAt(context.Context, int64, ...[]byte) (int, error) { return 0, d.readError }
func (d damaged) Close() error                                          { return nil }

func TestErrorsOfFilesKeepTheirCauses(t *testing.T) {
	causes := []error{syscall.EIO, fs.ErrNotExist, storage.ErrChanged, storage.ErrUnseen, storage.BrokenLink{Name: "link"}}
	var o damaged
	client, _ := headtest.Serve(t, head.Inputs(func(context.Context, string) (storage.Object, error) { return o, nil }))
	s := head.Dial(client)
	for _, cause := range causes {
		sent := &fs.PathError{Op: "read", Path: "a", Err: cause}
		for _, o = range []damaged{{statError: sent}, {readError: sent}, {readError: cause}} {
			for i, call := range []func(context.Context, *head.Store) error{opens, reads, copies} {
				err := call(t.Context(), s)
				if slices.ContainsFunc(causes, func(c error) bool { return errors.Is(err, c) != errors.Is(sent, c) }) {
					t.Errorf("%+v: call %d: %v", o, i, err)
				}
				if _, ok := errors.AsType[*fs.PathError](err); ok != (o.readError != cause) {
					t.Errorf("%+v: call %d: the operation is known: %t", o, i, ok)
				}
			}
		}
	}
}

func TestOwnCopyCountsOnlyIfItIsTheSame(t *testing.T) {
	files, key := new(dated), []byte("key")
	storagetest.Put(t, files, "a", []byte("ab"))
	client, _ := headtest.Serve(t, files)
	s := head.Dial(client)
	ids, err := s.Identify(t.Context(), key, []string{"a"})
	must(t, err)
	for what, change := range map[string]func(*storage.Identity){
		"":       func(*storage.Identity) {},
		"size":   func(id *storage.Identity) { id.Size++ },
		"time":   func(id *storage.Identity) { id.ModTime++ },
		"sample": func(id *storage.Identity) { id.Sample = []byte{1} },
	} {
		own := *ids[0]
		change(&own)
		opened, err := s.OpenAll(t.Context(), key, head.Wanted{Name: "a", Copy: &own})
		must(t, err)
		if same := what == ""; opened[0].Same != same || (string(opened[0].Start) == "ab") == same {
			t.Errorf("another %s: %+v", what, opened[0])
		}
	}
}

func TestOpenAllSendsLittleAhead(t *testing.T) {
	files := new(dated)
	storagetest.Put(t, files, "small", make([]byte, head.WholeBytes))
	storagetest.Put(t, files, "large", make([]byte, head.WholeBytes+1))
	client, _ := headtest.Serve(t, files)
	for name, want := range map[string]int{"small": 8, "large": 1, "missing": 10} {
		opened, err := head.Dial(client).OpenAll(t.Context(), nil, slices.Repeat([]head.Wanted{{Name: name}}, 10)...)
		if len(opened) != want || err != nil {
			t.Errorf("%s: %d files, %v", name, len(opened), err)
		}
	}
}

// The size stays, so only the time shows the change.
func TestFileThatChangesDuringARequestIsNotSent(t *testing.T) {
	path := t.TempDir() + "/a"
	must(t, os.WriteFile(path, []byte("ab"), 0o666))
	client, _ := headtest.Serve(t, head.Inputs(func(ctx context.Context, _ string) (storage.Object, error) {
		o, err := local.Store{}.Open(ctx, path)
		return rewritten{o, path}, err
	}))
	if err := copies(t.Context(), head.Dial(client)); !errors.Is(err, storage.ErrChanged) {
		t.Error(err)
	}
}

// rewritten is a file that gets another time just before it is read.
type rewritten struct {
	storage.Object
	path string
}

func (r rewritten) Unwrap() storage.Object { return r.Object }

func (r rewritten) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	if err := os.Chtimes(r.path, time.Time{}, time.Unix(1000, 0)); err != nil {
		return 0, err
	}
	return r.Object.ReadAt(ctx, at, bufs...)
}

func TestNegativeOffsetsAreNotSent(t *testing.T) {
	s := head.Dial(new(script))
	w, err := s.Write(t.Context(), "a")
	must(t, err)
	_, err = s.OpenKnown(storage.Info{Size: 2}).ReadAt(t.Context(), -1, []byte{0})
	if err == nil || w.WriteAt(t.Context(), -1, []byte{0}) == nil {
		t.Error("byte -1 was read or written")
	}
}
