package worker

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"sync"
	"testing"

	"halorun/kernels"
	"halorun/kernels/dtype"
)

const testPython = "/usr/bin/python3"

var noNumPy = sync.OnceValue(func() error {
	return exec.Command(testPython, "-c", "import importlib.util as u; assert u.find_spec('numpy')").Run()
})

func newPool(t testing.TB) *Pool {
	p := NewPool(Config{Python: testPython, Files: make(map[string][]byte)}, Place{Host: "node7", Rank: 5, LocalRank: 1, LocalSize: 2, Threads: 3})
	t.Cleanup(p.Close)
	return p
}

// python adds a file to the pool. The file does not exist on this host.
func python(t testing.TB, p *Pool, source string) kernels.UserCode {
	if err := noNumPy(); err != nil {
		t.Skipf("%s has no NumPy: %v", testPython, err)
	}
	sum := fmt.Sprintf("%x", sha256.Sum256([]byte(source)))
	p.config.Files[sum] = []byte(source)
	return kernels.UserCode{Op: "python", Path: "/absent/model.py", Sum: sum, Bands: 1}
}

func command(line string) kernels.UserCode {
	return kernels.UserCode{Op: "exec", Command: line, Bands: 1}
}

func randomBlock(height, width, bands int, t dtype.Type) Block {
	b := Block{Height: height, Width: width, Bands: bands, Type: t, Samples: make([]byte, height*width*bands*t.Bytes())}
	_, _ = rand.NewChaCha8([32]byte{byte(height), byte(t)}).Read(b.Samples)
	b.Info = Info{X: 1024, Y: 2048, PictureWidth: 5000, PictureHeight: 4000, Name: "ü.tif"}
	return b
}

func call(t testing.TB, p *Pool, code kernels.UserCode, b Block) ([]byte, error) {
	result := make([]byte, b.Height*b.Width*code.Bands*code.Type.Bytes())
	return result, p.Call(t.Context(), code, b, result)
}

const identity = "def same(block):\n    return block\n"

func TestIdentity(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	for _, code := range []kernels.UserCode{command("cat"), python(t, p, identity)} {
		if err := p.Start(t.Context(), []kernels.UserCode{code}); err != nil {
			t.Fatal(err)
		}
		for _, sample := range []dtype.Type{dtype.Uint8, dtype.Int8, dtype.Uint16, dtype.Int16, dtype.Uint32, dtype.Int32, dtype.Float32, dtype.Float64} {
			for _, s := range [][3]int{{1, 1, 1}, {1, 7, 5}, {301, 299, 3}} {
				b := randomBlock(s[0], s[1], s[2], sample)
				var err error
				if code.Type, code.Bands, err = p.Try(t.Context(), code, b); err != nil || code.Type != sample || code.Bands != b.Bands {
					t.Fatalf("%s, %v %v: the trial found %v, %d bands, %v", code.Op, s, sample, code.Type, code.Bands, err)
				}
				if got, err := call(t, p, code, b); err != nil || !bytes.Equal(got, b.Samples) {
					t.Fatalf("%s, %v %v: the result differs: %v", code.Op, s, sample, err)
				}
			}
		}
	}
}
