package parquet

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"halorun/internal/table"
)

func write(t testing.TB, to io.Writer, lines []byte, times int) {
	rows, err := table.Scan(t.Context(), func(yield func(io.Reader) bool) {
		for i := 0; i < times && yield(bytes.NewReader(lines)); i++ {
		}
	})
	if err == nil {
		err = Write(t.Context(), to, rows)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// describe returns the columns of the file for some lines, and then its rows.
func describe(t *testing.T, lines string) string {
	var b bytes.Buffer
	write(t, &b, []byte(lines), 1)
	f, err := parquet.OpenFile(bytes.NewReader(b.Bytes()), int64(b.Len()))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, field := range f.Schema().Fields() {
		fmt.Fprintf(&text, "%s:%s ", field.Name(), field.Type())
	}
	rows := make([]parquet.Row, f.NumRows())
	_, _ = parquet.NewReader(f).ReadRows(rows) // missing rows show
	for _, row := range rows {
		fmt.Fprint(&text, []parquet.Value(row))
	}
	return text.String()
}

func vector(elements any) []byte {
	b, _ := binary.Append(nil, binary.LittleEndian, elements)
	return table.AppendVector(nil, b)
}

func TestTypesAndOrder(t *testing.T) {
	for lines, want := range map[string]string{
		"#int64 0 0 y,float64 0 0 x,outline 0 9 \n": "y:INT(64,true) x:DOUBLE ",
		"=text 0 -2 picture,'1%2C\n#uint64 0 0 u,bool 0 0 b.c,float32 0 0 a,null 0 0 n\n7,true,0.5,\n,,inf,\n": "picture:STRING u:INT(64,false) b.c:BOOLEAN a:FLOAT n:DOUBLE " +
			"[1, 7 true 0.5 <null>][1, <null> <null> +Inf <null>]",
		"#int64 0 0 a\n1\n#float32 0 0 a\n0.25\n": "a:DOUBLE [1][0.25]",
		fmt.Sprintf("#float32 2 0 v\n%s\n\n#int64 2 0 v\n%s\n", vector([]float32{0.5, float32(math.NaN())}), vector([]int64{-1, 2})): "v:LIST [0.5 NaN][<null>][-1 2]",
	} {
		if got := describe(t, lines); got != want {
			t.Errorf("%q gives %q", lines, got)
		}
	}
}

func BenchmarkWrite(b *testing.B) {
	vectors, objects := []byte("#int64 0 0 x,float32 1024 0 v\n"), []byte("label,area,centroid_x,centroid_y,mean_1\n")
	for i := range 1000 {
		v := make([]float32, 1024)
		for k := range v {
			v[k] = rand.Float32()
		}
		vectors = fmt.Appendf(vectors, "%d,%s\n", i, vector(v))
		objects = fmt.Appendf(objects, "%d,%d,%v,%v,%v\n", i, rand.IntN(999), 1+rand.Float64(), 1+rand.Float64(), 1+rand.Float64())
	}
	for name, lines := range map[string][]byte{"vectors": vectors, "objects": objects} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(50 * int64(len(lines)))
			for b.Loop() {
				write(b, io.Discard, lines, 50)
			}
		})
	}
}
