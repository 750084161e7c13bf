package worker

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// batchOf returns n copies of a block side by side. The first sample of each is its index.
func batchOf(n int, b Block) (blocks []Block) {
	for i := range n {
		b.X, b.Y, b.Samples = 100*(i+1), 7, slices.Clone(b.Samples)
		b.Samples[0] = byte(i)
		blocks = append(blocks, b)
	}
	return blocks
}

func callBatch(t testing.TB, p *Pool, code kernels.UserCode, blocks []Block) (results [][]byte, returned []Result, err error) {
	for _, b := range blocks {
		results = append(results, make([]byte, ResultBytes(code, b)))
	}
	returned, err = p.Call(t.Context(), code, blocks, results)
	return results, returned, err
}

// One interpreter serves all cases, so each error must leave the streams in step.
func TestBatches(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, "import numpy as np\ndef run(b, info, dark=None, flat=None): return eval(info.args, {'np': np, **locals()})")
	code.Batch = 2000
	small := Block{Height: 1, Width: 3, Bands: 1, Samples: []byte{0, 5, 6}}

	t.Run("a batch equals its blocks", func(t *testing.T) {
		cat, asList := command("cat"), code
		cat.Batch, code.Args, asList.Args = code.Batch, "b", "[b[i] for i in range(len(info.x))]"
		for _, code := range []kernels.UserCode{cat, code, asList} {
			for _, blocks := range [][]Block{batchOf(1, small), batchOf(3, randomBlock(201, 99, 3, dtype.Uint16)), batchOf(1024+1, small)} {
				found, err := p.Try(t.Context(), code, blocks[0])
				code.Type, code.Bands = found.Type, found.Bands
				results, _, callErr := callBatch(t, p, code, blocks)
				if err != nil || callErr != nil || !slices.EqualFunc(results, blocks, func(r []byte, b Block) bool { return bytes.Equal(r, b.Samples) }) {
					t.Errorf("%s %s, %d blocks: %v, %v", code.Op, code.Args, len(blocks), err, callErr)
				}
			}
		}
	})

	t.Run("partners", func(t *testing.T) {
		code.Args = "(b + dark + flat + 100 * info.partners.flat.missing + info.x[:, None, None] // 100 + info.y[1]).astype('u1')"
		results, _, err := callBatch(t, p, code, batchOf(2, blockWithPartners()))
		if got := fmt.Sprint(results, err); got != "[[61 114] [63 115]] <nil>" {
			t.Error(got)
		}
	})

	t.Run("masks", func(t *testing.T) {
		for _, code.Args = range []string{"np.ma.masked_equal(b, 1)", "[b[0], np.ma.masked_equal(b[1], 1)]"} {
			_, got, err := callBatch(t, p, code, batchOf(2, small))
			if err != nil || !got[0].Masked || len(got[0].Mask) != 0 || !bytes.Equal(got[1].Mask, []byte{1}) {
				t.Errorf("%s: %+v, %v", code.Args, got, err)
			}
		}
	})

	t.Run("labels", func(t *testing.T) {
		code := code
		code.Returns = kernels.ReturnsLabels
		cases := map[string]string{
			"b > 0": "0 1 1 1 1 1", "np.ma.masked_equal(b, 5)": "0 0 6 1 0 6", "b[..., None]": "0 5 6 1 5 6",
			"b.astype('i8') << 29":                           "0 2684354560 3221225472 536870912 2684354560 3221225472",
			"b.astype('u8') << np.uint64(30)":                "0 1 2 1 2 3",
			"b.astype('f4') * 2**30":                         "0 1 2 1 2 3",
			"[b[0].astype('u8'), b[1].astype('i8') + 2**62]": "0 5 6 1 2 3",
		}
		for name := range strings.FieldsSeq("u1 i1 u2 >i2 u4 i4 u8 i8 f2 f4 f8") {
			cases["b.astype('"+name+"')"] = "0 5 6 1 5 6"
		}
		for expression, want := range cases {
			code.Args = expression
			results, returned, err := callBatch(t, p, code, batchOf(2, small))
			if got := fmt.Sprint(dtype.View[uint32](slices.Concat(results...))); err != nil || got != "["+want+"]" || returned[1].Masked || returned[1].Type != dtype.Uint32 {
				t.Errorf("%s: %s, %+v, %v", expression, got, returned, err)
			}
		}
	})

	t.Run("rows", func(t *testing.T) {
		code := code
		code.Returns = kernels.ReturnsRows
		for batched, single := range map[string]string{"b[:, 0]": "b[0]", "list(b[:, 0])": "b[0]", "None": "None", "{'a': b[:, 0, 0]}": "{'a': b[0, 0]}"} {
			blocks, one := batchOf(3, small), code
			code.Args, one.Args, one.Batch = batched, single, 0
			got, err := p.Call(t.Context(), code, blocks, nil)
			for i, b := range blocks {
				want, oneErr := p.Try(t.Context(), one, b)
				if err != nil || oneErr != nil || !bytes.Equal(got[i].Rows, want.Rows) {
					t.Fatalf("%s, block %d: %+v, %v; alone %+v, %v", batched, i, got, err, want, oneErr)
				}
			}
		}
	})

	for _, c := range []struct{ returns, expression, facts string }{
		{"", "1 / 0", "ZeroDivisionError 3 100 300"}, {"", "b[0]", "batch, first axis"}, {"", "[b[0]]", "1 3 batch"},
		{"", "[b[0], None, b[2]]", "None 200"}, {"", "[b[0], b[1], b[2].T]", "same"}, {"", "np.stack([b, b], 1)", "moveaxis"},
		{"labels", "np.where(b == 1, -4, b)", "-4 200"}, {"labels", "b / 2", "2.5"}, {"labels", "b * np.nan", "NaN"},
		{"labels", "np.stack([b, b], -1)", "band"},
		{"rows", "b[:2, 0]", "2 3 batch"}, {"rows", "1.5", "float"}, {"rows", "{'score': [1]}", "score"},
	} {
		code.Returns, code.Args = c.returns, c.expression
		_, _, err := callBatch(t, p, code, batchOf(3, small))
		wantError[*Error](t, err, strings.Fields(c.facts)...)
	}
}

func TestProgramsAnswerBatches(t *testing.T) {
	t.Parallel()
	p, dir := newPool(t), t.TempDir()
	blocks := batchOf(2, Block{Height: 1, Width: 3, Bands: 1, Samples: make([]byte, 3)})
	code := command(fmt.Sprintf("cd %s; head -c %d >/dev/null; cat $HALORUN_INFO >info; cat answer", dir, len(npy.BeginShape(dtype.Uint8, []int{2, 1, 3}))+6))
	code.Batch = 4
	answering := func(answer string) ([][]byte, []Result, error) {
		if err := os.WriteFile(filepath.Join(dir, "answer"), []byte(answer), 0o600); err != nil {
			t.Fatal(err)
		}
		return callBatch(t, p, code, blocks)
	}
	if got, _, err := answering(header("|u1", "True", "2, 1, 3") + "adbecf"); err != nil || fmt.Sprintf("%s", got) != "[abc def]" {
		t.Errorf("%q, %v", got, err)
	}
	var info struct{ X, Y []int }
	if text, _ := os.ReadFile(dir + "/info"); json.Unmarshal(text, &info) != nil || fmt.Sprint(info) != "{[100 200] [7 7]}" {
		t.Errorf("the info is %q", text)
	}
	code.Returns = kernels.ReturnsRows
	if _, got, err := answering(header(">i2", "False", "2, 2") + "abcdefgh"); err != nil || !bytes.Equal(got[1].Rows, encodeVector(kernels.UserCode{}, dtype.Int16, []byte("fehg"))) {
		t.Errorf("%+v, %v", got, err)
	}
	_, _, err := answering(header("|u1", "False", "2,") + "ab")
	wantError[*Error](t, err, "vector")
}
