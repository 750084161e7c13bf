package checkpoint

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"halorun/internal/storage/mirror"
	"halorun/kernels"
	"halorun/ranks/checkpoint/ledger"
	"halorun/ranks/group"
)

func TestEachSavedTileIsOfferedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := Options{Mode: All, Dir: t.TempDir()}, Options{Mode: All, Dir: t.TempDir()}
		head, a, b := start(t, near, 0), start(t, far, 1), start(t, far, 2)
		load(t, head, a, b)
		expect(t, "found in an empty ledger", head.Found(), false)

		keep(a, 0, 1)
		load(t, head, a, b)
		expect(t, "found on another host", head.Found(), true)
		expect(t, "rows of their writer", restored(t, 0, a), []int{1})

		// The names of the lost members begin with that of a living one.
		keep(a, 0, 2)
		keep(b, 0, 3)
		keep(start(t, near, 10), 0, 10)
		keep(start(t, far, 11), 0, 11)
		keep(start(t, far, 12), 0, 12)
		load(t, head, a, b)
		expect(t, "rows after a loss", restored(t, 0, head, a, b), []int{1, 2, 3, 10, 11, 12})
		writers, _ := head.member.Meter.Tiles()
		expect(t, "tiles by writer", writers, map[int]int64{10: 1})

		load(t, head, b)
		expect(t, "rows after the loss of a reader", restored(t, 0, head, b), []int{1, 2, 3, 10, 11, 12})

		must(t, os.RemoveAll(near.Dir))
		load(t, head, b)
		expect(t, "rows of a removed file that is open", restored(t, 0, head), []int{10})
	})
}

func TestAssign(t *testing.T) {
	chunks := []mirror.Chunk{{End: 1}}
	for name, c := range map[string]struct {
		views          []View
		stored         mirror.Listing
		reads, fetches []string // by member
	}{
		"one folder": {
			views: []View{{}, {Digest: 1, Seen: []string{"a", "b"}}, {Digest: 1}},
			reads: []string{"", "a", "b"}, fetches: []string{"", "", ""},
		},
		"already read": {
			views: []View{{Seen: []string{"a"}}, {}, {Loaded: []string{"a"}}}, stored: mirror.Listing{"a": chunks},
			reads: []string{"", "", "a"}, fetches: []string{"", "", ""},
		},
		"only in the store": {
			views: []View{{}, {}, {}}, stored: mirror.Listing{"a": chunks, "b": chunks, "c": chunks},
			reads: []string{"ac", "b", ""}, fetches: []string{"ac", "b", ""},
		},
		"the store may have more of a file": {
			views: []View{{}, {}, {Digest: 1, Seen: []string{"a"}}}, stored: mirror.Listing{"a": chunks},
			reads: []string{"", "", "a"}, fetches: []string{"", "", "a"},
		},
	} {
		for m, s := range Assign(c.views, c.stored, 2) {
			what := fmt.Sprintf("%s: member %d", name, m)
			expect(t, what+" finds", s.Found, true)
			expect(t, what+" reads", strings.Join(s.Files, ""), c.reads[m])
			expect(t, what+" fetches", strings.Join(slices.Sorted(maps.Keys(s.Missing)), ""), c.fetches[m])
		}
	}
	expect(t, "reporters", Reporters([]uint64{4, 4, 5, 4}), []bool{true, false, true, false})
}

func TestRecordsOfOtherWorkAreIgnored(t *testing.T) {
	plain := []kernels.Stage{{}}
	for name, c := range map[string]struct {
		before, after []kernels.Stage
		options       Options
		fact          string
		rows          []int
	}{
		"the same":                  {before: userCode, after: userCode, rows: []int{0}},
		"other stages of user code": {before: userCode, after: userCode[:1]},
		"other job":                 {before: plain, after: plain, options: Options{ID: ledger.JobID{1}}},
		"other image":               {before: plain, after: plain, options: Options{Prefix: "la"}},
		"other fact":                {before: plain, after: plain, fact: "other"},
	} {
		first := start(t, Options{Mode: All}, 0)
		first.Expect(c.before)
		first.Distinguish("")
		keep(first, 0, 0)

		c.options.Mode, c.options.Name, c.options.Dir = All, "later", first.options.Dir
		l := start(t, c.options, 0)
		l.Expect(c.after)
		l.Distinguish(c.fact)
		load(t, l)
		expect(t, name, restored(t, 0, l), c.rows)
		writers, _ := l.member.Meter.Tiles()
		expect(t, name+": writers of this attempt", len(writers), 0)
	}
}

func TestLoadFailsIfAMemberIsLost(t *testing.T) {
	for answers := range 3 {
		simulate(t, fmt.Sprint(answers, " answers"), func(t *testing.T) {
			l := start(t, Options{Mode: All}, 0)
			errs := epoch(2, 0, func(ctx context.Context, g *group.Group) (err error) {
				if g.IsHead() {
					return l.Load(ctx, g)
				}
				if answers > 0 {
					_, err = group.Allgather(ctx, g, "first-m1")
				}
				if answers > 1 {
					_, err = group.Consult[uint64, bool](ctx, g, 0, nil)
				}
				return err
			})
			expect(t, "failed", errs[0] != nil, true)
		})
	}
}

func TestWriterOfAFile(t *testing.T) {
	l := start(t, Options{Mode: All, Name: "a1"}, 0)
	for name, want := range map[string]int{"a1-m7.0001.seg": 7, "a12-m7.0001.seg": -1, "b-m7.0001.seg": -1, "-m7.0001.seg": -1} {
		expect(t, name, l.writerOf(name), want)
	}
}
