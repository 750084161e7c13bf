package folder_test

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/testutil/testsample"
	"halorun/internal/worker"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/ranks/folder"
)

// namer writes the initials of a batch into the result of each image. It fails on the image m.
type namer struct{}

func (namer) Start(context.Context, []kernels.UserCode) error { return nil }

func (n namer) Try(ctx context.Context, code kernels.UserCode, b worker.Block) (worker.Result, error) {
	_, err := n.Call(ctx, code, []worker.Block{b}, nil)
	return worker.Result{Type: dtype.Uint8, Bands: 1}, err
}

func (namer) Call(_ context.Context, _ kernels.UserCode, blocks []worker.Block, results [][]byte) ([]worker.Result, error) {
	initials := ""
	for _, b := range blocks {
		initials += b.Name[:1]
	}
	if strings.Contains(initials, "m") {
		return nil, &worker.Error{Text: "bad image"}
	}
	for _, r := range results {
		copy(r, "<"+initials+">")
	}
	return make([]worker.Result, len(blocks)), nil
}

// lettered returns the images a to r. b and d have another shape, and f is damaged.
func lettered(t *testing.T) *photos {
	p := &photos{dir: t.TempDir(), ops: []string{"invert", "exec:command=a,block=whole,batch-images=4"}}
	for c := 'a'; c <= 'r'; c++ {
		image(t, filepath.Join(p.dir, string(c)+".pgm"), 9, 5+strings.Count("bd", string(c)), 1, 1)
	}
	if err := os.Truncate(filepath.Join(p.dir, "f.pgm"), 20); err != nil {
		t.Fatal(err)
	}
	return p
}

func checkBatches(t *testing.T, out, want string) {
	t.Helper()
	for batch := range strings.FieldsSeq(want) {
		for _, c := range batch {
			got, _ := os.ReadFile(filepath.Join(out, string(c)+".pgm"))
			if !bytes.Contains(got, []byte("<"+batch+">")) {
				t.Errorf("%c is not of the batch %s: %.20q", c, batch, got)
			}
		}
	}
}

// Each image has the same batch for any ranks, threads, memory, deaths and resumes.
func TestBatchesAreFixed(t *testing.T) {
	t.Parallel()
	p, first := lettered(t), testsample.Seed(t)
	for seed := first; seed < first+6; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 103))
			out, log := t.TempDir(), journalFile(t)
			for range 2 {
				s := setup{size: 1 + rng.IntN(4), threads: 1 + rng.IntN(3), hosts: 1 + rng.IntN(2), large: 10, onlyHeadReads: rng.IntN(2) == 0}
				a := p.begin(t, s, out, log, func(j *folder.Job) {
					j.Workers, j.Patience, j.ImageMemory = namer{}, folder.DefaultPatience, 1<<rng.IntN(30)
				})
				a.dispatcher.End()
				deaths := 2
				a.steps = func(int) int64 {
					if deaths == 0 {
						return 0
					}
					deaths--
					return rng.Int64N(40)
				}
				if err := a.run(); err != nil {
					t.Fatal(err)
				}
				checkBatches(t, out, "ac bd egh ijkl n o p qr")
				for range 3 {
					os.Remove(filepath.Join(out, fmt.Sprintf("%c.pgm", 'a'+rng.IntN(18))))
				}
			}
		})
	}
}

func TestPoisonInABatch(t *testing.T) {
	t.Parallel()
	p, out := lettered(t), t.TempDir()
	p.poison = map[string]int64{"i.pgm": 1}
	s := setup{size: 2, threads: 2, large: folder.DefaultLarge}
	a := p.begin(t, s, out, journalFile(t), func(j *folder.Job) { j.Workers, j.Patience = namer{}, folder.DefaultPatience })
	a.dispatcher.End()
	if err := a.run(); err != nil {
		t.Fatal(err)
	}
	checkBatches(t, out, "ac bd egh j k l n o p qr")
}
