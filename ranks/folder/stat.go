package folder

import (
	"crypto/rand"
	"io/fs"

	"halorun/internal/storage/local"
)

func deviceOf(st fs.FileInfo) uint64 { return local.VersionOf(st).Device }

func inodeOf(st fs.FileInfo) uint64 { return local.VersionOf(st).Inode }

func randomBytes(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}
