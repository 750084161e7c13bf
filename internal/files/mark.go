package files

import (
	"bytes"
	"encoding/binary"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
)

const markName = "user.halorun"

// Mark notes on a file that Halorun has written it, and returns when it was created, in ns. It
// returns nil unless the name is that of a regular file.
func Mark(name string) (created *int64) {
	st, err := os.Lstat(name)
	if err != nil || !st.Mode().IsRegular() {
		return nil
	}
	_ = unix.Setxattr(name, markName, markOf(st), 0) // not all file systems can
	return new(platform.BirthTime(name).UnixNano())
}

// IsMarked reports whether a file is unchanged since Mark.
func IsMarked(name string, st fs.FileInfo) bool {
	var mark [16]byte
	_, err := unix.Getxattr(name, markName, mark[:])
	return err == nil && bytes.Equal(mark[:], markOf(st))
}

// markOf is short enough for the inode of ext4.
func markOf(st fs.FileInfo) []byte {
	size := binary.BigEndian.AppendUint64(nil, uint64(st.Size()))
	return binary.BigEndian.AppendUint64(size, uint64(st.ModTime().UnixNano()))
}
