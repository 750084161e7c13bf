package kernels

import "testing"

// A call means the same as the one that states its defaults, also after it has been stored as text.
func TestDefaultsThatDependOnOtherParameters(t *testing.T) {
	for short, stated := range map[string]string{
		"brightness-contrast":              "brightness-contrast:alpha=1.5,beta=40,negative=clip",
		"brightness-contrast:beta=-10":     "brightness-contrast:alpha=1,beta=-10,negative=clip",
		"brightness-contrast:alpha=2":      "brightness-contrast:alpha=2,beta=0,negative=clip",
		"brightness-contrast:negative=abs": "brightness-contrast:alpha=1,beta=0,negative=abs",

		"blur":             "blur:size=31,sigma=0",
		"blur:sigma=2":     "blur:size=0,sigma=2",
		"unsharp:amount=2": "unsharp:size=5,amount=2",
		"unsharp:sigma=2":  "unsharp:size=0,sigma=2",
		"resize:width=5":   "resize:width=5,filter=auto",
		"exec:command=a":   "exec:command=a,in-halo=drop",
	} {
		call, want := MustParse(short)[0], MustParse(stated)[0].String()
		if got := call.String(); got != want {
			t.Errorf("%s is %s, want %s", short, got, want)
		}
		if got := MustParse(call.Open())[0].String(); got != want {
			t.Errorf("%s is stored as %s, which is %s", short, call.Open(), got)
		}
	}

	if size := MustParse("blur:size=3,sigma=2")[0].Args.Float("size"); size != 3 {
		t.Errorf("a given size became %v", size)
	}
}
