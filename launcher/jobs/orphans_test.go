package jobs

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"
)

func TestOrphanThatStillChangesIsSpared(t *testing.T) {
	ownHome(t)
	mark, prefix := (&Job{Output: "/a"}).Mark(), t.TempDir()+"/.a.halorun-"
	changes := map[string]bool{
		prefix + mark.Sign("0000"):                        false,
		prefix + mark.Sign("1111"):                        true,
		prefix + mark.Sign("2222") + "/0/0":               false,
		prefix + mark.Sign("3333") + "/0/0":               true,
		HostRoot() + "/44444444/" + string(mark) + ".seg": false,
		HostRoot() + "/55555555/" + string(mark) + ".seg": true,
	}
	for path := range changes {
		create(t, path)
	}
	create(t, prefix+mark.Sign("3333")+"/unchanged", prefix+mark.Sign("6666"))
	drafts, checkpoints := mark.Drafts(prefix), mark.Checkpoints("")

	must(t, os.Remove(prefix+mark.Sign("6666"))) // its head has committed it
	for path, changed := range changes {
		if changed {
			must(t, os.Chtimes(path, time.Time{}, time.Now().Add(time.Hour)))
		}
	}
	drafts.Remove()
	checkpoints.Remove()
	for path, changed := range changes {
		expect(t, path+" stays", isThere(path), changed)
	}
}

func TestOnlyDraftsOfTheSameWorkAreOrphans(t *testing.T) {
	dir, mark := t.TempDir(), (&Job{Output: "/a"}).Mark()
	prefix, id := dir+"/.a.halorun-", mark.Sign("0000")
	create(t, prefix+id, dir+"/"+id, dir+"/.b.halorun-"+id, prefix+"0", prefix+mark.Sign("note"))
	for _, other := range []*Job{{Output: "/b"}, {Output: "/a", Ledger: []byte{1}}} {
		create(t, prefix+other.Mark().Sign("1111"))
	}
	expect(t, "orphans", slices.Collect(maps.Keys(mark.Drafts(prefix))), []string{prefix + id})
}

func TestOnlyCheckpointsWithoutARecordAreOrphans(t *testing.T) {
	ownHome(t)
	for _, name := range []string{
		"00000000/mark.seg", "11111111/mark.seg", "11111111/job.json", "22222222/other.seg",
		jobID + "/mark.seg", "pictures/mark.seg", "2024/mark.seg",
	} {
		create(t, filepath.Join(HostRoot(), name))
	}
	expect(t, "orphans", slices.Collect(maps.Keys(Mark("mark").Checkpoints(jobID))), []string{HostRoot() + "/00000000"})
	expect(t, "orphans without a mark", len(Mark("").Checkpoints(jobID)), 0)
}
