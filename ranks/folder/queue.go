package folder

import (
	"cmp"
	"container/heap"
	"slices"
)

// window is the number of images of a client that are sorted together.
const window = 1000

// queue holds the images that wait for a thread. Previews come first, then each client in turn. Of
// each window of a client's images, the largest files come first, so that no thread begins a long
// image when all others are done. For a server, they keep their order: somebody waits for each.
type queue struct {
	serves bool
	count  int // without cancelled images

	// Clients with waiting images. It is the turn of the first one.
	previews, others []*client
	// later has the images of a long list that are more than a window away. count includes them.
	later packedEntries
	// runs has the reserved pages (pages.go), which count includes, too. It is nil without a reader.
	runs     map[threadID][]*ticket
	reserved int

	images  int      // as in Job
	filling []*Entry // the window that is being listed
}

// client is the previews or the other images of a client that wait.
type client struct {
	name    string
	added   int // images so far
	waiting byOrder
}

// clients returns the clients whose turns include the image.
func (q *queue) clients(t *ticket) *[]*client {
	if t.Preview {
		return &q.previews
	}
	return &q.others
}

// add adds an image.
func (q *queue) add(t *ticket) {
	clients := q.clients(t)
	i := slices.IndexFunc(*clients, func(c *client) bool { return c.name == t.Client })
	if i < 0 {
		i = len(*clients)
		*clients = append(*clients, &client{name: t.Client})
	}
	c := (*clients)[i]
	t.window = c.added
	if !q.serves && q.images == 0 {
		t.window /= window
	}
	c.added++
	heap.Push(&c.waiting, t)
	q.count++
}

// addListed adds an image that nobody waits for or cancels. The queue may return a copy of its
// entry.
func (q *queue) addListed(e *Entry) {
	if q.count < window && q.later.count == 0 {
		q.add(&ticket{Entry: e})
		return
	}
	q.later.push(*e)
	q.count++
}

// first returns the next image that is not reserved, or nil.
func (q *queue) first() *ticket {
	for q.later.count > 0 && q.count-q.reserved-q.later.count < window {
		q.count--
		q.add(&ticket{Entry: q.later.pop()})
	}
	for _, clients := range []*[]*client{&q.previews, &q.others} {
		for len(*clients) > 0 {
			c := (*clients)[0]
			for len(c.waiting) > 0 {
				if t := c.waiting[0]; !t.cancelled {
					return t
				}
				heap.Pop(&c.waiting)
			}
			*clients = (*clients)[1:]
		}
	}
	return nil
}

// take removes the image that first returns. It is then the next client's turn.
func (q *queue) take() *ticket {
	t := q.first()
	if t == nil {
		return nil
	}
	clients := q.clients(t)
	c := (*clients)[0]
	heap.Pop(&c.waiting)
	*clients = append((*clients)[1:], c)
	q.count--
	return t
}

// byOrder is a heap of a client's images.
type byOrder []*ticket

func (h byOrder) Len() int { return len(h) }
func (h byOrder) Less(i, j int) bool {
	a, b := h[i], h[j]
	return cmp.Or(cmp.Compare(a.window, b.window), cmp.Compare(b.Size, a.Size), cmp.Compare(a.N, b.N)) < 0
}
func (h byOrder) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *byOrder) Push(x any)   { *h = append(*h, x.(*ticket)) }
func (h *byOrder) Pop() any {
	last := len(*h) - 1
	t := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return t
}
