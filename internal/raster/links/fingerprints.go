package links

import (
	"cmp"
	"context"
	"encoding/binary"
	"path"
	"slices"
	"sort"

	"github.com/zeebo/xxh3"

	"halorun/internal/storage"
)

// With the fingerprints of all files, a host need not look at them all to trust its own: it looks
// at a sample, and compares each chunk when it opens it. A few chunks are not worth that, and the
// fingerprints of very many would make the job's description too large.
const (
	sampledFiles                        = 8
	leastFingerprints, mostFingerprints = 8 * sampledFiles, 1 << 17
	fingerprintBytes                    = 8
)

// fingerprint is a checksum of the name, size, times and inode of a local file.
func fingerprint(name string, f storage.Info) uint64 {
	b := []byte(path.Clean(name))
	for _, n := range []int64{f.Size, f.ModTime, f.ChangeTime, int64(f.Inode)} {
		b = binary.LittleEndian.AppendUint64(b, uint64(n))
	}
	return xxh3.Hash(b)
}

// ShareFingerprints sets Fingerprints, for a job on several hosts.
func (s *Set) ShareFingerprints() {
	if !s.Tiles || len(s.surveyed) < leastFingerprints || len(s.surveyed) < s.Files {
		return
	}
	slices.Sort(s.surveyed)
	s.Fingerprints, _ = binary.Append(nil, binary.LittleEndian, s.surveyed) // numbers can be encoded
}

// isSurveyed reports whether Fingerprints has a file.
func (s *Set) isSurveyed(name string, f storage.Info) bool {
	wanted := fingerprint(name, f)
	_, found := sort.Find(len(s.Fingerprints)/fingerprintBytes, func(i int) int {
		return cmp.Compare(wanted, binary.LittleEndian.Uint64(s.Fingerprints[i*fingerprintBytes:]))
	})
	return found
}

// seemsHere reports whether a store has the very files of a sample.
func (s *Set) seemsHere(ctx context.Context, from storage.Store) bool {
	seen := 0
	for name := range namesIn(s.Present) {
		if seen%(s.Files/sampledFiles) == 0 {
			info, err := from.(storage.Finder).Describe(ctx, name)
			if err != nil || !s.isSurveyed(name, info) {
				return false
			}
		}
		seen++
	}
	s.readState.sampled.Store(true)
	return true
}

// isOther reports whether an open file shows that seemsHere was wrong. The host's next process then
// compares all files.
func (s *Set) isOther(name string, f storage.Info) bool {
	isChunk := s.had(name) || within(s.scope, name, s.scope.counts)
	return isChunk && !s.isSurveyed(name, f)
}
