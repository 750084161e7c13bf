package upload

import (
	"math/rand/v2"
	"slices"
	"testing"

	"halorun/internal/storage"
)

var (
	s3   = storage.Limits{Count: 10_000, Least: 5 << 20, Most: 5 << 30}
	blob = storage.Limits{Count: 50_000, Least: 5 << 20, Most: 4000 << 20}
)

// file returns pieces of at most the given size, in runs of several members. Some are empty.
func file(rng *rand.Rand, n, members int, most int64) []Piece {
	pieces := make([]Piece, n)
	for i := range pieces {
		pieces[i].Member = i * members / n
		if i == 0 || rng.IntN(10) > 0 {
			pieces[i].Size = 1 + rng.Int64N(most)
		}
	}
	return pieces
}

// sendEarly lets each member get its pieces one by one, and returns the parts that they send.
func sendEarly(l Layout, pieces []Piece, stored []storage.Part, every int) (sent []storage.Part) {
	members := make(map[int]*Early)
	for i := 1; i < len(pieces)-1; i++ {
		e := members[pieces[i].Member]
		if e == nil {
			e = NewEarly(l, stored)
			members[pieces[i].Member] = e
		}
		for e.Add(i, pieces[i].Size); i%every == 0; {
			p, _, ok := e.Next()
			if !ok {
				break
			}
			sent = append(sent, p)
		}
	}
	return sent
}

// plan checks that the store would accept the parts, and that they make the file.
func plan(t *testing.T, l Layout, pieces []Piece, stored []storage.Part) (all []storage.Part, missing []Part) {
	t.Helper()
	all, missing, err := l.Plan(pieces, stored)
	if err != nil {
		t.Fatal(err)
	}
	offsets := []int64{0}
	for _, p := range pieces {
		offsets = append(offsets, offsets[len(offsets)-1]+p.Size)
	}
	sends := make(map[storage.Part]bool)
	for _, p := range missing {
		at := offsets[l.first(p.Number-1)]
		for _, r := range p.Runs {
			at += r.Size
			if at != offsets[r.To] || at-r.Size != offsets[r.From] || slices.ContainsFunc(pieces[r.From:r.To], func(p Piece) bool { return p.Member != r.Member }) {
				t.Fatalf("part %+v has a wrong run", p)
			}
		}
		sends[p.Part] = at == offsets[l.first(p.Number-1)]+p.Size
	}
	for _, p := range stored {
		sends[p] = true
	}
	var at int64
	for i, p := range all {
		if p.Number > l.Count || p.Size > l.Most || p.Size < l.Least && i < len(all)-1 || i > 0 && p.Number <= all[i-1].Number || offsets[l.first(p.Number-1)] != at || !sends[p] {
			t.Fatalf("part %d of %d, at byte %d: %+v", i, len(all), at, p)
		}
		at += p.Size
	}
	if at != offsets[len(pieces)] {
		t.Fatalf("%d of %d bytes", at, offsets[len(pieces)])
	}
	return all, missing
}

func TestAnyStoredPartsCanBeCompleted(t *testing.T) {
	stored, lost := 0, 0
	for seed := range uint64(500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		l := Layout{storage.Limits{Count: 1 + rng.IntN(60), Least: 1 + rng.Int64N(300), Most: 1 << 30}, 2 + rng.IntN(200)}
		pieces := file(rng, l.Pieces, 1+rng.IntN(9), 1+rng.Int64N(100))
		early := sendEarly(l, pieces, nil, 1)
		all, missing := plan(t, l, pieces, early)
		if unused := len(early) + len(missing) - len(all); unused > 1 { // the first may be too near to the header
			t.Fatalf("seed %d: %d early parts are not used", seed, unused)
		}
		// Another attempt has other members, and finds some parts of the first.
		for i, members := 0, 1+rng.IntN(9); i < len(pieces); i++ {
			pieces[i].Member = i * members / len(pieces)
		}
		if _, missing := plan(t, l, pieces, all); len(missing) > 0 {
			t.Fatalf("seed %d: %d stored parts are sent again", seed, len(missing))
		}
		some := slices.DeleteFunc(all, func(storage.Part) bool { return rng.IntN(3) == 0 })
		again := sendEarly(l, pieces, some, 1)
		if slices.ContainsFunc(again, func(p storage.Part) bool {
			return slices.ContainsFunc(some, func(s storage.Part) bool { return s.Number == p.Number })
		}) {
			t.Fatalf("seed %d: an early part replaces a stored one", seed)
		}
		all, _ = plan(t, l, pieces, slices.Concat(some, again))
		for _, p := range some {
			stored++
			if !slices.Contains(all, p) {
				lost++
			}
		}
	}
	if lost > stored/200 {
		t.Errorf("%d of %d stored parts are not used", lost, stored)
	}
}

func TestFiveTerabytes(t *testing.T) {
	for _, limits := range []storage.Limits{s3, blob} {
		for _, n := range []int{5_000, 100_001} { // rows of blocks; strips
			l, pieces := Layout{limits, n}, make([]Piece, n)
			for i := range pieces {
				pieces[i] = Piece{5e12/int64(n) + 1, i * 64 / n}
			}
			all, missing := plan(t, l, pieces, sendEarly(l, pieces, nil, n/640))
			if len(missing) > len(all)/4 {
				t.Errorf("%+v: %d of %d parts wait for the end", l, len(missing), len(all))
			}
		}
	}
	if _, _, err := (Layout{s3, 3}).Plan([]Piece{{Size: 8}, {Size: 6 << 30}, {}}, nil); err == nil {
		t.Error("a part of 6 GiB")
	}
}

func TestOnlySmallPiecesMove(t *testing.T) {
	l := Layout{s3, 3000}
	for _, most := range []int64{1 << 10, 20 << 10, 1 << 20, 20 << 20} {
		pieces := file(rand.New(rand.NewPCG(1, 0)), l.Pieces, 8, most)
		_, missing := plan(t, l, pieces, sendEarly(l, pieces, nil, 1))
		for _, p := range missing {
			for _, r := range p.Runs {
				if r.Member != p.Sender && r.Size >= l.Least {
					t.Errorf("pieces of up to %d bytes: %+v moves", most, r)
				}
			}
		}
	}
}
