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

// Stamp distinguishes the files that have had one name. Its times are in ns, and 0 if they are unknown.
type Stamp struct {
	Created int64 `json:"created,omitempty"`
	Written int64 `json:"written"`
	Size    int64 `json:"size"`
}

// StampOf returns the stamp of the file that st describes.
func StampOf(name string, st fs.FileInfo) Stamp {
	return Stamp{Created: platform.BirthTime(name).UnixNano(), Written: st.ModTime().UnixNano(), Size: st.Size()}
}

// Mark notes on a file that Halorun has written it. It returns nil unless the name is that of a regular file.
func Mark(name string) *Stamp {
	st, err := os.Lstat(name)
	if err != nil || !st.Mode().IsRegular() {
		return nil
	}
	_ = unix.Setxattr(name, markName, markOf(st), 0) // not all file systems can
	stamp := StampOf(name, st)
	if stamp.Created == 0 { // unlike Written, it cannot have been set back
		stamp.Created = platform.ChangeTime(st).UnixNano()
	}
	return &stamp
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
