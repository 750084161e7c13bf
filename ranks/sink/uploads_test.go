package sink

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"halorun/ranks/checkpoint"
)

func TestPiecesAreUploadedEarlyAndOnce(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		play(t, s.onHosts("ab"), func(j *job) {
			j.advance(6)
			early := j.count(anyone, "upload")
			j.equal("early uploads", early > 0, true)
			j.equal("listings of a new draft", j.count(anyone, "list"), 0)
			j.finish()
			j.equal("uploads", early+j.count(anyone, "upload"), max(len(j.store.parts), len(j.store.files)))
			j.equal("listings without new members", j.count(anyone, "list", "Open"), 0)
		})
	}, "segments in a bucket", "folder in a bucket")
}

func TestNewMemberSkipsStoredParts(t *testing.T) {
	play(t, kinds["segments in a bucket"].onHosts("a"), func(j *job) {
		j.advance(12)
		early := j.count(anyone, "upload")
		j.replace(0)
		j.finish()
		j.equal("uploads", early+j.count(anyone, "upload"), len(j.store.parts))
	})
}

// slowStore holds up a process's uploads until release is called. They then end with its error.
func (j *job) slowStore(id int) (release func(error)) {
	var result error
	released := make(chan struct{})
	j.on(id, "probe write", func() error {
		select {
		case <-released:
			return result
		case <-j.t.Context().Done():
			return errEnded
		}
	})
	return func(err error) {
		result = err
		close(released)
		synctest.Wait()
	}
}

func TestFinishWaitsForFewUploadsAtOnce(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		for _, result := range []error{nil, errBroken} {
			play(t, s.onHosts("a"), func(j *job) {
				release := j.slowStore(0)
				j.fails(0, "Finish", errEnded)
				j.equal("uploads", j.count(0, "probe write"), uploadsAtOnce)
				release(result)
				if result == nil {
					j.finish()
					return
				}
				j.equal("uploads after a failure", j.count(0, "probe write"), uploadsAtOnce)
				j.hook = nil
				j.fails(0, "Finish", errBroken)
			})
		}
	}, "segments in a bucket", "folder in a bucket")
}

func TestLeavingMemberWaitsForItsUploads(t *testing.T) {
	forKinds(t, func(t *testing.T, s setup) {
		for _, c := range []struct {
			result  error
			leaving int // in the end
		}{{nil, 1}, {nil, 0}, {errBroken, 1}} {
			play(t, s.onHosts("ab"), func(j *job) {
				release := j.slowStore(1)
				j.advance(allTiles)
				j.leaving = 1
				j.fails(1, "Follow", errEnded)
				release(c.result)
				j.equal("further uploads", j.count(1, "probe write"), 0)
				j.leaving = c.leaving
				if c.result == nil {
					j.finish()
				} else {
					j.fails(1, "Follow", c.result)
				}
			})
		}
	}, "segments in a bucket", "folder in a bucket")
}

func TestFailedUploadStopsTheComputing(t *testing.T) {
	for kind, tiles := range map[string]int{"segments in a bucket": 1, "folder in a bucket": 0} {
		play(t, kinds[kind].onHosts("a"), func(j *job) {
			release := j.slowStore(0)
			j.advance(8)
			release(errBroken)
			j.fails(0, "Write", errBroken)
			j.equal("tiles", j.count(0, "compute"), tiles)
		})
	}
}

func TestLeavingMemberUploadsNothingThatItGaveAway(t *testing.T) {
	for _, format := range []string{"pyramid", "folder"} {
		s := setup{out: imageIn(format), to: toBucket, hosts: "ab"}
		s.out.Height = 20 * chunkRows
		play(t, s, func(j *job) {
			release := j.slowStore(1)
			j.advance(16)
			j.leaving = 1
			time.AfterFunc(time.Millisecond, func() { release(nil) }) // while it waits in Follow
			j.finish()
			j.equal("further uploads", j.count(1, "probe write"), 0)
		})
	}
}

func TestUnreadablePieceIsNotAnnounced(t *testing.T) {
	play(t, setup{out: imageIn("pyramid"), to: toBucket, hosts: "ab", config: withoutMemory}, func(j *job) {
		j.advance(2)
		j.leaving = 1
		j.on(0, "step Write", func() error { return lostScratch.strike(j.members[0]) })
		j.fails(0, "Write", os.ErrClosed)
		j.equal("tiles", j.count(0, "compute"), 0)
	})
}

func TestNewHeadBeginsAPrivateUploadAgain(t *testing.T) {
	play(t, kinds["segments in a bucket"].onHosts("a").recording(checkpoint.Auto).with(private), func(j *job) {
		j.advance(2)
		j.replace(0)
		j.finish()
	})
}

func TestHeadKeepsItsIncompleteParts(t *testing.T) {
	play(t, kinds["rows in a bucket"], func(j *job) {
		j.advance(1)
		j.finish()
		j.equal("syncs", j.count(0, "sync"), 0)
	})
}
