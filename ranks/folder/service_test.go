package folder

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// talk is a link from a member that sends some messages and is then lost.
type talk [][]byte

func (*talk) Send(context.Context, []byte) error { return nil }

func (t *talk) Recv(context.Context) ([]byte, error) {
	if len(*t) == 0 {
		return nil, errors.New("the member is lost")
	}
	next := (*t)[0]
	*t = (*t)[1:]
	return next, nil
}

// TestLostWhileSending checks that a Dispatcher survives the loss of a member that sends an output for
// which there is no file.
func TestLostWhileSending(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "file"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	d := NewDispatcher(Job{Output: dir, Temp: filepath.Join(dir, "temp")}, nil)
	defer d.Close()
	begin, err := json.Marshal(report{Kind: tellPut, Record: &Record{Out: "file/a.png", Bytes: 10}})
	if err != nil {
		t.Fatal(err)
	}
	link := talk{begin}
	d.Serve(1, &link)
	if len(link) > 0 {
		t.Error("the message was not read")
	}
}
