package web

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyPlainEntriesAreCut(t *testing.T) {
	const entry = "<E><N>a</N><S>3</S><V>&#34;x&quot;</V><T>1971</T></E>"
	l, first := Listing{"E", "N", "S", "V", "T", "2006"}, "<L>"+entry
	plain, rest := l.CutPlain([]byte(first + entry))
	if p := plain[0]; fmt.Sprint(p.Name, p.Size, p.Tag, p.ModTime/1e9) != "a3x31536000" || string(rest) != first {
		t.Errorf("%v %s", plain, rest)
	}
	for old, odd := range map[string]string{"a": "&lt;", "a<": "a<![CDATA[b]]><", "<N": `<N b="c"`, ">3": ">0", "1971": "", "<E>": "<P/><E>"} {
		page := first + strings.Replace(entry, old, odd, 1)
		if plain, rest := l.CutPlain([]byte(page)); plain != nil || string(rest) != page {
			t.Errorf("%s: %v", page, plain)
		}
	}
}
