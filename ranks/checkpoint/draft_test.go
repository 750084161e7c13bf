package checkpoint

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
)

func TestItemsInTheDraftOutlastTheirHosts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		draft, want := t.TempDir(), contents{fragment: `[{"Row": 99}]`, planeTable: "table"} // an item may look like a list
		for id, k := range []cascade.Key{fragment, planeTable} {
			l := withPyramid(t, start(t, Options{Mode: Auto, Eager: true}, uint32(id)))
			durable := countSyncs(l)
			l.LookInDraft(draft)
			l.KeepInDraft()
			put(t, l, contents{k: want[k]})
			pass(syncEvery)
			l.AppendFiles(Appended{Row: id})
			l.SaveItems(false)
			l.AppendFiles(Appended{Row: 9}) // too soon for another file
			l.SaveItems(false)
			synctest.Wait()
			expect(t, "synced files", durable.items.Load(), 0)
		}

		head := start(t, Options{Mode: Auto}, 2)
		head.LookInDraft(draft)
		load(t, head)
		expect(t, "checksums", appendedRows(head), []int{0, 1})
		damage(t, filepath.Join(draft, storage.LedgerFolder), `"Row":1`)
		expect(t, "checksums after damage", appendedRows(head), []int{0})
		expect(t, "items", adopted(t, head), want)
	})
}

func TestItemsStayOnTheHostUnlessTheDraftIsTrustedAndExists(t *testing.T) {
	for mode, draft := range map[string]string{All: "", Auto: "/committed"} {
		dir, l := t.TempDir(), withPyramid(t, start(t, Options{Mode: mode}, 0))
		l.LookInDraft(dir + draft)
		l.KeepInDraft()
		put(t, l, contents{fragment: "fragment"})
		l.Save()
		expect(t, mode, adopted(t, resume(t, l)), contents{fragment: "fragment"})
		must(t, os.Remove(dir)) // it is still empty
	}
}
