package ranks_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/recipe"
	"halorun/internal/storage/anywhere"
	"halorun/internal/testutil/testsample"
	"halorun/ranks"
)

// carryingJob returns a job on a grey image. If the chain has "p[", an RGB image of uint16 is its partner p.
func carryingJob(t *testing.T, chain string) ranks.Job {
	in, rgb, partner := filepath.Join(t.TempDir(), "in.pgm"), filepath.Join(t.TempDir(), "p.ppm"), filepath.Join(t.TempDir(), "p.tif")
	testImage(t, in, 67, 90, 1, 4)
	job := ranks.Job{Input: ranks.File{Name: in, Path: in}, Recipe: recipe.Recipe{Ops: strings.Fields(chain), Format: "npy"}}
	if !strings.Contains(chain, "p[") {
		return job
	}
	testImage(t, rgb, 67, 90, 3, 5)
	deep := ranks.Job{Input: ranks.File{Name: rgb, Path: rgb}, Recipe: recipe.Recipe{Ops: []string{"cast:type=uint16"}, Format: "tiff"}}
	deep.Block = 32
	must(t, os.WriteFile(partner, run(t, deep, setup{size: 1}), 0o666))
	p, err := links.DescribePartner(t.Context(), anywhere.Store{}, raster.With{Name: "p", File: partner, Shown: partner}, nil, func(string) bool { return false })
	must(t, err)
	job.Input.With = links.Partners{p}
	job.Read.With = job.Input.With.Options()
	return job
}

// Partners that are carried through halos and decisions survive any changes and deaths of members.
func TestSameBytesWhileCarrying(t *testing.T) {
	testsample.SlowIfRacing(t)
	t.Parallel()
	chains := []string{
		"blur:size=9 otsu components calc:expr=b1+p[2]",
		"edges calc:expr=b1*p[1] equalize calc:expr=b1>p[3] components flip:axis=y",
		"crop:x=3,y=2,width=50 resize:width=130%,filter=cubic threshold components:by=value calc:expr=p*b1+p[1]",
		"median exec:command=a,block=20,halo=2,type=uint8,bands=1 threshold components calc:expr=b1-p[3]",
	}
	cases := uint64(len(chains))
	first := testsample.Seed(t)
	for seed := first; seed < first+cases; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			mustHaveSameTable(t, rand.New(rand.NewPCG(seed, 80)), carryingJob(t, chains[seed%uint64(len(chains))]))
		})
	}
}

// Neither a table nor trim sees the partners.
func TestPartnersAreNotMeasured(t *testing.T) {
	t.Parallel()
	with, without := withTable(t, carryingJob(t, "otsu components calc:expr=b1+0*p[1]")), withTable(t, carryingJob(t, "otsu components calc:expr=b1"))
	if !bytes.Equal(run(t, with, setup{size: 3}), run(t, without, setup{size: 1})) {
		t.Error("OUTPUT differs")
	}
	if got, want := content(t, with.Table.Path), content(t, without.Table.Path); !bytes.Equal(got, want) {
		t.Errorf("got\n%.300s\nwant\n%.300s", got, want)
	}
	crop := func(formula string) string {
		job := carryingJob(t, "threshold:value=163 trim calc:expr="+formula)
		job.Read.MaxPixels = 1 << 30
		return inspect(t, job).Ops[1]
	}
	if got, want := crop("p[1]"), crop("b1"); got != want {
		t.Errorf("trim became %s, want %s", got, want)
	}
}
