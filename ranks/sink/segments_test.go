package sink

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"halorun/ranks/checkpoint"
)

func TestWhenSegmentsAreWrittenInOrder(t *testing.T) {
	const need = 3 * 8 * imageRows
	for name, c := range map[string]struct {
		format                   string
		file                     File
		ranks                    int
		room                     int64
		spread, sequential, want bool
	}{
		"four ranks":              {ranks: 4, room: need + 1, want: true},
		"five ranks":              {ranks: 5, room: need + 1},
		"five ranks, one decoder": {ranks: 5, room: need + 1, sequential: true},
		"five ranks, full disk":   {ranks: 5, room: need, want: true},
		"hosts":                   {ranks: 2, spread: true},
		"hosts, one decoder":      {ranks: 5, room: need + 1, spread: true, sequential: true, want: true},
		"hosts, pipe":             {file: File{Stream: true}, ranks: 2, spread: true, want: true},
		"hosts, no parts":         {format: "serial", ranks: 2, spread: true, want: true},
		"bucket":                  {file: File{Path: "s3://bucket/draft"}, ranks: 1},
		"private upload":          {file: File{Path: "s3://bucket/draft", Private: true}, ranks: 1, want: true},
	} {
		config := Config{Output: imageIn(cmp.Or(c.format, "segments")), File: c.file, InTurn: c.sequential}
		config.Room = func() int64 { return c.room }
		if got := Demands(config, c.ranks, c.spread); got.Sequential != c.want || got.Segment != segmentRows {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestEpochsSwitchBetweenStreamAndPieces(t *testing.T) {
	for _, ranks := range [][]int{{4, 5}, {5, 4}, {4, 5, 4}, {5, 4, 5}} {
		for _, slow := range []int{0, 1} { // the rows below those of this process are early
			t.Run(fmt.Sprint(ranks, slow), func(t *testing.T) {
				play(t, kinds["segments in order"].onHosts("aaaaa"[:ranks[0]]), func(j *job) {
					for _, next := range ranks[1:] {
						j.on(slow, "compute", j.stall)
						j.advance(1)
						j.equal("in order", j.opened.Sequential, j.ranks() == 4)
						if next == 5 {
							j.join('a')
						} else {
							j.leave()
						}
					}
					j.hook = nil
					j.finish()
					j.equal("in order", j.opened.Sequential, j.ranks() == 4)
					j.checkComputedOnce()
				})
			})
		}
	}
}

func TestStreamFollowsHalfPlacedPieces(t *testing.T) {
	for _, replaced := range [][]int{nil, {0}} {
		play(t, kinds["segments in order"].onHosts("aaaa").recording(checkpoint.Auto), func(j *job) {
			j.advance(1)
			j.join('a')
			j.on(4, "step write", j.stall)
			j.advance(allTiles)
			j.equal("writes after the end of the epoch", j.count(4, "write"), 0)
			j.lose(4)
			j.replace(replaced...)
			j.finish()
			j.checkComputedOnce()
		})
	}
}

func TestOnlyTheHeadJudgesTheRoom(t *testing.T) {
	for _, room := range []int64{0, 1 << 40} {
		var asked atomic.Int32
		play(t, kinds["segments in order"].onHosts("aaaaa").with(func(c *Config) {
			c.Room = func() int64 {
				if processOf(c.Output.Python).id != 0 {
					asked.Add(1)
				}
				return room
			}
		}), func(j *job) {
			j.finish()
			j.equal("in order", j.opened.Sequential, room == 0)
			j.equal("other members that ask", asked.Load(), 0)
		})
	}
}

func TestNewHeadContinuesTheDraft(t *testing.T) {
	for name, c := range map[string]struct {
		harm func(*job)
		want int // rows
	}{
		"intact":          {func(*job) {}, 32},
		"changed header":  {func(j *job) { j.damage(j.draft, 0) }, 32},
		"changed segment": {func(j *job) { j.damage(j.draft, 90) }, 8},
		"truncated":       {func(j *job) { j.must(os.Truncate(j.draft, 90)) }, 8},
		"too long":        {func(j *job) { j.must(os.Truncate(j.draft, 9000)) }, 32},
		"no ledger":       {func(j *job) { j.must(os.RemoveAll(filepath.Join(j.dir, "a"))) }, 0},
		"in pieces":       {func(j *job) { j.join('b') }, 32},
		"second loss": {func(j *job) {
			j.advance(1)
			j.replace(0, 1)
		}, 48},
	} {
		t.Run(name, func(t *testing.T) {
			play(t, kinds["segments in order"].onHosts("aa").recording(checkpoint.Auto).with(placedAtEnd), func(j *job) {
				j.advance(2)
				j.replace(0, 1)
				c.harm(j)
				j.advance(0)
				j.equal("done", j.opened.Done.Len(), c.want)
				j.equal("restored segments", j.restored(), c.want/segmentRows)
				j.finish()
				j.equal("a living head reads the draft", j.count(anyone, "open", "Open"), 0)
			})
		})
	}
}

func TestNewHeadCombinesTheLedgersOfFormerHeads(t *testing.T) {
	play(t, kinds["segments in order"].onHosts("a").recording(checkpoint.Auto), func(j *job) {
		j.started = 9 // the ledger of member 10 is listed before that of member 9
		j.replace(0)
		for range 2 {
			j.advance(1)
			j.replace(0)
		}
		newer, _ := filepath.Glob(filepath.Join(j.dir, "a", "job-m10.*"))
		content, err := os.ReadFile(newer[0])
		j.must(err)
		content = bytes.Replace(content, []byte(`"Row":0,`), []byte("damaged!"), 1) // member 9 has recorded it, too
		j.must(os.WriteFile(newer[0], content, 0o600))
		j.advance(0)
		j.equal("rows restored from both ledgers", j.opened.Done.Len(), 2*j.tileRows)
		j.finish()
	})
}

func TestStreamsRecordTilesUnlessTheDraftIsEnough(t *testing.T) {
	s := kinds["segments in order"]
	for name, c := range map[string]struct {
		setup
		want bool
	}{
		"draft":     {s, false},
		"user code": {s.with(func(c *Config) { c.FromCode = true }), true},
		"no parts":  {kinds["serial file"], true},
	} {
		play(t, c.recording(checkpoint.Auto), func(j *job) {
			j.tileTime = time.Millisecond // makes a checkpoint cheap in comparison
			j.finish()
			bytes, _ := j.members[1].Ledger.Status()
			j.equal(name, bytes > 0, c.want)
		})
	}
}

func TestFailedEncodingIsNotRecorded(t *testing.T) {
	play(t, kinds["segments apart"].recording(checkpoint.Every), func(j *job) {
		j.on(1, "encode", broken)
		j.fails(1, "Write", errBroken)
		j.replace(1)
		j.finish()
	})
}
