package comm

import "slices"

// inbox matches messages from one peer with the receives posted for them. For each tag it keeps
// their order. The link's mutex protects it.
type inbox struct {
	boxes     map[Tag]*box
	spare     []*box              // empty boxes for reuse
	posted    int                 // number of receives in the boxes
	held      int                 // bytes of the window that early messages occupy
	announced int                 // number of early messages that still wait at the sender
	landing   *receive            // the receive whose eager payload is being read
	transfers map[uint64]*receive // receives that have asked for their message, by message id
}

// box holds the queues of one tag. At least one of them is always empty.
type box struct {
	posted queue[*receive]
	early  queue[early]
}

// early is a message that arrived before its receive was posted: an eager or RTS frame.
type early struct {
	header
	payload []byte
}

// queue is a first-in-first-out list.
type queue[T any] struct {
	items []T
	head  int
}

func (q *queue[T]) empty() bool { return q.head == len(q.items) }

func (q *queue[T]) push(v T) {
	// Move the items down instead of growing, so that a queue that is never empty stays small.
	if len(q.items) == cap(q.items) && q.head > len(q.items)/2 {
		n := copy(q.items, q.items[q.head:])
		clear(q.items[n:])
		q.items, q.head = q.items[:n], 0
	}
	q.items = append(q.items, v)
}

func (q *queue[T]) pop() T {
	var zero T
	v := q.items[q.head]
	q.items[q.head] = zero
	q.head++
	if q.head == len(q.items) {
		q.items, q.head = q.items[:0], 0
	}
	return v
}

const (
	maxAnnounced = 1 << 16 // largest number of Sends of a peer that may wait
	maxSpare     = 64
)

func (in *inbox) init() {
	in.boxes = make(map[Tag]*box)
	in.transfers = make(map[uint64]*receive)
}

// box returns the queues of a tag, and creates them if necessary. tidy removes them when they are
// empty.
func (in *inbox) box(tag Tag) *box {
	b := in.boxes[tag]
	if b == nil {
		if n := len(in.spare); n > 0 {
			b, in.spare = in.spare[n-1], in.spare[:n-1]
		} else {
			b = new(box)
		}
		in.boxes[tag] = b
	}
	return b
}

func (in *inbox) tidy(tag Tag, b *box) {
	if b.posted.empty() && b.early.empty() {
		delete(in.boxes, tag)
		if len(in.spare) < maxSpare {
			in.spare = append(in.spare, b)
		}
	}
}

// takePosted removes and returns the oldest receive posted for a tag, or nil.
func (in *inbox) takePosted(tag Tag) *receive {
	b := in.boxes[tag]
	if b == nil || b.posted.empty() {
		return nil
	}
	r := b.posted.pop()
	r.posted = false
	in.posted--
	in.tidy(tag, b)
	return r
}

func (in *inbox) takeEarly(tag Tag) (early, bool) {
	b := in.boxes[tag]
	if b == nil || b.early.empty() {
		return early{}, false
	}
	m := b.early.pop()
	in.tidy(tag, b)
	if m.kind == kindRTS {
		in.announced--
	}
	return m, true
}

// withdraw removes a posted receive from its box.
func (in *inbox) withdraw(r *receive) {
	b := in.boxes[r.tag]
	i := slices.Index(b.posted.items, r)
	b.posted.items = slices.Delete(b.posted.items, i, i+1)
	r.posted = false
	in.posted--
	in.tidy(r.tag, b)
}

// cancelPosted ends all receives that have no message yet.
func (in *inbox) cancelPosted(err error) {
	for tag, b := range in.boxes {
		for !b.posted.empty() {
			r := b.posted.pop()
			r.posted = false
			in.posted--
			r.complete(err)
		}
		in.tidy(tag, b)
	}
}

// cancelAll ends all receives. The reader calls it after it has stopped, so that their buffers are
// no longer written.
func (in *inbox) cancelAll(err error) {
	in.cancelPosted(err)
	for id, r := range in.transfers {
		delete(in.transfers, id)
		r.complete(err)
	}
	if in.landing != nil {
		in.landing.complete(err)
		in.landing = nil
	}
}
