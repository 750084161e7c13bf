package simulation

import (
	"fmt"
	"slices"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/launcher/roster"
)

// way is a way in which a job recovers.
type way string

const (
	replacedRank     way = "replaced a rank"
	droppedRank      way = "went on without a rank"
	reconnected      way = "connected the same ranks again"
	joinedHost       way = "gave work to a host that joined or returned"
	drainedHost      way = "took over from a host that left"
	slowHost         way = "set a slow host aside"
	killedHead       way = "resumed after the head was killed"
	headWithoutPower way = "resumed after a power cut of the head"
	finishedJob      way = "found that the job had finished"
	damagedLedger    way = "outlasted a damaged ledger"
	lostRanksWork    way = "used the checkpoints of a lost rank"
	rowsInPlace      way = "kept rows that were written in place"
	tornRows         way = "rejected torn rows that were written in place"
	streamedRows     way = "continued a compressed stream"
	tornStream       way = "rejected a torn part of a compressed stream"
	storedTiles      way = "restored tiles of an earlier stage"
	encodedTiles     way = "restored compressed tiles"
	piecesOnOneHost  way = "restored the pieces of many ranks on one host"
	chunkRows        way = "restored chunks of a tiled image"
	pyramidRows      way = "restored chunks of a pyramid"
	recordedImages   way = "kept finished images of a folder"

	anyEvent way = "had an event, or lost the head"
)

var ways = []way{
	anyEvent, replacedRank, droppedRank, reconnected, joinedHost, drainedHost, killedHead, headWithoutPower, finishedJob, damagedLedger,
	lostRanksWork, rowsInPlace, tornRows, streamedRows, tornStream, storedTiles, encodedTiles, piecesOnOneHost, chunkRows, pyramidRows,
	recordedImages, slowHost,
}

// reached notes a way if a condition holds. The caller holds c.mu.
func (c *cluster) reached(w way, holds bool) {
	if holds {
		c.ways[w] = true
	}
}

// noteWays adds the ways that show when an attempt has ended. before is the previous attempt, or nil.
func (c *cluster) noteWays(before *cluster) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reached(anyEvent, len(c.events) > 0 || c.death != "" || c.failure != nil)
	for kind, w := range map[roster.Kind]way{
		roster.RankReplaced: replacedRank, roster.RankDropped: droppedRank, roster.Reconnecting: reconnected,
		roster.HostJoined: joinedHost, roster.HostLeft: drainedHost,
	} {
		c.reached(w, slices.ContainsFunc(c.events, func(e roster.Event) bool { return e.Kind == kind }))
	}
	c.reached(slowHost, c.setAside() != nil)
	if before == nil {
		return
	}

	for w := range before.ways {
		c.reached(w, true)
	}
	c.reached(killedHead, c.earlier.job != "" && before.death == killAll)
	c.reached(headWithoutPower, c.earlier.job != "" && before.death == powerOff)
	c.reached(finishedJob, c.failure == nil && c.hadNothingToDo())
	c.reached(recordedImages, c.failure == nil && c.earlier.images > 0)
}

// tally counts the seeds that have reached each way. A job that fails in the end has not recovered.
type tally struct {
	seeds uint64
	of    map[way]uint64
}

func (n *tally) add(c *cluster) {
	n.seeds++
	for w := range c.ways {
		if c.failure == nil || w == anyEvent {
			n.of[w]++
		}
	}
}

func (n *tally) print() {
	fmt.Printf("%sof %d seeds,\n", testsample.ShowMark, n.seeds)
	for _, w := range ways {
		fmt.Printf("%7d %s\n", n.of[w], w)
	}
}

func (n *tally) check(t *testing.T) {
	for _, w := range ways {
		if n.of[w] == 0 {
			t.Errorf("no seed %s", w)
		}
	}
	if quiet := n.seeds - n.of[anyEvent]; quiet > n.seeds/5 {
		t.Errorf("%d of %d seeds had no event", quiet, n.seeds)
	}
}
