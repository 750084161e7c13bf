package worker

import (
	"strings"
	"testing"

	"halorun/internal/table"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// rowsModel has a stand-in for a DataFrame, which is known only by its columns.
const rowsModel = `
import collections, numpy as np
class Frame:
    def __init__(self, **columns): self.columns, self.values = list(columns), columns
    def __getitem__(self, name): return self.values[name]
def run(b, info): return eval(info.args)
`

func TestRows(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, rowsModel)
	code.Returns = kernels.ReturnsRows
	rowsOf := func(expression string) ([]byte, error) {
		code.Args = expression
		returned, err := p.Try(t.Context(), code, Block{Height: 1, Width: 3, Bands: 1, Samples: []byte{0, 5, 6}})
		return returned.Rows, err
	}
	for _, expression := range []string{"None", "[]", "{}", "b[0, :0]", "Frame(a=[])"} {
		if lines, err := rowsOf(expression); len(lines) > 0 || err != nil {
			t.Errorf("%s: %q, %v", expression, lines, err)
		}
	}
	for expression, want := range map[string]string{
		"b":                            "x,y,v1,v2,v3\n0,0,0,5,6\n",
		"b.max()":                      "x,y,v1\n0,0,6\n",
		"np.float32([0.1, np.nan])":    "x,y,v1,v2\n0,0,0.1,\n",
		"(1.5, None)":                  "x,y,v1,v2\n0,0,1.5,\n",
		"np.ma.masked_equal(b[0], 5)":  "x,y,v1,v2,v3\n0,0,0,,6\n",
		`'a,"b"\n%2C'`:                 "x,y,v\n0,0,\"a,\"\"b\"\"\n%2C\"\n",
		"{'a': '=1', 'y': 2, 3: True}": "x,y,a,3\n0,2,'=1,true\n",
		"[{'a': 1, 'e': b[0, 1:]}, {'e': None, 'a': 1e-7}]":    "x,y,a,e1,e2\n0,0,1,5,6\n0,0,0.0000001,,\n",
		"{'a': np.float32(0.1), 'b': np.uint64(2**64 - 1)}":    "x,y,a,b\n0,0,0.1,18446744073709551615\n",
		"collections.namedtuple('n', 'x a')(0.5, -np.inf)":     "x,y,a\n0.5,0,-inf\n",
		"Frame(s=np.array(['u', np.nan], object), x=b[0, 1:])": "x,y,s\n5,0,u\n6,0,\n",
		"np.array([(1, 2.5)], 'i2,f4')":                        "x,y,f0,f1\n0,0,1,2.5\n",
	} {
		lines, err := rowsOf(expression)
		if got, csvErr := table.CSV(lines); got != want {
			t.Errorf("%s: %q, %v, %v", expression, got, err, csvErr)
		}
	}
	for expression, want := range map[string]string{
		"np.ones((2, 3))":        "shape (2, 3)",
		"[{'a': 1}, {'b': 1}]":   "only in some rows",
		"[{'a': 1}, 2]":          "only some items",
		"[{'a': 1}, {'a': 'b'}]": "int64 and text",
		"{'x': b[0]}":            "a vector as x",
		"{'a': {}}":              "dict as the column 'a'",
		"{'a': 2**63}":           "int64 cannot hold",
		"{1: 0, '1': 0}":         "two columns",
		"{'v': b[0], 'v2': 0}":   "element of the vector",
	} {
		if _, err := rowsOf(expression); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s: %v", expression, err)
		}
	}
	if lines, err := rowsOf("b"); string(lines) != string(encodeVector(kernels.UserCode{}, dtype.Uint8, []byte{0, 5, 6})) {
		t.Errorf("a function differs from a program: %q, %v", lines, err)
	}
}
