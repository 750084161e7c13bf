// Package memo keeps what the head has derived from files, such as checksums, for later jobs. An
// entry that is missing, damaged or cannot be written only costs time.
package memo

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"halorun/internal/files"
	"halorun/internal/platform"
)

// The entries that were used last stay, up to both limits.
const keptEntries, keptBytes = 1000, 64 << 20

// Folder returns the folder of the entries, or "" if the user has no cache.
func Folder() string {
	cache, err := platform.CacheFolder()
	if err != nil {
		return ""
	}
	return filepath.Join(cache, "halorun", "memo")
}

func pathOf(key string) string {
	return filepath.Join(Folder(), fmt.Sprintf("%.16x", sha256.Sum256([]byte(key))))
}

// Stamp returns a text that differs for another file, and after any later change of this one. The
// caller reads the file after the call.
//
// Two changes within one tick of the file system's clock get the same time. So Stamp waits for the
// end of the tick, or returns "" if that would take long.
func Stamp(info fs.FileInfo) string {
	const tick, coarseTick = 20 * time.Millisecond, 2 * time.Second
	changed := platform.ChangeTime(info)
	age := time.Since(changed)
	if age < 0 || (changed.Nanosecond() == 0 && age < coarseTick) {
		return ""
	}
	time.Sleep(tick - age) // only for a file that has just changed

	st := info.Sys().(*syscall.Stat_t)
	return fmt.Sprint(st.Dev, st.Ino, st.Size, info.ModTime().UnixNano(), changed.UnixNano())
}

// Get returns the value of a key, or nil.
func Get(key string) []byte {
	if files.IsPrivate(Folder()) != nil {
		return nil
	}
	path := pathOf(key)
	entry, _ := os.ReadFile(path)
	end := len(entry) - crc32.Size
	if end <= 0 || crc32.ChecksumIEEE(entry[:end]) != binary.BigEndian.Uint32(entry[end:]) {
		return nil
	}
	_ = os.Chtimes(path, time.Now(), time.Now())
	return entry[:end]
}

// Put keeps a value. Its checksum reveals a write that was interrupted, or mixed with another one.
func Put(key string, value []byte) {
	if Folder() == "" || files.MakePrivate(Folder()) != nil {
		return
	}
	entry := binary.BigEndian.AppendUint32(slices.Clip(value), crc32.ChecksumIEEE(value))
	if os.WriteFile(pathOf(key), entry, 0o600) != nil {
		_ = os.Remove(pathOf(key))
	}
	prune()
}

// Derive returns the value of a key. If that is missing, it computes and keeps it.
func Derive(key string, compute func() ([]byte, error)) ([]byte, error) {
	if value := Get(key); value != nil {
		return value, nil
	}
	value, err := compute()
	if err == nil {
		Put(key, value)
	}
	return value, err
}

func prune() {
	entries, _ := os.ReadDir(Folder())
	var all []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			all = append(all, info)
		}
	}
	slices.SortFunc(all, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })

	room := int64(keptBytes)
	for i, info := range all {
		if i < keptEntries && info.Size() <= room {
			room -= info.Size()
		} else {
			_ = os.Remove(filepath.Join(Folder(), info.Name()))
		}
	}
}
