package shared

import (
	"bytes"
	"runtime"
	"syscall"
	"testing"
)

// The file has the bytes of each buffer, and gives up its pages after the buffer's last use.
func TestFileFollowsBuffers(t *testing.T) {
	if file() == nil {
		t.Skip("this system shares no memory")
	}
	for i := range 50 {
		b := Get(Least + i*9001)[i:]
		copy(b, bytes.Repeat([]byte{byte(i)}, len(b)))
		runtime.GC()
		place, inFile := Find(b), make([]byte, len(b))
		if _, err := file().ReadAt(inFile, place.Offset+int64(place.At)); err != nil || !bytes.Equal(inFile, b) {
			t.Fatalf("buffer %d differs from the file: %v", i, err)
		}
		if Find(inFile) != nil {
			t.Fatal("other memory counts as shared")
		}
	}
	for range 1000 {
		runtime.GC()
		if info, _ := file().Stat(); info.Sys().(*syscall.Stat_t).Blocks == 0 {
			return
		}
	}
	t.Error("the file keeps its pages")
}
