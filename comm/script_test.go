package comm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// runScripts plays scripts against rank 0, whose peer is the script. Each line is "event -> effects".
// The effects are all frames that the rank writes, except credits, and then all calls that return.
//
// The eager limit is 4 bytes, and the window holds four such messages of 52 bytes each.
// Each script must have the same effects whichever goroutine reads the link.
func runScripts(t *testing.T, scripts map[string]string) {
	for name, script := range scripts {
		for _, reader := range []string{"goroutine", "either", "calls"} {
			t.Run(name+"/"+reader, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newStage(t, reader)
					for line := range strings.SplitSeq(strings.TrimSpace(script), "\n") {
						event, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
						if got := s.play(event); got != want {
							t.Fatalf("%s: got %q, want %q", event, got, want)
						}
					}
				})
			})
		}
	}
}

var kindNames = []string{
	kindEager: "eager", kindRTS: "rts", kindCTS: "cts", kindData: "data",
	kindCredit: "credit", kindBye: "bye", kindByeAck: "ack", kindWithdrawn: "withdrawn",
}

// stage runs one script, and is the rank's Link.
type stage struct {
	net.Conn
	t       *testing.T
	world   *World
	peer    net.Conn
	pending map[string]scriptCall

	mu       sync.Mutex
	frames   []string
	credit   uint64
	stalled  chan struct{} // blocks writes until it is closed
	writeErr error
}

type scriptCall struct {
	cancel context.CancelCauseFunc
	result chan string
}

func testWorld(t *testing.T, cfg Config) *World {
	cfg.Key, cfg.Bootstrap = make([]byte, minKey), noBootstrap{}
	if err := cfg.setDefaults(); err != nil {
		t.Fatal(err)
	}
	return newWorld(cfg)
}

func newStage(t *testing.T, reader string) *stage {
	s := &stage{t: t, pending: make(map[string]scriptCall)}
	s.world = testWorld(t, Config{Size: 2, EagerLimit: 4, Window: 4 * (headerSize + 4), CallTimeout: time.Minute})
	s.Conn, s.peer = net.Pipe()
	l := newLink(s.world, 1)
	s.world.links[1] = l
	t.Cleanup(func() { s.world.Lose(1, ErrClosed) })

	if reader == "goroutine" {
		l.attach(struct{ Link }{s})
		return s
	}
	l.attach(s)
	if reader == "calls" { // the goroutine pauses after it has served a call
		s.play("recv first")
		s.play("peer eager")
		l.takeOwed(0)
	}
	return s
}

func (s *stage) WriteFrame(ctx context.Context, parts net.Buffers) error {
	s.mu.Lock()
	stalled := s.stalled
	s.mu.Unlock()
	if stalled != nil {
		select {
		case <-stalled:
		case <-ctx.Done():
			return ctx.Err()
		case <-s.world.links[1].alive.Done():
			return net.ErrClosed
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for b := bytes.Join(parts, nil); len(b) > 0 && s.writeErr == nil; {
		h, err := parseHeader(b)
		if err != nil {
			return err
		}
		payload := b[headerSize:][:h.length]
		b = b[headerSize+len(payload):]

		text := kindNames[h.kind]
		switch h.kind {
		case kindCredit:
			s.credit += h.size
			continue
		case kindRTS, kindCTS, kindData:
			text += fmt.Sprintf(" id=%d size=%d", h.id, h.size)
		case kindWithdrawn:
			text += fmt.Sprintf(" id=%d", h.id)
		}
		s.frames = append(s.frames, strings.TrimSpace(text+" "+string(payload)))
	}
	return s.writeErr
}

// play performs an event, and returns its effects. An event has a verb, a name, a text and numbers.
func (s *stage) play(event string) string {
	var words []string
	numbers := make(map[string]int)
	for word := range strings.FieldsSeq(event) {
		if key, value, ok := strings.Cut(word, "="); ok {
			numbers[key], _ = strconv.Atoi(value)
		} else {
			words = append(words, word)
		}
	}
	words = append(words, "", "")
	verb, name, text := words[0], words[1], []byte(words[2])

	switch verb {
	case "send", "sendasked", "recv", "recvbytes", "sendrecv", "close":
		ctx, cancel := context.WithCancelCause(s.t.Context())
		result := make(chan string, 1)
		s.pending[name] = scriptCall{cancel, result}
		go func() { result <- outcome(s.call(ctx, verb, Tag(numbers["tag"]), text, numbers["room"])) }()
	case "cancel":
		s.pending[name].cancel(nil)
	case "withdraw":
		s.pending[name].cancel(ErrWithdrawn)
	case "discard":
		s.world.Discard(Tag(numbers["first"]), Tag(numbers["last"]))
	case "sleep":
		time.Sleep(time.Duration(numbers["seconds"]) * time.Second)
	case "peer":
		h := header{
			kind: kind(slices.Index(kindNames, name)), source: 1, tag: Tag(numbers["tag"]),
			id: uint64(numbers["id"]), size: uint64(numbers["size"]), length: uint32(len(text) + numbers["missing"]),
		}
		if h.kind == kindEager {
			h.size = uint64(h.length)
		}
		frame := append(make([]byte, headerSize), text...)
		h.put(frame)
		s.arrive(frame)
	case "rest":
		s.arrive([]byte(name))
	case "hangup":
		s.peer.Close()
		time.Sleep(readerPause)
	case "writes":
		s.setWrites(name)
	case "broken?":
		return outcome(nil, s.world.Broken())
	case "credit?":
		s.mu.Lock()
		defer s.mu.Unlock()
		return fmt.Sprint(s.credit)
	case "peers?":
		var peers string
		for _, p := range s.world.Peers() {
			peers += fmt.Sprintf("call [%s] early [%s]", p.Call, p.Early)
		}
		return peers
	default:
		s.t.Fatalf("unknown event %q", event)
	}
	return s.effects()
}

func (s *stage) call(ctx context.Context, verb string, tag Tag, text []byte, room int) (got []byte, err error) {
	rows := [][]byte{make([]byte, room/2), nil, make([]byte, room-room/2)}
	n := 0
	switch verb {
	case "send":
		err = s.world.Send(ctx, 1, tag, text)
	case "sendasked":
		err = s.world.SendAsked(ctx, 1, tag, text)
	case "recv":
		n, err = s.world.Recv(ctx, 1, tag, rows...)
	case "recvbytes":
		return s.world.RecvBytes(ctx, 1, tag, room)
	case "sendrecv":
		n, err = s.world.Sendrecv(ctx, 1, tag, [][]byte{text}, 1, tag, rows)
	case "close":
		err = s.world.Close()
	}
	return bytes.Join(rows, nil)[:n], err
}

func (s *stage) arrive(b []byte) {
	began := time.Now()
	s.peer.Write(b)
	if len(s.pending) > 0 && s.stalled == nil && time.Since(began) > 0 {
		s.t.Errorf("a call waits, but nobody read the link for %v", time.Since(began))
	}
}

func (s *stage) setWrites(state string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch state {
	case "stall":
		s.stalled = make(chan struct{})
	case "flow":
		close(s.stalled)
		s.stalled = nil
	case "fail":
		s.writeErr = syscall.EPIPE
	}
}

func (s *stage) effects() string {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	effects := s.frames
	s.frames = nil
	for _, name := range slices.Sorted(maps.Keys(s.pending)) {
		if result := s.pending[name].result; len(result) > 0 {
			effects = append(effects, name+" "+<-result)
			delete(s.pending, name)
		}
	}
	return strings.Join(effects, "; ")
}

func outcome(got []byte, err error) string {
	if err == nil {
		return strings.TrimSpace("ok " + string(got))
	}
	if cut, ok := errors.AsType[*TruncatedError](err); ok {
		return strings.TrimSpace(fmt.Sprintf("truncated %d/%d %s", cut.Room, cut.Size, got))
	}
	if errors.Is(err, ErrWithdrawn) {
		return "withdrawn"
	}
	for cause, name := range map[error]string{
		ErrClosed: "closed", ErrGoodbye: "goodbye", ErrLost: "lost", ErrGivenUp: "given up",
		errFrame: "damaged", context.Canceled: "canceled", context.DeadlineExceeded: "late",
	} {
		if errors.Is(err, cause) {
			return name
		}
	}
	return err.Error()
}
