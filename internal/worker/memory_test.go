package worker

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"halorun/internal/shared"
	"halorun/internal/testutil/testsample"
	"halorun/kernels/dtype"
)

// Whatever a function does to its blocks, it gets the rank's samples, the rank's stay as they are,
// and so do those that it keeps.
func TestBlocksBehaveLikeCopies(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, `import os
kept = []
def run(block, info):
    assert all((part == copy).all() for part, copy in kept)
    result = block.copy()
    if "write" in info.args:
        block[77] += 1
    if "keep" in info.args:
        kept.append((block[50:].T, block[50:].T.copy()))
    if "die" in info.args and not os.path.exists(info.name):
        os.mkdir(info.name)
        os.kill(os.getpid(), 9)
    return result.astype("i8") if "wide" in info.args else result
`)
	code.Type = dtype.Int32
	b := randomBlock(150, 151, 1, code.Type)
	b.Samples, b.Name = shared.Get(len(b.Samples)), t.TempDir()+"/died"
	result := shared.Get(len(b.Samples))

	random := rand.NewChaCha8([32]byte{byte(testsample.Seed(t))})
	deeds := [20]string{"write", "keep", "write keep", "wide", "write die"}
	for i := range 200 {
		random.Read(b.Samples)
		want := bytes.Clone(b.Samples)
		code.Args = deeds[random.Uint64()%uint64(len(deeds))]
		if _, err := p.Call(t.Context(), code, []Block{b}, [][]byte{result}); err != nil {
			t.Fatalf("call %d, %q: %v", i, code.Args, err)
		}
		if !bytes.Equal(result, want) || !bytes.Equal(b.Samples, want) {
			t.Fatalf("call %d, %q: the result or the block has changed", i, code.Args)
		}
	}
	if shares := p.slots[program{}].signatureOf(code).Shares; shares != (shared.Find(result) != nil) {
		t.Errorf("the interpreter shares memory: %v", shares)
	}
}
