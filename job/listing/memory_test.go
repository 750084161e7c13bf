package listing_test

import (
	"fmt"
	"runtime"
	"testing"

	"halorun/job/listing"
	"halorun/ranks/folder"
)

// The head keeps little for each file of a long list, in the Lister and in the queue.
func TestMemoryOfLongList(t *testing.T) {
	const files, most = 50_000, 250
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	pattern, _ := listing.ParsePattern("", "", nil)
	l, d := listing.NewLister(t.TempDir(), pattern), folder.NewDispatcher(folder.Job{}, nil)
	l.Describe = func(path string) (folder.Entry, error) {
		return folder.Entry{In: path, Size: 5000, ModTime: 1.7e18, Device: 1, Inode: uint64(l.Listed() + 1)}, nil
	}

	before := heap()
	for n := range files {
		name := fmt.Sprintf("camera-%d/IMG_%07d.jpg", n/1000, n)
		l.Claim("/data/projects/survey/originals/"+name, name)
		entries, err := addAll(l, "/data/projects/survey/originals/"+name, name)
		if err != nil {
			t.Fatal(err)
		}
		d.Add(entries...)
	}
	if each := (heap() - before) / files; each > most {
		t.Errorf("%d bytes for each file, want at most %d", each, most)
	}
	runtime.KeepAlive([]any{l, d})
}
