package worker

import (
	"fmt"
	"testing"

	"halorun/kernels"
)

func TestInfoOfSeveralImages(t *testing.T) {
	a := answer{code: kernels.UserCode{Batch: 4, Images: 4, Args: "fast"}}
	a.blocks = []Block{{Info: Info{Name: "a", Page: 1, Nodata: "7"}}, {Info: Info{Name: "b", Page: 2}}}
	for key, want := range map[string]string{"name": "[a b]", "page": "[1 2]", "nodata": "[7 <nil>]", "x": "[0 0]", "args": "fast"} {
		if got := fmt.Sprint(a.info()[key]); got != want {
			t.Errorf("%s is %s; want %s", key, got, want)
		}
	}
}
