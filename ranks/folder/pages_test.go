package folder

import (
	"bytes"
	"context"
	"fmt"
	"testing"

	"halorun/internal/lru"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// Each page is dealt out once, even if a thread is lost, and threads seldom jump.
func TestPagesComeInRuns(t *testing.T) {
	const files, pages = 3, 5003
	for _, threads := range []int{2, 3, 8} {
		q := queue{runs: make(map[threadID][]*ticket)}
		for n := range files * pages {
			q.addListed(&Entry{N: n + 1, In: fmt.Sprint(n / pages), Page: n%pages + 1})
		}

		dealt, last, jumps := make(map[int]bool), make([]int, threads), 0
		for turn := 0; q.count > 0; turn++ {
			thread := turn % threads
			if thread == 0 && turn > 0 { // it is lost
				continue
			}
			for _, page := range q.takeFor(&request{new(service), thread, 50}, threads) {
				if dealt[page.N] {
					t.Fatalf("%d threads: image %d came twice", threads, page.N)
				}
				if page.N != last[thread]+1 {
					jumps++
				}
				dealt[page.N], last[thread] = true, page.N
			}
		}
		if len(dealt) != files*pages {
			t.Errorf("%d threads got %d pages; want %d", threads, len(dealt), files*pages)
		}
		if most := 15 + 4*threads; jumps > most {
			t.Errorf("%d threads jumped %d times; want at most %d", threads, jumps, most)
		}
	}
}

type countedReads struct {
	storage.Object
	reads int
}

func (c *countedReads) ReadAt(ctx context.Context, at int64, bufs ...[]byte) (int, error) {
	c.reads++
	return c.Object.ReadAt(ctx, at, bufs...)
}

func TestPagesShareReadsOfOneVersion(t *testing.T) {
	var kept lru.Cache[smallRead, []byte]
	for version := range 2 {
		info := storage.Info{Size: 1 << 20, Version: storage.Version{ModTime: int64(version)}}
		plain := anywhere.InMemory(bytes.Repeat([]byte{byte(version), 7}, 1<<19), info)
		want, _ := Sample(storage.File{Context: t.Context(), Object: plain})
		for page := range 2 {
			counted := &countedReads{Object: plain}
			got, err := Sample(storage.File{Context: t.Context(), Object: keptReads{counted, info, &kept}})
			if err != nil || !bytes.Equal(got, want) {
				t.Errorf("version %d, page %d: sample %x, %v; want %x", version, page, got, err, want)
			}
			if page > 0 && counted.reads > 0 {
				t.Errorf("version %d: the second page made %d reads", version, counted.reads)
			}
		}
	}
}

func TestPagesComeInWindows(t *testing.T) {
	const images, pages, threads = 7, 2503, 3
	q := queue{images: images, runs: make(map[threadID][]*ticket)}
	for n := range images * 1000 {
		q.fill(&Entry{N: n + 1, In: fmt.Sprint(n / pages), Page: n%pages + 1})
	}
	for turn := 0; q.count > 0; turn++ {
		got := q.takeFor(&request{new(service), turn % threads, 1}, threads)
		if len(got) != images || got[0].N%images != 1 {
			t.Fatalf("a thread got %d images from %d on; want one window", len(got), got[0].N)
		}
	}
}
