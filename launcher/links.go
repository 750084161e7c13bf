package launcher

import (
	"sync"

	"halorun/launcher/control"
)

// links are the links to the members of a job.
type links struct {
	mu sync.Mutex
	of map[uint32]*control.Link // by member
}

// open makes the link to a member, unless it exists.
func (l *links) open(member uint32, conn *control.Conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.of[member] == nil {
		l.of[member] = control.NewLink(member, conn.Send)
	}
}

// get returns the link to a member, or nil if the member is lost.
func (l *links) get(member uint32) *control.Link {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.of[member]
}

// close ends the link to a member, if there is one.
func (l *links) close(member uint32, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if link := l.of[member]; link != nil {
		link.Close(err)
		delete(l.of, member)
	}
}

// closeAll ends the links to all members.
func (l *links) closeAll(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, link := range l.of {
		link.Close(err)
	}
	clear(l.of)
}
