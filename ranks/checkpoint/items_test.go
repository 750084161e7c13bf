package checkpoint

import (
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster/cascade"
	"halorun/kernels"
)

var (
	chunkRow       = cascade.ChunkRow{Plane: 1, Row: 1}.Chunks()
	fragment       = cascade.Key{ChunkRow: cascade.ChunkRow{Level: 1}}
	secondFragment = cascade.Key{ChunkRow: cascade.ChunkRow{Level: 1}, From: 1}
	planeTable     = cascade.TableOf(1)
)

type contents = map[cascade.Key]string

// withPyramid gives a ledger an OUTPUT of two planes in chunks.
func withPyramid(t *testing.T, l *Ledger) *Ledger {
	layout := pyramid.Layout{Chunk: pyramid.Size{Width: 4, Height: 4}, Pieces: 1}
	layout.Levels = layout.Rounding.Levels(pyramid.Size{Width: 16, Height: 16}, 1)
	c := cascade.New(cascade.NewPlanes([]cascade.Pyramid{{Shape: cascade.Shape{Layout: layout}}}, nil, 2, nil), 1<<20, nil)
	t.Cleanup(c.Close)
	l.KeepItemsOf(c)
	return l
}

func put(t *testing.T, l *Ledger, all contents) {
	t.Helper()
	for k, text := range all {
		must(t, l.items.of.Load().Put(k, smallTable(text).Pages()))
	}
}

// held returns the items that a member has.
func held(t *testing.T, l *Ledger) contents {
	t.Helper()
	c, all := l.items.of.Load(), make(contents)
	for _, k := range c.Keys() {
		for page, err := range c.Pages(k) {
			must(t, err)
			all[k] += string(page)
		}
	}
	return all
}

// adopted returns the items that a loaded ledger gives a new member.
func adopted(t *testing.T, l *Ledger) contents {
	t.Helper()
	_, err := l.Adopt(t.Context(), withPyramid(t, l).Orphans())
	must(t, err)
	return held(t, l)
}

func TestOnlyIntactItemsOfThePyramidAreAdopted(t *testing.T) {
	l := withPyramid(t, start(t, Options{Mode: All}, 0))
	durable := countSyncs(l)
	want := contents{chunkRow: "chunks", fragment: "fragment", planeTable: "small", cascade.TableOf(0): strings.Repeat("large", 300)}
	put(t, l, want)
	put(t, l, contents{cascade.ChunkRow{Row: 99}.Chunks(): "outside", cascade.TableOf(2): "outside"})
	l.SaveItems(false)
	expect(t, "synced files, without small tables", durable.items.Load(), 4)
	expect(t, "items", adopted(t, resume(t, l)), want)

	for k, text := range maps.Clone(want) {
		damage(t, l.options.Dir, text)
		delete(want, k)
		expect(t, "items after damage", adopted(t, resume(t, l)), want)
	}
	for _, err := range l.items.of.Load().Pages(chunkRow) {
		expectError(t, "its writer reads a damaged item", Unrestored(err), ErrNotRestored)
	}
	expect(t, "another error", Unrestored(io.EOF), io.EOF)
}

func TestItemsAreAdoptedOnRequestAndOnce(t *testing.T) {
	o := Options{Mode: All, Dir: t.TempDir()}
	l, lost := withPyramid(t, start(t, o, 0)), withPyramid(t, start(t, o, 7))
	put(t, lost, contents{chunkRow: "chunks", fragment: "fragment", planeTable: "table"})
	lost.SaveItems(false)
	load(t, l, lost)
	expect(t, "orphans of a living member", l.Orphans(), nil)

	for _, step := range []struct {
		orphans int
		wanted  []cascade.Key
		writers map[cascade.Key]int
	}{
		{3, []cascade.Key{chunkRow}, map[cascade.Key]int{chunkRow: 7}},
		{2, []cascade.Key{chunkRow, planeTable}, map[cascade.Key]int{planeTable: 7}},
	} {
		load(t, l)
		expect(t, "orphans", len(l.Orphans()), step.orphans)
		writers, err := l.Adopt(t.Context(), step.wanted)
		must(t, err)
		expect(t, "writers", writers, step.writers)
	}
}

func TestNamesOfItems(t *testing.T) {
	for name, valid := range map[string]bool{
		"a-m0.item_1_0_1_9_0.seg": true, "a-m0.item_1_0_1_9.seg": true, "a-m0.item_1_0_1.seg": false,
	} {
		l := start(t, Options{Mode: All, Dir: t.TempDir()}, 0)
		_, err := l.itemFile(name).Write(smallTable("fragment").Pages())
		must(t, err)
		load(t, withPyramid(t, l))
		expect(t, name+" is an orphan", slices.Contains(l.Orphans(), secondFragment), valid)
		writers, err := l.Adopt(t.Context(), []cascade.Key{secondFragment})
		must(t, err)
		expect(t, name+" is adopted", len(writers) == 1, valid)
	}
}

func TestChunksAreSavedAtOnceAndFragmentsWhenDue(t *testing.T) {
	for name, c := range map[string]struct {
		mode          string
		stages        []kernels.Stage
		after         time.Duration
		urgent, saved bool
	}{
		"too soon":  {mode: Auto, after: saveEvery / 2},
		"later":     {mode: Auto, after: 2 * saveEvery, saved: true},
		"urgent":    {mode: Auto, urgent: true, saved: true},
		"user code": {mode: Auto, stages: userCode, saved: true},
		"every":     {mode: Every, saved: true},
	} {
		simulate(t, name, func(t *testing.T) {
			l := withPyramid(t, start(t, Options{Mode: c.mode, Every: time.Hour, Eager: true}, 0))
			l.Expect(c.stages)
			l.SaveItems(false)
			pass(c.after)
			put(t, l, contents{chunkRow: "chunks", fragment: "fragment"})
			l.SaveItems(c.urgent)
			got := adopted(t, resume(t, l))
			expect(t, "chunks", got[chunkRow], "chunks")
			expect(t, "fragment", got[fragment] != "", c.saved)
			expect(t, "the chunks are counted", sizeOf(l) > 0, true)
		})
	}
}

func TestChunksOnTheirWayToAFolderGetOnlyChecksums(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := withPyramid(t, start(t, Options{Mode: Auto, Eager: true}, 0))
		l.SaveItems(false)
		put(t, l, contents{chunkRow: "chunks"})
		l.AppendFiles(Appended{Row: 4})
		l.SaveItems(false)
		l = resume(t, l)
		expect(t, "checksums", appendedRows(l), []int{4})
		expect(t, "items", adopted(t, l), contents{})
	})
}

func TestMemberKeepsItemsThatItCannotSave(t *testing.T) {
	want := contents{chunkRow: "chunks", fragment: "fragment", planeTable: "table"}
	for k := 1; k <= 5; k++ {
		l := withPyramid(t, start(t, Options{Mode: All}, 0, failWrite(k)))
		put(t, l, want)
		l.SaveItems(true)
		expect(t, fmt.Sprint("stopped by write ", k), hasFailed(l), true)
		expect(t, "items", held(t, l), want)
		expect(t, "fragment saved after the failure", adopted(t, resume(t, l))[fragment], "")
	}

	l := withPyramid(t, start(t, Options{Mode: All}, 0))
	l.SaveItems(true)
	must(t, os.Remove(l.options.Dir))
	put(t, l, want)
	l.SaveItems(true)
	expect(t, "items without a folder", held(t, l), want)
}

func TestUnreadableTableIsNotSaved(t *testing.T) {
	l := start(t, Options{Mode: All, Dir: t.TempDir()}, 0)
	_, err := l.saveItem(planeTable, func(yield func([]byte, error) bool) {
		_ = yield([]byte("half"), nil) && yield(nil, syscall.EIO)
	})
	expectError(t, "saving", err, syscall.EIO)
	expect(t, "files", filesIn(l.options.Dir), nil)
}

func TestFailedSyncOfItemsEndsOnlyTheRecording(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := withPyramid(t, start(t, Options{Mode: Every, Every: time.Hour}, 0))
		put(t, l, contents{chunkRow: "chunks"})
		l.SaveItems(false)
		must(t, os.RemoveAll(l.options.Dir), os.WriteFile(l.options.Dir, nil, 0o600))
		l.Save()
		expect(t, "stopped", hasFailed(l), true)
		must(t, l.FinalOutputErr())
	})
}
