package folder

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/storage/head"
	"halorun/internal/testutil/testfacts"
	"halorun/ranks/meter"
	"halorun/ranks/sink"
)

// pipe is one end of a link that holds no message.
type pipe struct{ in, out chan []byte }

func (p pipe) Send(ctx context.Context, parts ...[]byte) error {
	select {
	case p.out <- slices.Concat(parts...):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p pipe) Recv(context.Context) ([]byte, error) {
	if b, ok := <-p.in; ok {
		return b, nil
	}
	return nil, errors.New("the member is lost")
}

// imagePipe is the part of a pipe that is about the files of an image. It skips orders.
type imagePipe struct {
	pipe
	image int
}

func (p imagePipe) Send(ctx context.Context, bufs ...[]byte) error {
	return sendFileMessage(ctx, p.pipe, p.image, bufs)
}

func (p imagePipe) Receive(_ context.Context, use func([]byte)) error {
	for {
		_, inner, err := parse(<-p.in, new(order))
		if err != nil {
			return err
		}
		if inner != nil {
			use(inner)
			return nil
		}
	}
}

// dealOne returns the link of a member that has image 1, whose input is the file "in" in a new folder. lose ends it.
func dealOne(t *testing.T, out string) (dir string, member pipe, lose func()) {
	t.Helper()
	dir, member = t.TempDir(), pipe{make(chan []byte), make(chan []byte)}
	for _, name := range []string{"in", "private"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	d, served := NewDispatcher(Job{Output: dir, Temp: filepath.Join(dir, "temp")}, nil), make(chan struct{})
	d.Add(&Entry{N: 1, In: filepath.Join(dir, "in"), Out: out})
	go func() {
		defer close(served)
		d.Serve(1, pipe{member.out, member.in})
		d.Close()
	}()
	for _, r := range []report{{Kind: tellEpoch, Epoch: &place{Size: 1, Ranks: 1}}, {Kind: tellReady, Threads: 1}, {Kind: askNext}} {
		if err := send(t.Context(), member, r); err != nil {
			t.Fatal(err)
		}
	}
	for o := new(order); len(o.Entries) == 0; {
		if _, _, err := parse(<-member.in, o); err != nil {
			t.Fatal(err)
		}
	}
	return dir, member, func() {
		close(member.out)
		<-served
	}
}

// TestLostWhileSending checks that a member that is lost while it sends an output leaves no file, and that the
// Dispatcher survives this even if the output could not be created.
func TestLostWhileSending(t *testing.T) {
	for _, out := range []string{"a.png", "in/a.png"} {
		dir, member, lose := dealOne(t, out)
		w, err := head.Dial(imagePipe{member, 1}).Write(t.Context(), "")
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.WriteAt(t.Context(), 0, []byte("a")), w.WriteAt(t.Context(), 1, []byte("b"))); err != nil {
			t.Fatal(err)
		}
		lose()
		drafts, _ := filepath.Glob(dir + "/temp/d-*")
		if _, err := os.Stat(filepath.Join(dir, out)); err == nil || len(drafts) > 0 {
			t.Errorf("%s exists, or its draft: %q", out, drafts)
		}
	}
}

func TestOnlyDealtFilesAreOffered(t *testing.T) {
	dir, member, lose := dealOne(t, "a.png")
	defer lose()
	own, other := head.Dial(imagePipe{member, 1}), head.Dial(imagePipe{member, 2})
	var got strings.Builder
	if _, err := own.Copy(t.Context(), dir+"/in", &got); err != nil || got.String() != "in" {
		t.Errorf("the input: %q, %v", &got, err)
	}
	_, private := own.Copy(t.Context(), dir+"/private", io.Discard)
	if _, foreign := other.Copy(t.Context(), dir+"/in", io.Discard); private == nil || foreign == nil {
		t.Error("a file of no picture was sent")
	}
	if ids, err := own.Identify(t.Context(), nil, []string{dir + "/in", dir + "/private"}); err != nil || ids[0] == nil || ids[1] != nil {
		t.Errorf("identities: %v, %v", ids, err)
	}
}

// A member gets the files of its own images and their partners, and no others.
func TestWhichFilesAMemberGets(t *testing.T) {
	dir := t.TempDir()
	d, mosaic := preparedIn(t, dir), writeMosaic(t, dir)
	members, entries := join(t, d, "ab"), []*Entry{mosaic}
	for _, name := range []string{"first", "second", "foreign"} {
		entries = append(entries, write(t, dir+"/"+name, pixel))
	}
	write(t, dir+"/private", pixel)
	entries[1].With = partnerAt(t, mosaic.Store, write(t, dir+"/mask", pixel).In)
	for i, e := range entries {
		e.N = i + 1
		members[i/3].has[e.N] = &ticket{Entry: e}
	}
	for image, want := range map[int]string{1: "a.vrt source.pgm", 2: "a.vrt first second mask", 3: "a.vrt first second", 4: ""} {
		var got []string
		for name := range strings.FieldsSeq("a.vrt source.pgm first second mask foreign private") {
			if o, err := members[0].servedFilesOf(image).Open(t.Context(), dir+"/"+name); err == nil {
				got = append(got, name)
				o.Close()
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("image %d gets %q; want %s", image, got, want)
		}
	}
	for _, target := range []string{"plan9-386", strings.Repeat("/..", 32) + dir + "/private"} {
		if _, err := members[0].servedFilesOf(1).Open(t.Context(), codecPrefix+target); err == nil || errors.Is(err, errUnassigned) {
			t.Errorf("the codec for %s: %v", target, err)
		}
	}
}

func TestMemberWritesOneOutputOfItsOwnImage(t *testing.T) {
	dir := t.TempDir()
	d := preparedIn(t, dir)
	d.Add(write(t, dir+"/a.pgm", pixel))
	members := join(t, d, "ab")
	members[0].ask(t)
	if _, err := members[1].servedFilesOf(1).Write(t.Context(), ""); !errors.Is(err, errUnassigned) {
		t.Errorf("another member: %v", err)
	}
	members[1].commitSmall([]*Record{{N: 1, Out: "a.pgm", State: Done, output: []byte("foreign")}})
	if _, err := os.Stat(dir + "/out/a.pgm"); err == nil {
		t.Error("another member has written the output")
	}

	files := members[0].servedFilesOf(1)
	to, err := files.Write(t.Context(), dir+"/a.pgm")
	must(t, err)
	must(t, to.WriteAt(t.Context(), 0, []byte("result")))
	if _, err := files.Write(t.Context(), ""); err == nil {
		t.Error("a second output was begun")
	}
	files.commit(&Record{N: 1, Out: "a.pgm", State: Done})
	in, _ := os.ReadFile(dir + "/a.pgm")
	if out, err := os.ReadFile(dir + "/out/a.pgm"); err != nil || string(out) != "result" || string(in) != pixel {
		t.Errorf("the input is %q, the output %q, %v", in, out, err)
	}
}

// An output whose writing has failed is never committed. A full disk ends the job.
func TestEndsOfSentOutputs(t *testing.T) {
	for err, want := range map[error]string{nil: Done, errFault: Failed, syscall.ENOSPC: ""} {
		dir := t.TempDir()
		d := preparedIn(t, dir)
		d.Add(&Entry{N: 1, Out: "a.pgm"})
		s := join(t, d, "a")[0]
		s.ask(t)
		files := s.servedFilesOf(1)
		files.err = err
		files.commit(&Record{N: 1, Out: "a.pgm", State: Done})
		_, missing := os.Stat(dir + "/out/a.pgm")
		r := append(d.Recorded(), new(Record))[0]
		if r.State != want || (missing == nil) != (want == Done) || s.got(orderFail) != (want == "") {
			t.Errorf("%v: %+v; the output: %v", err, r, missing)
		}
	}
}

func TestSmallOutputsOfABatch(t *testing.T) {
	for _, returns := range []bool{false, true} {
		dir := t.TempDir()
		d := preparedIn(t, dir)
		d.job.Returns = returns
		write(t, dir+"/out/b", "an earlier result")
		s := join(t, d, "a")[0]
		var ends []*Record
		for i, out := range []string{"a", "b"} {
			d.Add(&Entry{N: i + 1, Out: out})
			s.ask(t)
			ends = append(ends, &Record{N: i + 1, Out: out, State: Done})
		}
		must(t, s.takeEnds(ends, []int{1, 2}, []byte("xyz")))
		must(t, s.committing.Wait())
		if _, err := os.Stat(dir + "/out/a"); (err != nil) != returns {
			t.Errorf("returns %t: %v", returns, err)
		}
		for i, want := range []string{"x", "yz"} {
			if got, err := d.Take(ends[i]); err != nil || string(got) != want {
				t.Errorf("returns %t: %q, %v; want %s", returns, got, err, want)
			}
		}
	}
}

// script is a Link that delivers some messages and then ends. It drops what is sent.
type script struct{ messages []string }

func (*script) Send(context.Context, ...[]byte) error { return nil }

func (s *script) Recv(context.Context) ([]byte, error) {
	if len(s.messages) == 0 {
		return nil, io.EOF
	}
	next := s.messages[0]
	s.messages = s.messages[1:]
	return []byte(next), nil
}

func TestInvalidReportsAreRefused(t *testing.T) {
	const end = `{"kind":"end","ends":[{"n":1,"state":"done"}]`
	for _, message := range []string{
		"", "\x00\x01", `{"kind":"unknown"}`, `{"kind":"ready","lanes":"x"}`,
		end + "}", end + `,"sizes":[-1]}`, end + `,"sizes":[2]}` + "\nx",
	} {
		d := preparedIn(t, t.TempDir())
		d.Add(&Entry{N: 1, Out: "a"})
		s := join(t, d, "a")[0]
		s.ask(t)
		s.link = &script{[]string{message}}
		if err := s.run(); err != io.EOF || !s.got(orderFail) || d.Recorded() != nil {
			t.Errorf("%q was taken: %v", message, err)
		}
	}
}

func TestOutputFolderCannotBeWritten(t *testing.T) {
	file := write(t, t.TempDir()+"/file", "").In
	d := NewDispatcher(Job{Output: file, Temp: file + "/temp"}, nil)
	d.Serve(1, new(script))
	if err := d.refusal(); !errors.As(err, new(*sink.Error)) {
		t.Error(err)
	}
}

func TestInvalidOrdersEndAMember(t *testing.T) {
	const welcome = `{"kind":"welcome","mark":{}}`
	for fact, messages := range map[string][]string{
		"EOF":      nil,
		"'x'":      {"x"},
		"fault 17": {`{"kind":"fail","reason":"fault 17","mark":{}}`},
		"fault 18": {`{"kind":"welcome","reason":"fault 18"}`},
		"fault 19": {welcome, `{"kind":"fail","reason":"fault 19"}`},
		"'y'":      {welcome, "y"},
		"-1":       {welcome, `{"kind":"answer","lane":-1}`},
		"1":        {welcome, `{"kind":"answer","lane":1}`},
	} {
		if err := New(time.Now(), meter.Probe{}).Run(t.Context(), &script{messages}, Job{}, true); !testfacts.States(err, fact) {
			t.Errorf("%q: %v", messages, err)
		}
	}
}

// After a failed write, later ones must not make the output seem complete.
func TestFailedWriteIsRemembered(t *testing.T) {
	dir := t.TempDir()
	d := preparedIn(t, dir)
	d.Add(&Entry{N: 1, Out: "a.pgm"})
	s := join(t, d, "a")[0]
	s.ask(t)
	to, err := head.Dial(toService{s}).Write(t.Context(), "")
	must(t, err)
	for _, at := range []int64{0, math.MaxInt64, 1} { // no file reaches that far
		_ = to.WriteAt(t.Context(), at, []byte("a")) // writes have no answers
	}
	must(t, s.handle(&report{Kind: tellPut, Record: &Record{N: 1, Out: "a.pgm", State: Done}}, nil))
	s.sending.Wait()
	if _, err := os.Stat(dir + "/out/a.pgm"); err == nil || d.Recorded()[0].Kind != IOError {
		t.Error("the output was committed")
	}
}

// toService is a head.Conn for the writes of image 1.
type toService struct{ *service }

func (c toService) Send(_ context.Context, bufs ...[]byte) error {
	return c.serve(1, slices.Concat(bufs...))
}
func (toService) Receive(context.Context, func([]byte)) error { return io.EOF }
