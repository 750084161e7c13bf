package remote

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"sync"
	"time"

	"github.com/klauspost/compress/s2"

	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// verb says what a question asks for.
type verb string

const (
	askSign       verb = "sign"    // return a Grant for Need
	askExplain    verb = "explain" // turn the store's Status and Code into an error
	askAdapt      verb = "adapt"   // may a new Grant succeed after Status and Code?
	askCheckWrite verb = "check"
	askRemove     verb = "remove"
	askList       verb = "list"
	askEndList    verb = "end list"
	askWait       verb = "wait"   // should the request in Trouble wait for the store?
	askResume     verb = "resume" // a request that has waited got its answer
	askProbe      verb = "probe"  // test whether the launcher reaches the store

	// These go to the owner of a draft.
	askOpen   verb = "open"   // a writer begins, and learns what the store has
	askPiece  verb = "piece"  // take Bytes of a part that the writer has not sent
	askReport verb = "report" // note the parts or files that the writer has sent
	askTag    verb = "tag"    // note the ETag of a part
	askReset  verb = "reset"  // drop the bytes of unsent parts
	askParts  verb = "parts"  // list the parts in the store
	askChoose verb = "choose" // set the Parts that make the object
	askHold   verb = "hold"   // keep a top-level File of a folder until Commit
	askHeld   verb = "held"   // return a File that askHold has brought
)

// question is a request to the launcher, or to the owner of a draft, which is the storage.Target
// that commits it. Each verb uses a few of the fields.
type question struct {
	Verb     verb
	Need     Need        `json:",omitzero"`
	Others   []string    `json:",omitempty"` // each repeats the question with another Need.Name
	Status   int         `json:",omitempty"`
	Code     string      `json:",omitempty"`
	Names    []string    `json:",omitempty"`
	Page     page        `json:",omitzero"`
	Trouble  web.Trouble `json:",omitzero"`
	Confined bool        `json:",omitempty"` // storage.WithinOrigin applies
	// Names are removed only while Owner has the claim of this draft, if there is one.
	Folder, Owner string `json:",omitempty"`

	Draft  string         `json:",omitempty"`
	File   string         `json:",omitempty"` // in a folder
	At     int64          `json:",omitempty"` // where a piece begins, or where the written bytes end
	Held   int64          `json:",omitempty"` // the length of the header, which only Commit sends
	Tag    string         `json:",omitempty"` // of Need.Part
	Stored []int          `json:",omitempty"` // numbers of parts
	Parts  []storage.Part `json:",omitempty"`
	Files  []uint64       `json:",omitempty"` // results of fileID or nameID
	Bytes  []byte         `json:"-"`          // follows the JSON, where it needs no Base64
}

type answer struct {
	Error  *failure       `json:",omitempty"`
	Yes    bool           `json:",omitempty"`
	Reach  reach          `json:",omitempty"`
	Grant  Grant          `json:",omitzero"`
	Infos  []storage.Info `json:",omitempty"`
	Cursor uint64         `json:",omitempty"` // 0 after the last page
	Limits storage.Limits `json:",omitzero"`
	Stored []int          `json:",omitempty"`
	Parts  []storage.Part `json:",omitempty"`
	Files  []uint64       `json:",omitempty"`
	Bytes  []byte         `json:",omitempty"`
}

// encode returns a message. Only a single question may have Bytes.
func encode(questions []question) []byte {
	b, _ := json.Marshal(questions) // never fails, and never has a line break
	return append(append(b, '\n'), questions[0].Bytes...)
}

func decode(message []byte) (questions []question, err error) {
	text, rest, _ := bytes.Cut(message, []byte{'\n'})
	if json.Unmarshal(text, &questions) != nil || len(questions) == 0 || len(questions) > mostJoined {
		return nil, errGarbled
	}
	questions[0].Bytes = rest
	return questions, nil
}

var errGarbled = errors.New("launcher and rank do not understand each other; use the same version of Halorun on all hosts")

// kinds are the errors that callers look for.
var kinds = []error{
	fs.ErrNotExist, fs.ErrPermission, errors.ErrUnsupported,
	storage.ErrChanged, storage.ErrPartsLost, storage.ErrNoDraft, ErrCondition,
}

// failure is an error of the launcher as a rank gets it.
type failure struct {
	Text  notice.Text
	Kinds uint               `json:",omitempty"` // a bit for each of kinds
	Kept  *storage.KeptError `json:",omitempty"`
}

func failureOf(err error) *failure {
	f := &failure{Text: notice.TextOf(err)}
	for i, kind := range kinds {
		if errors.Is(err, kind) {
			f.Kinds |= 1 << i
		}
	}
	errors.As(err, &f.Kept)
	return f
}

func (f *failure) Error() string      { return f.Text.String() }
func (f *failure) Words() notice.Text { return f.Text }

func (f *failure) Unwrap() (all []error) {
	for i, kind := range kinds {
		if f.Kinds&(1<<i) != 0 {
			all = append(all, kind)
		}
	}
	if f.Kept != nil {
		all = append(all, f.Kept)
	}
	return all
}

// call asks whichever process can answer.
func (s *Store) call(ctx context.Context, q question) (answer, error) {
	if ctx.Err() != nil {
		return answer{}, context.Cause(ctx)
	}
	if s.launcher == nil || s.ownerOf(q.Draft) != nil {
		return s.serve(ctx, q)
	}
	answers, err := s.launcher.send(ctx, []question{q}, 1)
	if err != nil {
		return answer{}, err
	}
	return answers[0].result()
}

func (a answer) result() (answer, error) {
	if a.Error != nil {
		return a, a.Error
	}
	return a, nil
}

const (
	mostJoined = 256 // questions in a message
	// linger is how long a patient question waits for others. A Deep Zoom has tens of thousands of
	// objects, and a message through ssh costs the head as much as dozens of signatures.
	linger = 500 * time.Millisecond
	// joinedTime limits the wait for joined questions, which have no common context. The launcher gives up earlier.
	joinedTime = time.Hour
)

// line is a rank's connection to the launcher. It joins requests for grants into one message. Each
// request has an urgency, and the message is due when these add up to 1, or after linger.
type line struct {
	ask func(context.Context, []byte) ([]byte, error)

	mu      sync.Mutex
	waiting []*joined
	urgency float64 // the sum for the waiting questions
	due     bool    // they go as soon as the previous message is answered
	sending bool
	timer   *time.Timer
}

// joined is a request for a Grant that shares its message with other requests.
type joined struct {
	need   Need
	answer answer
	err    error
	done   chan struct{}
}

// send returns n answers: one for each question, and for each of its Others.
func (l *line) send(ctx context.Context, questions []question, n int) (answers []answer, err error) {
	b, err := l.ask(ctx, encode(questions))
	if err != nil {
		return nil, fmt.Errorf("ask the launcher: %w", err)
	}
	b, err = s2.Decode(nil, b)
	if err != nil || json.Unmarshal(b, &answers) != nil || len(answers) != n {
		return nil, errGarbled
	}
	return answers, nil
}

// join asks for a Grant in the next message, and returns the function that waits for the answer.
// The message lingers until its urgencies add up to 1.
func (l *line) join(n Need, urgency float64) func(context.Context) (answer, error) {
	j := &joined{need: n, done: make(chan struct{})}
	l.mu.Lock()
	l.waiting = append(l.waiting, j)
	if l.urgency += urgency; l.urgency >= 1 {
		l.dispatch()
	} else if l.timer == nil {
		l.timer = time.AfterFunc(linger, l.hurry)
	}
	l.mu.Unlock()
	return func(ctx context.Context) (answer, error) {
		select {
		case <-j.done:
			return j.answer, j.err
		case <-ctx.Done():
			return answer{}, context.Cause(ctx)
		}
	}
}

// hurry ends the lingering. l may be nil.
func (l *line) hurry() {
	if l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.dispatch()
	}
}

// dispatch needs the lock.
func (l *line) dispatch() {
	l.urgency = 0
	if l.timer != nil {
		l.timer.Stop()
		l.timer = nil
	}
	if l.due = len(l.waiting) > 0; !l.due || l.sending {
		return
	}
	n := min(len(l.waiting), mostJoined)
	message := l.waiting[:n]
	l.waiting = l.waiting[n:]
	l.due, l.sending = len(l.waiting) > 0, true
	go func() {
		l.deliver(message)
		l.mu.Lock()
		defer l.mu.Unlock()
		l.sending = false
		if l.due {
			l.dispatch()
		}
	}()
}

func (l *line) deliver(message []*joined) {
	ctx, cancel := context.WithTimeout(context.Background(), joinedTime)
	defer cancel()
	var questions []question
	var like Need
	for i, j := range message {
		if like.Name = j.need.Name; i > 0 && like == j.need {
			last := &questions[len(questions)-1]
			last.Others = append(last.Others, like.Name)
		} else {
			like, questions = j.need, append(questions, question{Verb: askSign, Need: j.need})
		}
	}
	answers, err := l.send(ctx, questions, len(message))
	for i, j := range message {
		j.err = err
		if err == nil {
			j.answer, j.err = answers[i].result()
		}
		close(j.done)
	}
}
