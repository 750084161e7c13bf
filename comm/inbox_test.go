package comm

import (
	"errors"
	"testing"
)

func TestBusyQueueKeepsItsOrderAndStaysSmall(t *testing.T) {
	const waiting = 5
	var q queue[int]
	for i := range 1000 {
		q.push(i)
		if i >= waiting && q.pop() != i-waiting {
			t.Fatalf("item %d is out of order", i-waiting)
		}
	}
	if cap(q.items) > 10*waiting {
		t.Errorf("room for %d items", cap(q.items))
	}
}

func TestInboxForgetsUsedTags(t *testing.T) {
	var in inbox
	in.init()
	for tag := range Tag(1000) {
		in.box(tag).early.push(early{})
	}
	for tag := range Tag(1000) {
		in.takeEarly(tag)
	}
	if kept := len(in.boxes) + len(in.spare); kept > maxSpare {
		t.Errorf("%d boxes are kept", kept)
	}

	allocations := testing.AllocsPerRun(100, func() {
		in.box(1).early.push(early{})
		in.takeEarly(1)
	})
	if allocations > 0 {
		t.Errorf("%v allocations for each message", allocations)
	}
}

func TestWaitingAnnouncementsAreLimited(t *testing.T) {
	l := newLink(testWorld(t, Config{Size: 2}), 1)
	announcement := early{header: header{kind: kindRTS}}
	for i := range maxAnnounced + 1 {
		if _, err := l.keepEarly(announcement); err != nil {
			t.Fatalf("announcement %d: %v", i, err)
		}
		if i == 0 {
			l.takeEarly(0)
		}
	}
	if _, err := l.keepEarly(announcement); !errors.Is(err, errFrame) {
		t.Errorf("beyond the limit: %v", err)
	}
}
