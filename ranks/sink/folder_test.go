package sink

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/storage"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
)

func TestFilesAreWrittenOnceAndTheIndexLast(t *testing.T) {
	for mode, early := range map[string]bool{checkpoint.Off: true, checkpoint.Auto: true, checkpoint.Every: false} {
		play(t, kinds["folder"].recording(mode), func(j *job) {
			j.replanAt = 64
			j.on(anyone, "write", func() error {
				if _, err := os.Stat(filepath.Join(j.draft, "index")); err == nil {
					return errors.New("a chunk follows the index")
				}
				return nil
			})
			j.finish()
			j.equal("writes", j.count(anyone, "write"), len(j.written()))
			j.equal("host b writes", j.count(1, "write") > 0, true)
			j.equal("it writes early", j.count(1, "write", "Write") > 0, early)
			j.equal("attempts of host c before plans", j.count(2, "create", "Open"), 1)
		})
	}
}

func TestFilesOfALostHostAreChecked(t *testing.T) {
	const name = "0.4.1.1" // the second file of host b's first chunk row
	for harm, c := range map[string]struct {
		do   func(j *job, path string)
		want int // rows
	}{
		"intact":    {func(*job, string) {}, 32},
		"changed":   {func(j *job, path string) { j.damage(path, 5) }, 16},
		"truncated": {func(j *job, path string) { j.must(os.Truncate(path, 5)) }, 16},
		"missing":   {func(j *job, path string) { j.must(os.Remove(path)) }, 16},
	} {
		s := kinds["folder"].onHosts("ab").recording(checkpoint.Auto)
		s.out.Width = 16
		play(t, s, func(j *job) {
			j.advance(2)
			j.lose(1)
			j.must(os.RemoveAll(filepath.Join(j.dir, "b")))
			c.do(j, filepath.Join(j.draft, name))
			j.finish()
			j.equal(harm, j.opened.Done.Len(), c.want)
		})
	}
}

func TestOnlyOtherHostsRecordInTheDraft(t *testing.T) {
	for hosts, want := range map[string]bool{"aa": false, "ab": true, "abb": false} {
		play(t, kinds["folder"].onHosts(hosts).recording(checkpoint.Auto), func(j *job) {
			if !want {
				j.on(0, "share", broken)
			}
			j.advance(2)
			_, err := os.Stat(filepath.Join(j.draft, storage.LedgerFolder))
			j.equal(hosts, err == nil, want)
		})
	}
}

func TestDamagedFileIsNotHandedOver(t *testing.T) {
	play(t, kinds["folder"].onHosts("ab"), func(j *job) {
		j.advance(2)
		j.damage(filepath.Join(j.draft, "0.4.0.1"), 5)
		j.leaving = 1
		j.fails(1, "Follow", ledger.ErrDamaged)
		j.replace(1)
		j.finish()
	})
}

// User code need not repeat its result, so a lost member may have written a chunk that is now empty.
func TestStaleFilesOfEmptyChunksAreRemoved(t *testing.T) {
	s := kinds["folder"].with(func(c *Config) { c.FromCode = true })
	play(t, s, func(j *job) {
		j.must(os.WriteFile(filepath.Join(j.draft, "0.4.0.0"), []byte("stale"), 0o666))
		j.finish()
	})
	play(t, s, func(j *job) {
		j.must(os.MkdirAll(filepath.Join(j.draft, "0.4.0.0", "obstacle"), 0o777))
		j.fails(0, "Finish", fs.ErrExist)
	})
}

func TestNewHeadTakesOverTheFiles(t *testing.T) {
	play(t, kinds["folder"].onHosts("a").recording(checkpoint.Auto), func(j *job) {
		j.advance(2)
		j.replace(0)
		j.finish()
		j.checkComputedOnce()
	})
}
