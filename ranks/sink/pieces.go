package sink

import (
	"context"
	"fmt"
	"iter"
	"slices"

	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/storage"
	"halorun/ranks/group"
	"halorun/ranks/meter"
)

// piece describes encoded bytes whose place depends on the sizes of all pieces before them.
type piece struct {
	Key     int      // its number in the order of the file
	Sizes   []uint32 `json:",omitempty"` // of its segment or chunks; may be nil in a folder
	Note    []byte   `json:",omitempty"` // what the header or trailer needs to know of a segment
	Written bool     `json:",omitempty"` // the head has already written it in order

	member int
}

func (p piece) size() int64 { return pyramid.Sum(p.Sizes) }

// source has the pieces that a member has encoded.
type source interface {
	// count returns the number of pieces in OUTPUT.
	count() int
	describe(key int) (piece, error)
	content(key int) storage.Content
	// frame returns what a file has before and after all its pieces.
	frame(all []piece) (*raster.Frame, error)
}

// placer puts pieces into OUTPUT.
type placer interface {
	// open is called by all members before each plan.
	open(ctx context.Context, resumed bool) error
	// encoded announces pieces that this member has, so that a placer can send them to a store or the head
	// early. A key may be announced more than once.
	encoded(keys iter.Seq[int]) error
	// pause waits for running uploads, and starts no more until the next call of encoded.
	pause(context.Context) error
	// settle ends the early work on this member's pieces.
	settle(ctx context.Context, keys []int) error
	// place gives the pieces their places, and writes them. The list all is nil except on the head,
	// which returns after the other members have written.
	place(ctx context.Context, all []piece) error
	close()
}

// placePieces completes OUTPUT. Until the head has done so, members keep their pieces, and a loss repeats these steps.
// keys are those that this member has, and written describes those that it has put into OUTPUT earlier. The head
// gets all pieces.
func (m *member) placePieces(ctx context.Context, from source, to placer, keys []int, written []piece) ([]piece, error) {
	if err := to.settle(ctx, keys); err != nil {
		return nil, err
	}
	mine := slices.Clone(written)
	for _, key := range keys {
		p, err := from.describe(key)
		if err != nil {
			return nil, err
		}
		mine = append(mine, p)
	}
	all, err := m.collect(ctx, mine, from.count())
	if err != nil {
		return nil, err
	}
	return all, to.place(ctx, all)
}

// collect gives the head all pieces by key, each with one member that has it.
func (m *member) collect(ctx context.Context, mine []piece, count int) ([]piece, error) {
	defer m.Meter.Time(meter.Gather)()
	byMember, err := group.Gather(ctx, m.group, mine)
	if err != nil || !m.group.IsHead() {
		return nil, err
	}
	return m.byKey(byMember, count)
}

// byKey sorts the pieces of all members.
func (m *member) byKey(byMember [][]piece, count int) ([]piece, error) {
	all, found := make([]piece, count), make([]bool, count)
	for member, pieces := range byMember {
		for _, p := range pieces {
			p.member = member
			all[p.Key], found[p.Key] = p, true
		}
	}
	if key := slices.Index(found, false); key >= 0 {
		return nil, fmt.Errorf("no rank has piece %d of the %d in %s", key, count, m.File.Name)
	}
	return all, nil
}

// run is the place of the pieces From to To-1, which one member has.
type run struct {
	From, To, Member int
	At, Size         int64
}

// runsOf places the pieces from an offset on, and returns where they end. It leaves out those that are written.
func runsOf(all []piece, at int64) (runs []run, end int64) {
	for _, p := range all {
		switch n := len(runs); {
		case p.Written:
		case n > 0 && runs[n-1].Member == p.member && runs[n-1].To == p.Key:
			runs[n-1].To++
			runs[n-1].Size += p.size()
		default:
			runs = append(runs, run{p.Key, p.Key + 1, p.member, at, p.size()})
		}
		at += p.size()
	}
	return runs, at
}
