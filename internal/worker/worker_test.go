package worker

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"halorun/internal/codec/npy"
	"halorun/internal/testutil/testfacts"
	"halorun/internal/testutil/testsample"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

const testPython = "/usr/bin/python3"

func newPool(t testing.TB) *Pool {
	p := NewPool(Config{Python: testPython, Files: make(map[string][]byte)}, Place{Host: "node7", Rank: 5, LocalRank: 1, LocalSize: 2, Threads: 3})
	t.Cleanup(p.Close)
	return p
}

// python adds a file to the pool. The file does not exist on this host.
func python(t testing.TB, p *Pool, source string) kernels.UserCode {
	testsample.Need(t, "python:numpy")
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
	b.Info = Info{X: 1024, Y: 2048, ImageWidth: 5000, ImageHeight: 4000, Name: "ü.tif"}
	return b
}

func call(t testing.TB, p *Pool, code kernels.UserCode, b Block) ([]byte, error) {
	result := make([]byte, ResultBytes(code, b))
	_, err := p.Call(t.Context(), code, []Block{b}, [][]byte{result})
	return result, err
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
				found, err := p.Try(t.Context(), code, b)
				if code.Type, code.Bands = found.Type, found.Bands; err != nil || code.Type != sample || code.Bands != b.Bands {
					t.Fatalf("%s, %v %v: the trial found %v, %d bands, %v", code.Op, s, sample, code.Type, code.Bands, err)
				}
				if got, err := call(t, p, code, b); err != nil || !bytes.Equal(got, b.Samples) {
					t.Fatalf("%s, %v %v: the result differs: %v", code.Op, s, sample, err)
				}
			}
		}
	}
}

func wantError[E error](t *testing.T, err error, facts ...string) {
	t.Helper()
	if _, ok := errors.AsType[E](err); !ok {
		t.Fatalf("got %v, want a %T", err, *new(E))
	}
	if !testfacts.States(errors.New(strings.ReplaceAll(err.Error(), "\n", " ")), append(facts, "node7")...) || strings.Contains(err.Error(), "<halorun>") {
		t.Errorf("want %q in: %v", facts, err)
	}
}

// One interpreter serves all cases, so each error must leave the streams in step.
func TestResultsAndErrors(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, `from __future__ import annotations
import dataclasses, os, pickle, sys, numpy as np
@dataclasses.dataclass
class Model:
    size: int = 1
pickle.dumps(Model())
calls = []
def run(b, *, info):
    calls.append(b)
    os.write(1, b""), print(end=""), sys.stdin.read()
    return eval(info.args)
if __name__ == "__main__":
    sys.exit(1)
`)
	code.Halo = 1
	b := Block{Height: 3, Width: 4, Bands: 1, Samples: []byte{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, Info: Info{X: 1024, Y: 2048, Name: "ü.tif", Nodata: "99"}}
	calls := 0
	for expression, facts := range map[string]string{
		"1 / 0": "ZeroDivisionError eval(info.args) model.py", "sys.exit(77)": "SystemExit 77", "None": "None", "b, b": "tuple",
		"b[1:-1, 1:-1]": "halo 3 4", "np.stack([b, b])": "moveaxis", "b.ravel()": "12", "b[0, 0]": "3 4", "b[:0]": "0 4",
		"b * 1j": "complex128", "b.astype(str)": "U3", "b.astype('f4')": "float32 uint8", "np.dstack([b, b])": "2 1",
	} {
		code.Args = expression
		_, err := call(t, p, code, b)
		wantError[*Error](t, err, append(strings.Fields(facts), "1024", "2048")...)
		calls++
	}
	code.Args, code.Type = "b.astype('i8') + 2**31 - 11", dtype.Int32
	_, err := call(t, p, code, b)
	wantError[*Error](t, err, "2147483648")
	code.Args, code.Type = fmt.Sprintf("b * 0 + (len(calls) == %d and calls[0] is not b)", calls+2), dtype.Uint8
	if got, err := call(t, p, code, b); err != nil || got[0] != 1 {
		t.Errorf("the interpreter has lost its state: %v, %v", got, err)
	}
	for _, c := range []struct {
		expression string
		result     dtype.Type
		at5        float64
	}{
		{"b > 4", dtype.Uint8, 1}, {"-b.astype('i8')", dtype.Int32, -5}, {"b.astype('>u8')", dtype.Uint32, 5},
		{"(b / -4).astype('f2')", dtype.Float32, -1.25}, {"(b * 2.0**-24).astype('f2')", dtype.Float32, 5 * 0x1p-24},
		{"b.astype('>i2')[..., None]", dtype.Int16, 5}, {"b[::-1, ::-1]", dtype.Uint8, 6}, {"b.tolist()", dtype.Int32, 5},
		{"np.add(b, 1, out=b)", dtype.Uint8, 6},
		{"np.full(b.shape, info.x + info['y'] + len(info.name) + info.nodata)", dtype.Float64, 1024 + 2048 + 5 + 99},
		{"b * 0 + int(os.environ['HALORUN_LOCAL_RANK'])", dtype.Uint8, 1},
	} {
		code.Args, code.Type = c.expression, c.result
		if got, err := call(t, p, code, b); err != nil || c.result.At(got, 5) != c.at5 {
			t.Errorf("%s: got %v, %v; want %v", c.expression, got, err, c.at5)
		}
	}
	code.Type = dtype.Int32
	for expression, mask := range map[string][]byte{
		"np.ma.masked_greater(np.where(b == 9, 2**40, b.astype('i8')), 99)": {0, 2}, "np.ma.array(b, 'i4')": {},
		"np.ma.masked_equal(np.asfortranarray(b, 'i4'), 1)": {2, 0},
	} {
		code.Args = expression
		if got, err := p.Call(t.Context(), code, []Block{b}, [][]byte{make([]byte, 4*12)}); err != nil || !got[0].Masked || !bytes.Equal(got[0].Mask, mask) {
			t.Errorf("%s: got %+v, %v; want the mask %v", expression, got, err, mask)
		}
	}
	for source, facts := range map[string]string{
		"import absent_module": "absent_module --python", "x = 1\ndef f(:": "SyntaxError 2", "": "def",
		"from os import getcwd\ndef one(b): pass\ndef two(b): pass": "one two",
	} {
		wantError[*StartError](t, p.Start(t.Context(), []kernels.UserCode{python(t, p, source)}), strings.Fields(facts)...)
	}
	wantError[*StartError](t, p.Start(t.Context(), []kernels.UserCode{python(t, p, "import os; os._exit(9)")}), "9")
	p = NewPool(Config{Python: "/absent/python"}, Place{Host: "node7"})
	wantError[*StartError](t, p.Start(t.Context(), []kernels.UserCode{code}), "/absent/python", "--python")
}

func header(descr, fortran, shape string) string {
	text := fmt.Sprintf("{'descr': '%s', 'fortran_order': %s, 'shape': (%s)}", descr, fortran, shape)
	return npy.Magic + "\x02\x00" + string([]byte{byte(len(text)), 0, 0, 0}) + text
}

func TestPrograms(t *testing.T) {
	t.Parallel()
	p, dir := newPool(t), t.TempDir()
	b := Block{Height: 2, Width: 3, Bands: 1, Samples: []byte("abcdef"), Info: Info{X: 7, Nodata: "nan"}}
	once := fmt.Sprintf("head -c %d", len(npy.Begin(b.Type, 2, 3, 1))+len(b.Samples))
	answering := func(name, answer string) string {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(answer), 0o600); err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf("%s >/dev/null; cat %s/%s", once, dir, name)
	}
	for _, line := range []string{
		once + "; cat $HALORUN_INFO >/dev/null", answering("fortran", header("|u1", "True", "2, 3")+"adbecf"),
		fmt.Sprintf("cd %s; mkdir 1 2>&- && kill -KILL $$; mkdir 2 2>&- && exit 3; cat", dir),
		fmt.Sprintf("%s >%s/in; cat $HALORUN_INFO >%[2]s/info; cat %[2]s/in", once, dir),
	} {
		for range attempts + 1 {
			if got, err := call(t, p, command(line), b); err != nil || !bytes.Equal(got, b.Samples) {
				t.Fatalf("%s: got %q, %v", line, got, err)
			}
		}
	}
	var info map[string]any
	if text, _ := os.ReadFile(dir + "/info"); json.Unmarshal(text, &info) != nil || info["x"] != 7.0 || info["nodata"] != "nan" {
		t.Errorf("the info is %q", text)
	}
	for line, facts := range map[string]string{
		"printf '%s%s' H i; sleep 600": "Hi stderr", "printf '%s%s' last words >&2; kill -SEGV $$": "SIGSEGV lastwords", "true": "0",
		answering("text", header("<U2", "False", "")+"\xe4\x00\x00\x00\xf6\x00\x00\x00"): "äö",
		answering("huge", header("<f8", "False", "2, 3, 2000000000")) + "; sleep 600":    "2000000000",
	} {
		_, err := call(t, p, command(line), b)
		wantError[*Error](t, err, strings.Fields(facts)...)
	}
	_, err := call(t, p, command("absent-program 2>&-"), b)
	wantError[*StartError](t, err, "127")

	twice := command(answering("twice", strings.Repeat(header("|u1", "False", "2, 3")+"abcdef", 2)) + "; sleep 600")
	if _, err = call(t, p, twice, b); err == nil {
		_, err = call(t, p, twice, b)
	}
	wantError[*Error](t, err)

	deaf := command("sleep 600")
	deaf.Timeout = 20 * time.Millisecond
	_, err = call(t, p, deaf, randomBlock(2000, 2000, 1, dtype.Uint8))
	wantError[*Error](t, err, "20ms")
}

func FuzzAnswer(f *testing.F) {
	f.Add([]byte(header(">i8", "True", "2, 3, 1") + strings.Repeat("\x00", 48)))
	f.Add([]byte(header("<U1", "False", "") + "a\x00\x00\x00"))
	f.Add([]byte(header("<i4", "False", "2, 3") + strings.Repeat("x", 24)))
	f.Add([]byte(header("<f2", "True", "2, 2, 3") + strings.Repeat("x", 24)))
	f.Fuzz(func(_ *testing.T, stream []byte) {
		for _, returns := range []string{kernels.ReturnsPixels, kernels.ReturnsLabels, kernels.ReturnsRows} {
			for _, batch := range []int{0, 2} {
				a := answer{code: kernels.UserCode{Type: dtype.Int32, Bands: 1, Returns: returns, Batch: batch}}
				for range max(1, batch) {
					a.blocks, a.results = append(a.blocks, Block{Height: 2, Width: 3}), append(a.results, make([]byte, 24))
				}
				_ = a.read(bufio.NewReader(bytes.NewReader(stream)), new([]byte)) // it must not panic
			}
		}
	})
}

func BenchmarkIdentity(b *testing.B) {
	cpu := func() (seconds float64) {
		for _, who := range []int{syscall.RUSAGE_SELF, syscall.RUSAGE_CHILDREN} {
			var u syscall.Rusage
			_ = syscall.Getrusage(who, &u)
			seconds += time.Duration(u.Utime.Nano() + u.Stime.Nano()).Seconds()
		}
		return seconds
	}
	for _, op := range []string{"python", "exec"} {
		for _, side := range []int{32, 1024, 2048} {
			b.Run(fmt.Sprint(op, "/", side), func(b *testing.B) {
				p, code, block := newPool(b), command("cat"), randomBlock(side, side, 1, dtype.Uint8)
				if op == "python" {
					code = python(b, p, identity)
				}
				before := cpu()
				result, err := call(b, p, code, block)
				b.SetBytes(int64(len(result)))
				for b.Loop() && err == nil {
					_, err = p.Call(b.Context(), code, []Block{block}, [][]byte{result})
				}
				p.Close()
				if err != nil {
					b.Fatal(err)
				}
				b.ReportMetric(float64(b.N*len(result))/1e6/(cpu()-before), "MB/CPU-s") // including the start
			})
		}
	}
}

func TestWorkingDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for given, line := range map[string]string{dir: "[ . -ef '" + dir + "' ] && cat", filepath.Join(dir, "absent"): "cat"} {
		p := newPool(t)
		p.config.Dir = given
		if _, err := call(t, p, command(line), randomBlock(2, 3, 1, dtype.Uint8)); err != nil {
			t.Errorf("in %s: %v", given, err)
		}
	}
}
