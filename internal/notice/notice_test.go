package notice_test

import (
	"slices"
	"testing"

	"halorun/internal/notice"
)

func TestLines(t *testing.T) {
	depth := notice.Of("depth; bits").Use("scale", "use {}")
	alpha := notice.AlphaDropped.Of("alpha").Use("keep-alpha", "{} keeps it")
	other := notice.Of("%s", "a {} b").Use("page=2", "try {}").Advise("or not")
	for _, c := range []struct {
		list notice.List
		want []string
	}{
		{nil, nil},
		{notice.List{other}, []string{"a {} b; try option page=2; or not"}},
		{notice.List{depth}, []string{"depth; bits; use option scale"}},
		{notice.List{other, alpha}, []string{other.String(), "alpha; option keep-alpha keeps it"}},
		{notice.List{alpha, other}.Without(notice.AlphaDropped), []string{other.String()}},
		{notice.List{alpha}.About("a.tif: ").Without(notice.AlphaDropped), []string{"a.tif: " + alpha.String()}},
	} {
		if got := c.list.Lines(); !slices.Equal(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
