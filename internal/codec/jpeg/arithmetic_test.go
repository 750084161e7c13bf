package jpeg

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Arithmetic-coded files have the samples of djpeg, also if they are cut short. Undamaged ones are accepted
// by strict reading.
func TestArithmetic(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(r *rapid.T) {
		p := scene(r, sizes.Draw(r, "width"), sizes.Draw(r, "height"), 3)
		args := slices.DeleteFunc(cjpegOptions(r), func(arg string) bool { return arg == "-optimize" }) // it is for Huffman codes
		args = append(args, "-arithmetic")
		file := run(t, p.pnm(), "cjpeg", args...)
		got, err := strictly(file)
		if err != nil {
			r.Fatal(args, err)
		}
		same(t, fmt.Sprint(args), got, djpeg(t, file, 1))
		by := by.Draw(r, "by")
		if got, err = decodedAt(file, by, 7); err != nil {
			r.Fatal(args, err)
		}
		same(t, fmt.Sprint(args, " at 1/", by), got, djpeg(t, file, by))

		args[1] = "100" // with coarser tables, invalid data gives values that overflow in djpeg
		file = run(t, p.pnm(), "cjpeg", args...)
		data := bytes.Index(file, []byte{0xff, markerSOS}) + 14
		file = file[:rapid.IntRange(min(data, len(file)-1), len(file)-1).Draw(r, "bytes")]
		want := djpegDamaged(t, file)
		if want == nil {
			return
		}
		if got, err = decoded(file, 7); err != nil {
			r.Fatal("cut", args, err)
		}
		if !bytes.Equal(got.data, want.data) && overflows(t, file, want) {
			return
		}
		same(t, fmt.Sprint("cut ", args), got, want)
	})
}
