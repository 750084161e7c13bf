package spmd

import (
	"bytes"
	"io"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	patience = time.Second // of people who watch a stream
	maxHeld  = 16 << 20    // bytes
)

// output merges what ranks write to one stream.
//
// The bytes of a single writer pass unchanged, at once. While a rank's line is unfinished, the bytes
// of other ranks are held back, so lines do not mix. The unfinished line gets a newline only if
// maxHeld is reached, or if people would wait for more than patience.
type output struct {
	to      io.Writer
	watched bool        // people read it, rather than programs
	fail    func(error) // gets the errors of to

	mu        sync.Mutex
	owner     int            // the rank that has written last
	open      bool           // its line is unfinished
	redraws   bool           // that line has a carriage return, like a progress bar
	held      map[int][]byte // by rank; a rank that has written has an entry
	heldBytes int
	timer     *time.Timer // nil unless people wait for held bytes
}

func newOutput(to io.Writer, watched bool, fail func(error)) *output {
	return &output{to: to, watched: watched, fail: fail, held: make(map[int][]byte)}
}

// write takes the next bytes of a rank.
func (o *output) write(rank int, text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.held[rank] = append(o.held[rank], text...)
	o.heldBytes += len(text)

	if !o.open || o.owner == rank {
		o.passLines(rank)
		o.passHeld()
	}
	for o.heldBytes > maxHeld {
		o.endLine()
		o.passHeld()
	}
	o.setTimer()
}

// passHeld writes all that can be written without mixing lines.
func (o *output) passHeld() {
	if o.open || o.heldBytes == 0 {
		o.pass(o.owner, len(o.held[o.owner]))
		return
	}
	// The ranks take turns with their unfinished lines.
	ranks := slices.Sorted(maps.Keys(o.held))
	next, _ := slices.BinarySearch(ranks, o.owner+1)
	for _, rank := range ranks {
		o.passLines(rank)
	}
	for _, rank := range slices.Concat(ranks[next:], ranks[:next]) {
		if !o.open {
			o.pass(rank, len(o.held[rank]))
		}
	}
}

func (o *output) passLines(rank int) { o.pass(rank, bytes.LastIndexByte(o.held[rank], '\n')+1) }

// pass writes the first n held bytes of a rank.
func (o *output) pass(rank, n int) {
	if n == 0 {
		return
	}
	o.put(o.held[rank][:n])
	o.owner = rank
	o.held[rank] = slices.Clone(o.held[rank][n:])
	o.heldBytes -= n
}

func (o *output) put(b []byte) {
	if _, err := o.to.Write(b); err != nil {
		o.fail(err)
	}
	o.open = b[len(b)-1] != '\n'
	o.redraws = o.open && (o.redraws || bytes.ContainsRune(b, '\r'))
	if !o.open && o.timer != nil {
		o.timer.Stop()
		o.timer = nil
	}
}

func (o *output) endLine() {
	if o.open {
		o.put([]byte{'\n'})
	}
}

func (o *output) setTimer() {
	peopleWait := o.heldBytes > 0 && (o.watched || o.redraws)
	if !peopleWait || o.timer != nil {
		return
	}
	o.timer = time.AfterFunc(patience, func() {
		o.mu.Lock()
		defer o.mu.Unlock()
		o.endLine()
		o.passHeld()
		o.setTimer()
	})
}

// flush writes all held bytes, and then the launcher's own lines, if any.
func (o *output) flush(own string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for o.heldBytes > 0 {
		o.endLine()
		o.passHeld()
	}
	if own != "" || len(o.held) > 1 {
		o.endLine()
	}
	if own != "" {
		o.put([]byte(own))
	}
}
