package worker

import (
	"bytes"
	"crypto/subtle"
	"fmt"
	"math/rand/v2"
	"testing"

	"halorun/internal/shared"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// meddler does what its args say, as in "thread:write:flat". A late deed waits for the next call.
const meddler = `import os, threading, zlib
kept, pending = [], []

def act(deed, array):
    if deed == "keep":
        kept.append((array, array.copy()))
    elif deed == "resize":
        array.resize((2 * len(array), array.shape[1]), refcheck=False)
    else:
        array += 1

def start(who, deed, array):
    if who == "self":
        return act(deed, array)
    if who.endswith("fork"):
        wait, go = os.pipe()
        before = zlib.crc32(array)
        if not (pid := os.fork()):
            os.read(wait, 1)
            changed = zlib.crc32(array) != before
            act(deed, array)
            os._exit(changed)
        def finish():
            os.write(go, b".")
            assert os.waitpid(pid, 0)[1] == 0, "the array of a fork has changed"
            os.close(wait), os.close(go)
        return pending.append(finish) if who == "latefork" else finish()
    thread = threading.Thread(target=act, args=(deed, array))
    if who == "latethread":
        pending.append(thread.start)
    else:
        thread.start()  # it races with the return
    pending.append(thread.join)

def run(block, flat, info):
    while pending:
        pending.pop(0)()
    assert all((array == copy).all() for array, copy in kept), "a kept array has changed"
    del kept[:-9]
    assert block.flags.owndata and flat.flags.owndata

    arrays, result = {"block": block, "flat": flat}, block ^ flat
    for who, deed, name in (word.split(":") for word in info.args.split()):
        if deed == "return":
            arrays[name][:] = result
            result = arrays[name]
        elif deed == "widen":
            result = result.astype("i8")
        else:
            start(who, deed, arrays[name])
    if "self:write" in info.args and not os.path.exists(info.name):
        os.mkdir(info.name)
        os.kill(os.getpid(), 9)  # the repeated call needs the rank's samples
    return result
`

// Whatever a function and its threads and forks do with their arrays, each call gets exactly its
// samples. The rank's stay as they are, and so do those that the function keeps.
func TestFunctionsOwnTheirBlocks(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, meddler)
	code.Function, code.Type = "run", dtype.Int32
	b := randomBlock(150, 151, 1, code.Type)
	size := len(b.Samples)
	b.With = kernels.Partners{{Name: "flat", Pixel: kernels.Pixel{Type: code.Type}, Bands: 1}}
	b.Samples, b.Name = shared.Get(2*size), t.TempDir()+"/died"
	result, want := shared.Get(size), make([]byte, size)

	random := rand.NewChaCha8([32]byte{byte(testsample.Seed(t))})
	draw := func(words ...string) string { return words[rand.New(random).IntN(len(words))] }
	for i := range 200 {
		code.Args = ""
		for _, array := range []string{"block", "flat"} {
			who := draw("self", "thread", "latethread", "fork", "latefork")
			code.Args += fmt.Sprintf("%s:%s:%s ", who, draw("keep", "write", "resize", "return", "widen"), array)
		}
		random.Read(b.Samples)
		subtle.XORBytes(want, b.Samples[:size], b.Samples[size:])
		given := bytes.Clone(b.Samples)

		if _, err := p.Call(t.Context(), code, []Block{b}, [][]byte{result}); err != nil {
			t.Fatalf("call %d, %q: %v", i, code.Args, err)
		}
		if !bytes.Equal(result, want) {
			t.Fatalf("call %d, %q: the function has got other samples", i, code.Args)
		}
		if !bytes.Equal(b.Samples, given) {
			t.Fatalf("call %d, %q: the rank's samples have changed", i, code.Args)
		}
	}
	if shares := p.slots[program{}].signatureOf(code).Shares; shares != (shared.Find(result) != nil) {
		t.Errorf("the interpreter shares memory: %v", shares)
	}
}
