package job

import (
	"io"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"halorun/internal/testutil/testsample"
	"halorun/ranks/folder"
)

// A short journal on top of the long one would leave old records after the latest.
func TestJournalThatCannotShrinkIsNotOverwritten(t *testing.T) {
	fd, err := unix.MemfdCreate("journal", unix.MFD_ALLOW_SEALING|unix.MFD_CLOEXEC)
	if err != nil {
		testsample.Skip(t, "no file in memory: "+err.Error())
	}
	g := newGallery(t)
	j := &imageJournal{attempt: NewID(), file: os.NewFile(uintptr(fd), "journal")}
	defer j.close()
	for size := range int64(3) {
		g.record(j, folder.Record{In: "a", State: folder.Done, Size: size})
	}
	content := func() string {
		b, err := io.ReadAll(io.NewSectionReader(j.file, 0, 1<<20))
		g.must(err)
		return string(b)
	}
	long := content()
	_, err = unix.FcntlInt(uintptr(fd), unix.F_ADD_SEALS, unix.F_SEAL_SHRINK)
	g.must(err)

	if err := j.compact(); err == nil || content() != long {
		t.Errorf("the journal was compacted: %v", err)
	}
}
