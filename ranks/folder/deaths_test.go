package folder_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"halorun/internal/testutil/testsample"
	"halorun/ranks/checkpoint"
	"halorun/ranks/folder"
)

// TestDeathsDoNotMatter checks the law of epochs and of the journal: every image is computed
// once, with the same bytes, whichever members are lost at any time, and even if the whole job is
// stopped and resumed by other members.
func TestDeathsDoNotMatter(t *testing.T) {
	t.Parallel()
	cases := uint64(40)
	if testing.Short() {
		cases = 10
	}
	first := testsample.Seed(t)
	p := newPhotos(t, "blur:size=3", "edges:low=20,high=60")
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 78))
			out, log := t.TempDir(), journalFile(t)
			private := rng.IntN(3) == 0
			for try := range 3 {
				size := 1 + rng.IntN(4)
				s := setup{
					size: size, head: rng.IntN(size + 1), threads: 1 + rng.IntN(2), hosts: 1 + rng.IntN(3), onlyHeadReads: private,
					large: []int64{folder.DefaultLarge, 3000, 1000}[rng.IntN(3)],
				}
				a := p.begin(t, s, out, log, func(j *folder.Job) {
					switch seed % 16 {
					case 0:
						j.Checkpoint.Mode = checkpoint.All
					case 1:
						j.Checkpoint.Every = time.Millisecond
					case 2:
						j.ImageMemory = 5 << 20 // one image at a time
					case 3:
						j.ImageMemory = 1 // makes all images large
					}
				})
				a.dispatcher.End()
				deaths := rng.IntN(5)
				a.steps = func(int) int64 {
					deaths--
					if deaths < 0 {
						return 0
					}
					return 1 + rng.Int64N(1<<rng.IntN(7))
				}
				if try < 2 && rng.IntN(2) == 0 { // stop the whole job
					a.limit = time.Duration(1+rng.IntN(40)) * time.Millisecond
				}
				if err := a.run(); err != nil {
					t.Fatal(err)
				}
				if a.done {
					break
				}
			}
			p.check(t, out, log)
		})
	}
}

// TestPoison checks the law of blame: an image that ends its rank fails for this reason, and no
// other image fails. With -short it checks a third of the cases.
func TestPoison(t *testing.T) {
	t.Parallel()
	p := newPhotos(t, "blur:size=3")
	poisons := []map[string]int64{{"a.ppm": 67 * 90}, {"a.ppm": 67 * 90, "sub/deep er/f.ppm": 300 * 200}, {"sub/b.ppm": 64 * 5, "sub/deep er/f.ppm": 300 * 200}}
	turn := int(testsample.Seed(t) % 3)
	for n := 1; n <= 3; n++ {
		for k, s := range []setup{
			{size: n, head: 0, threads: 3, large: folder.DefaultLarge}, {size: n, head: n, threads: 1, large: 3000, hosts: 2, onlyHeadReads: true},
			{size: n, head: n - 1, threads: 2, large: 3000},
		} {
			for i, poison := range poisons {
				if testing.Short() && (n+k+i+turn)%3 != 0 {
					continue
				}
				t.Run(fmt.Sprintf("%+v %d", s, i), func(t *testing.T) {
					t.Parallel()
					p := p.poisoned(poison)
					out, log := t.TempDir(), journalFile(t)
					a := p.begin(t, s, out, log, func(j *folder.Job) { j.Patience = folder.DefaultPatience })
					a.dispatcher.End()
					if err := a.run(); err != nil {
						t.Fatal(err)
					}
					if want := 1 + len(poison); a.losses < want {
						t.Errorf("%d members were lost, want at least %d", a.losses, want)
					}
					p.check(t, out, log)
				})
			}
		}
	}
}
