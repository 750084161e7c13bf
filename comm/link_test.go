package comm

import (
	"fmt"
	"testing"
	"testing/synctest"

	"halorun/internal/testutil/testfacts"
)

func TestSending(t *testing.T) {
	runScripts(t, map[string]string{
		"a long message waits for its receiver": `
			send a abcd -> eager abcd; a ok
			send b abcdef -> rts id=1 size=6 abcd
			peer cts id=1 size=6 -> data id=1 size=4 ef; b ok`,
		"SendAsked sends nothing ahead": `
			sendasked a ab -> rts id=1 size=2
			peer cts id=1 size=2 -> data id=1 size=0 ab; a ok`,
		"a lead alone does not fill a short buffer": `
			send a abcdef -> rts id=1 size=6 abcd
			peer cts id=1 size=4 -> data id=1 size=0 abcd; a ok`,
		"the peer asks for too much": `
			send a abcdef -> rts id=1 size=6 abcd
			peer cts id=1 size=7 -> a damaged
			broken? -> damaged`,
		"the write of a short message fails": `
			recv a
			writes fail
			send b ab -> a lost; b lost
			broken? -> lost`,
		"the write of an announcement fails": `
			writes fail
			send a abcdef -> a lost`,
		"the write of data fails": `
			send a abcdef -> rts id=1 size=6 abcd
			writes fail
			peer cts id=1 size=6 -> a lost`,
		"the write of an answer fails": `
			recv a room=6
			writes fail
			peer rts id=1 size=6 -> a lost`,
	})
}

func TestReceiving(t *testing.T) {
	runScripts(t, map[string]string{
		"early messages keep their order within a tag": `
			peer eager ab
			peer eager tag=1 cd
			peer rts id=1 size=6 efgh
			peer eager kl
			recv a tag=1 room=9 -> a ok cd
			recvbytes b room=2 -> b ok ab
			recv c room=9 -> cts id=1 size=6
			peer data id=1 size=4 i
			peer data id=1 size=5 j -> c ok efghij
			recv d room=9 -> d ok kl`,
		"receives keep their order": `
			recv a room=4
			recv b room=4
			recvbytes c room=4
			cancel b -> b canceled
			peer eager ab -> a ok ab
			peer eager cd -> c ok cd`,
		"a receive begins in the middle of its message": `
			peer eager ab missing=2
			recv a room=4
			rest cd -> a ok abcd
			peer rts id=1 size=5 ab missing=2
			recv b room=5
			rest cd -> cts id=1 size=5
			peer data id=1 size=4 e -> b ok abcde
			credit? -> 104`,
		"an empty announced message needs no data": `
			recv a
			peer rts id=1 -> cts id=1 size=0; a ok
			peer rts id=2
			recv b -> cts id=2 size=0; b ok`,
		"buffers are too short": `
			peer eager abcd
			peer eager efgh
			recv a room=3 -> a truncated 3/4 abc
			recvbytes b room=3 -> b truncated 3/4
			recv c room=3
			peer eager ijkl -> c truncated 3/4 ijk
			recv d room=4
			peer rts id=1 size=6 mnop -> cts id=1 size=4
			peer data id=1 mnop -> d truncated 4/6 mnop`,
		"the link ends within a short message": `
			recv a room=4
			peer eager ab missing=2
			hangup -> a lost`,
		"the link ends within a long message": `
			recv a room=6
			peer rts id=1 size=6 abcd -> cts id=1 size=6
			peer data id=1 size=4 e missing=1
			hangup -> a lost`,
		"only whole messages outlast their link": `
			peer eager ab
			peer rts id=1 size=6 abcd
			peer eager cd missing=1
			hangup
			recv a room=9 -> a ok ab
			recv b room=9 -> b lost
			recvbytes c room=9 -> c lost
			sendrecv d -> d lost`,
	})
}

func TestUnexpectedFrames(t *testing.T) {
	runScripts(t, map[string]string{
		"data with a gap": `
			recv a room=6
			peer rts id=1 size=6 -> cts id=1 size=6
			peer data id=1 size=1 bc -> a damaged`,
		"repeated data": `
			recv a room=4
			peer rts id=1 size=4 -> cts id=1 size=4
			peer data id=1 ab
			peer data id=1 ab -> a damaged`,
		"empty data": `
			recv a room=6
			peer rts id=1 size=6 -> cts id=1 size=6
			peer data id=1 -> a damaged`,
		"data beyond the end": `
			recv a room=9
			peer rts id=1 size=5 abcd -> cts id=1 size=5
			peer data id=1 size=4 ef -> a damaged`,
		"two early messages with one id": `
			peer rts id=1 size=2
			peer rts id=1 size=2
			recv a room=2 -> cts id=1 size=2
			recv b room=2 -> b damaged
			peer data id=1 ab -> a ok ab`,
		"withdrawal of an unknown message": `
			recv a
			peer withdrawn id=1 -> a damaged`,
		"withdrawal after data": `
			recv a room=6
			peer rts id=1 size=6 abcd -> cts id=1 size=6
			peer data id=1 size=4 e
			peer withdrawn id=1 -> a damaged`,
	})
}

func TestWindow(t *testing.T) {
	runScripts(t, map[string]string{
		"a sender stays within the window": `
			send a abcd -> eager abcd; a ok
			send a abcd -> eager abcd; a ok
			send a abcd -> eager abcd; a ok
			send a abcd -> eager abcd; a ok
			send b abcd -> rts id=1 size=4
			peer credit size=52
			send c abcd -> eager abcd; c ok
			peer credit size=208
			peer credit size=1 -> b damaged`,
		"leads take half of the window": `
			send a abcde -> rts id=1 size=5 abcd
			send b abcde -> rts id=2 size=5 abcd
			send c abcde -> rts id=3 size=5
			send d abcd -> eager abcd; d ok
			send d abcd -> eager abcd; d ok`,
		"a receiver stores one window": `
			peer eager abcd
			peer eager abcd
			peer eager abcd
			peer eager abcd
			peer rts id=1 size=9
			recv a room=4 -> a ok abcd
			peer eager abcd
			broken? -> ok
			peer eager
			broken? -> damaged`,
		"credit returns with the next frame, or when it has added up": `
			peer eager abcd
			peer eager abcd
			recv a room=4 -> a ok abcd
			credit? -> 0
			send b -> eager; b ok
			credit? -> 52
			recv c room=4 -> c ok abcd
			recv d room=4
			peer eager abcd -> d ok abcd
			credit? -> 156`,
		"a message that was never written costs nothing": `
			writes stall
			send a abcd
			send b efgh
			send c ijklm
			cancel b -> b canceled
			cancel c -> c canceled
			writes flow -> eager abcd; a ok
			peers? -> call [] early []
			peer credit size=52
			broken? -> ok
			peer credit size=1
			broken? -> damaged`,
		"Discard frees its tags and keeps the others": `
			peer eager tag=1 abcd
			peer eager tag=2 efgh
			peer eager tag=2 ijkl
			peer eager tag=4 mnop
			discard first=2 last=3
			credit? -> 104
			peer eager tag=3 qrst
			recv a tag=1 room=4 -> a ok abcd
			recv b tag=2 room=4
			recv c tag=3 room=4
			recv d tag=4 room=4 -> d ok mnop
			peer eager tag=3 uv -> c ok uv`,
	})
}

func TestCancelledCalls(t *testing.T) {
	runScripts(t, map[string]string{
		"in the middle of a write": `
			recv a
			writes stall
			send b ab
			cancel b -> a given up; b canceled
			broken? -> ok`,
		"a write times out": `
			writes stall
			send a ab
			sleep seconds=59
			sleep seconds=1 -> a late`,
		"after the announcement": `
			sendasked a ab -> rts id=1 size=2
			cancel a -> a canceled
			send b -> b given up`,
		"while the data waits for its turn": `
			sendasked a ab -> rts id=1 size=2
			writes stall
			send b cd
			peer cts id=1 size=2
			cancel a -> a canceled; b given up`,
		"in the middle of a read": `
			recv a room=4
			peer eager ab missing=2
			cancel a -> a canceled
			recv b -> b given up`,
	})
}

func TestWithdrawnCalls(t *testing.T) {
	runScripts(t, map[string]string{
		"the sender tells a receiver that asks": `
			send a abcdef -> rts id=1 size=6 abcd
			withdraw a -> a withdrawn
			peer cts id=1 size=6 -> withdrawn id=1
			send b ab -> eager ab; b ok`,
		"a receiver that asks for no bytes expects no answer": `
			sendasked a ab -> rts id=1 size=2
			withdraw a -> a withdrawn
			peer cts id=1`,
		"a write is finished": `
			writes stall
			send a ab
			withdraw a
			sleep seconds=59
			writes flow -> eager ab; a ok`,
		"a read is finished": `
			recv a room=6
			peer rts id=1 size=6 abcd -> cts id=1 size=6
			withdraw a
			peer data id=1 size=4 ef -> a ok abcdef`,
		"a transfer that stalls is given up": `
			recv a room=6
			peer rts id=1 size=6 -> cts id=1 size=6
			withdraw a
			sleep seconds=60 -> a canceled
			send b -> b given up`,
		"both ends withdraw": `
			recv a room=6
			peer rts id=1 size=6 -> cts id=1 size=6
			withdraw a
			peer withdrawn id=1 -> a withdrawn`,
		"Recv forgets the withdrawn message": `
			recv a room=5
			peer rts id=1 size=6 abcd -> cts id=1 size=5
			peer withdrawn id=1
			peer eager xy -> a ok xy`,
		"RecvBytes forgets the withdrawn message": `
			recvbytes a room=6
			peer rts id=1 size=6 abcd -> cts id=1 size=6
			peer withdrawn id=1
			peer rts id=2 size=7 -> cts id=2 size=0; a truncated 6/7`,
		"no message follows after goodbye": `
			recv a room=6
			peer rts id=1 size=6 -> cts id=1 size=6
			peer bye -> ack
			peer withdrawn id=1 -> a goodbye`,
		"Sendrecv leaves no receive behind": `
			sendrecv a abcde room=4 -> rts id=1 size=5 abcd
			withdraw a -> a withdrawn
			peer eager xy
			recv b room=4 -> b ok xy`,
	})
}

func TestEndOfLink(t *testing.T) {
	runScripts(t, map[string]string{
		"Close waits for the peer": `
			peer eager tag=1 ab
			recv a
			sendasked b -> rts id=1 size=0
			close c -> bye; a closed; b closed
			recv d tag=1 room=2 -> d closed
			peer bye -> ack
			send e -> e closed
			peer ack -> c ok`,
		"Close reports a silent peer": `
			close a -> bye
			sleep seconds=4
			sleep seconds=1 -> a late
			broken? -> ok
			close b -> b late`,
		"the peer says goodbye": `
			peer eager tag=1 ab
			peer rts tag=1 id=1 size=2
			recv a
			sendasked b -> rts id=1 size=0
			peer bye -> ack; a goodbye; b goodbye
			recv c tag=1 room=2 -> c ok ab
			recv d tag=1 room=2 -> d goodbye
			send e -> e goodbye
			hangup
			recv f -> f goodbye
			send g -> g goodbye
			broken? -> ok`,
		"the peer dies": `
			recv a
			sendasked b -> rts id=1 size=0
			writes stall
			send c
			send d
			hangup -> a lost; b lost; c lost; d lost
			close e -> e ok
			broken? -> lost`,
		"Sendrecv fails if only its receive succeeds": `
			sendrecv a abcde room=2 -> rts id=1 size=5 abcd
			peer eager xy
			peer bye -> ack; a goodbye`,
	})
}

func TestPeers(t *testing.T) {
	runScripts(t, map[string]string{
		"the highest call and the lowest early message": `
			peers? -> call [] early []
			peer eager tag=9
			peer eager tag=8
			recv a tag=2
			sendasked b tag=1 -> rts id=1 size=0
			peers? -> call [recv (tag 2)] early [tag 8]
			sendasked c tag=3 -> rts id=2 size=0
			peers? -> call [send (tag 3)] early [tag 8]`,
		"transfers": `
			recv a tag=1 room=2
			peer rts tag=1 id=1 size=2 -> cts id=1 size=2
			peers? -> call [recv (tag 1)] early []
			recv b tag=2 room=2
			peer eager tag=2 x missing=1
			peers? -> call [recv (tag 2)] early []`,
		"a stalled write": `
			writes stall
			send a
			peers? -> call [send] early []
			hangup -> a lost
			peers?`,
	})
}

func TestAllgatherRejectsAHugePart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t, "goroutine")
		s.world.cfg.EagerLimit = 8
		s.play(fmt.Sprintf("peer eager tag=%d %s", collectiveTag|Tag(allgather)<<24|1, Bytes([]uint64{1 << 60})))
		if _, err := s.world.Allgather(t.Context(), nil); !testfacts.States(err, fmt.Sprint(maxGather)) {
			t.Error(err)
		}
	})
}
