package folder

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestMemberWithASlowLinkStillTakesRetries(t *testing.T) {
	members := join(t, newDispatcher(t, Job{}, 1), "ab")
	head, far := members[0], members[1]
	head.account.isHead, far.lags = true, true
	head.ask(t)
	head.finish(&Record{N: 1, State: Failed, Kind: IOError})
	if has := far.ask(t); !slices.Contains(has, 1) {
		t.Errorf("the only other member has %v", has)
	}
}

// The head has computed an image in a second. Another one has travelled for as long.
func TestHeadTakesBackAnImageFromASlowLink(t *testing.T) {
	const size = 100 * pieceBytes
	for sent, isRecalled := range map[int64]bool{size / 10: true, size * 9 / 10: false} {
		synctest.Test(t, func(t *testing.T) {
			d := newDispatcher(t, Job{}, 2)
			d.End()
			members := join(t, d, "ab")
			head, far := members[0], members[1]
			head.account.isHead = true
			head.ask(t)
			far.ask(t)
			own, travelling := head.tickets()[0], far.tickets()[0]
			travelling.Size, travelling.delivery = size, &delivery{began: time.Now()}
			travelling.delivery.sent.Store(sent)

			time.Sleep(time.Second) // in fake time
			head.finish(&Record{N: own.N, State: Done})
			head.ask(t)
			if travelling.isRecalled() != isRecalled {
				t.Fatalf("after %d of %d bytes, the image is recalled: %v", sent, size, !isRecalled)
			}
			far.finish(&Record{N: travelling.N, State: Failed, Kind: BadData})
			if has := head.ask(t); slices.Contains(has, travelling.N) != isRecalled {
				t.Errorf("after %d of %d bytes and a failure, the head has %v", sent, size, has)
			}
		})
	}
}
