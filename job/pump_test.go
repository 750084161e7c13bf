package job

import (
	"cmp"
	"testing"

	"halorun/internal/files"
	"halorun/internal/files/filestest"
)

func TestStreamReportsAnErrorAtClose(t *testing.T) {
	p, err := newPump(filestest.OnFullShare(t))
	if err != nil {
		t.Fatal(err)
	}
	defer p.close()
	_, err = p.out.WriteString("P5")
	if err = cmp.Or(err, p.flush(t.Context())); !files.IsFull(err) {
		t.Errorf("the stream ends with %v", err)
	}
}
