package checkpoint

import (
	"context"
	"hash/fnv"
	"maps"
	"slices"
	"strings"

	"halorun/internal/storage/mirror"
	"halorun/ranks/group"
)

// A member reads its own files. The head shares the orphans among the members: files whose writer is gone. There is a
// file for each item, and many members may see one folder. So only one of them tells the head what is in it:
//
//	who writes ──► digests of the orphans ──► Reporters ──► views ──► Assign ──► shares

// View is what a member tells the head of the ledger.
type View struct {
	Own    bool     // it has files of its own
	Digest uint64   // of the orphans that it sees
	Seen   []string // their names, if it is one of the Reporters
	Loaded []string // orphans that it has already read
}

// Share is the head's answer to a View.
type Share struct {
	Found   bool           // any member has a file to read
	Files   []string       // those that this member reads
	Missing mirror.Listing `json:",omitempty"` // those of them that it must download
}

// writerSet has the names of the members that write files.
type writerSet map[string]bool

// wrote reports whether one of the members wrote a file.
func (w writerSet) wrote(name string) bool {
	for i := range name {
		if name[i] == '.' && w[name[:i]] {
			return true
		}
	}
	return false
}

// share returns this member's Share, with its own files.
func (l *Ledger) share(ctx context.Context, g *group.Group) (Share, error) {
	names, err := group.Allgather(ctx, g, l.name) // from now on, no member changes the folder
	if err != nil {
		return Share{}, err
	}
	writers := make(writerSet)
	for _, name := range names {
		writers[name] = true
	}
	seen := l.seen()
	loaded := slices.AppendSeq(slices.Collect(maps.Keys(l.loaded.segments)), maps.Keys(l.items.tried))
	own := slices.DeleteFunc(slices.Concat(seen, loaded), func(name string) bool { return !strings.HasPrefix(name, l.name+".") })
	seen = slices.DeleteFunc(seen, writers.wrote)
	view := View{Own: len(own) > 0, Digest: Digest(seen), Loaded: slices.DeleteFunc(loaded, writers.wrote)}
	tells, err := group.Consult(ctx, g, view.Digest, func(all []uint64) ([]bool, error) { return Reporters(all), nil })
	if err != nil {
		return Share{}, err
	}
	if tells {
		view.Seen = seen
	}
	share, err := group.Consult(ctx, g, view, func(all []View) ([]Share, error) {
		stored := l.medium.list(ctx)
		maps.DeleteFunc(stored, func(name string, _ []mirror.Chunk) bool { return writers.wrote(name) })
		return Assign(all, stored, g.Staying()), nil
	})
	share.Files = append(share.Files, slices.DeleteFunc(own, isItem)...)
	share.Files = slices.Compact(slices.Sorted(slices.Values(share.Files)))
	return share, err
}

// Digest returns a hash of some sorted names. A collision would only cause some work to be done again.
func Digest(names []string) uint64 {
	h := fnv.New64a()
	for _, name := range names {
		h.Write([]byte(name + "/"))
	}
	return h.Sum64()
}

// Reporters reports by member whether it is the first with its digest.
func Reporters(digests []uint64) (tells []bool) {
	told := make(map[uint64]bool)
	for _, d := range digests {
		tells, told[d] = append(tells, !told[d]), true
	}
	return tells
}

// Assign gives each orphan to a member that has read it, or else to one that sees it. The staying ranks share those that
// only the store has.
func Assign(views []View, stored mirror.Listing, staying int) []Share {
	alike, ranks := make(map[uint64][]int), make([]int, max(1, staying))
	for m, v := range views {
		alike[v.Digest] = append(alike[v.Digest], m)
	}
	for m := range ranks {
		ranks[m] = m
	}
	able, loaded := make(map[string][]int), make(map[string]bool) // later loops replace the choice of earlier ones
	for name := range stored {
		able[name] = ranks
	}
	for _, v := range slices.Backward(views) {
		for _, name := range v.Seen {
			able[name] = alike[v.Digest]
		}
	}
	for m, v := range slices.Backward(views) {
		for _, name := range v.Loaded {
			able[name], loaded[name] = []int{m}, true
		}
	}
	found := len(able) > 0 || slices.ContainsFunc(views, func(v View) bool { return v.Own })
	shares := make([]Share, len(views))
	for m := range shares {
		shares[m] = Share{Found: found, Missing: make(mirror.Listing)}
	}
	for i, name := range slices.Sorted(maps.Keys(able)) {
		s := &shares[able[name][i%len(able[name])]]
		s.Files = append(s.Files, name)
		if len(stored) > 0 && !loaded[name] {
			s.Missing[name] = stored[name]
		}
	}
	return shares
}
