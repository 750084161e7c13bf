package folder_test

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/storage/local"
	"halorun/internal/storage/storagetest"
	"halorun/internal/testutil/testsample"
	"halorun/ranks/checkpoint"
	"halorun/ranks/folder"
)

// Pyramids have the same files whether a thread or all ranks make them, wherever these can write, and whichever
// die. A later attempt computes only those that have lost a file.
func TestPyramidsSameBytes(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	p := &photos{dir: t.TempDir(), ops: []string{"blur:size=3"}}
	for i, s := range [][3]int{{67, 90, 3}, {1, 40, 1}, {50, 33, 1}} {
		image(t, fmt.Sprintf("%s/%d.pnm", p.dir, i), s[0], s[1], s[2], uint64(i))
	}
	seed := testsample.Seed(t)
	for i, format := range []string{"ome-zarr", "ome-zarr-0.4", "dzi", "cog"} {
		t.Run(format, func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			change := func(j *folder.Job) {
				j.Format, j.Block, j.Update, j.Checkpoint.Mode = format, 32, true, checkpoint.Off
			}
			var want map[string]string
			for _, s := range []setup{
				{size: 1, large: folder.DefaultLarge}, {size: 2, head: 2, hosts: 2, large: folder.DefaultLarge, onlyHeadReads: true},
				{size: 3, hosts: 2, large: 2000, onlyHeadReads: rng.IntN(2) == 0},
			} {
				out, log := t.TempDir(), journalFile(t)
				a := p.begin(t, s, out, log, change)
				deaths := 2
				if want != nil {
					a.steps = func(int) int64 {
						deaths--
						if deaths < 0 {
							return 0
						}
						return 1 + rng.Int64N(12)
					}
				}
				a.dispatcher.End()
				if err := a.run(); err != nil {
					t.Fatal(err)
				}
				got := storagetest.Tree(t, local.Store{}, out)
				maps.DeleteFunc(got, func(name, _ string) bool { return strings.HasPrefix(name, folder.TempName("")) })
				if want == nil {
					want = got
				}
				if !maps.Equal(got, want) || len(got) < 3 {
					t.Fatalf("%+v: %d files differ from %d", s, len(got), len(want))
				}
				for name := range got {
					if err := os.Remove(filepath.Join(out, name)); err != nil {
						t.Fatal(err)
					}
					break
				}
				again := p.begin(t, s, out, log, change)
				again.dispatcher.Close()
				if again.resumed != 2 {
					t.Errorf("%+v: %d pictures count as done", s, again.resumed)
				}
			}
		})
	}
}
