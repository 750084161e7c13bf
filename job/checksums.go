package job

import (
	"context"
	"encoding/hex"
	"io"

	"github.com/zeebo/xxh3"

	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/local"
)

// inputHasher computes the checksums by which a resumed job notices that an input has changed.
type inputHasher struct {
	store anywhere.Store
	full  bool // read all bytes, even of large inputs
}

func (o *Request) hasher() inputHasher { return inputHasher{o.Store, o.Checkpoint.Full} }

// smallInput is the size up to which a file always gets a full checksum.
const smallInput = 64 << 20

// fullSum returns a checksum of all of an input, or "" if a sample is enough.
func (s inputHasher) fullSum(f io.ReaderAt, size int64) (string, error) {
	if !s.full && size > smallInput {
		return "", nil
	}
	h := xxh3.New128()
	if _, err := io.Copy(h, io.NewSectionReader(f, 0, 1<<62)); err != nil {
		return "", err
	}
	sum := h.Sum128().Bytes()
	return hex.EncodeToString(sum[:]), nil
}

// linksSum returns a checksum of the local files of an image that has many. It returns "" unless
// s.full is set, since each rank should open only its own files. Remote files have their ETags.
func (s inputHasher) linksSum(ctx context.Context, set *links.Set) (string, error) {
	if !s.full {
		return "", nil
	}
	h, buffer := xxh3.New128(), make([]byte, 256<<10)
	for info, err := range set.Local(ctx, s.store) {
		if err != nil {
			return "", err
		}
		f, err := local.Open(ctx, info.Name)
		if err != nil {
			return "", err
		}
		_, err = io.CopyBuffer(h, io.NewSectionReader(f, 0, info.Size), buffer)
		f.Close()
		if err != nil {
			return "", err
		}
	}
	sum := h.Sum128().Bytes()
	return hex.EncodeToString(sum[:]), nil
}

// Sum implements folder.Keeper.
func (s inputHasher) Sum(input storage.File, size int64, set *links.Set) (string, error) {
	if set != nil && s.full {
		return s.linksSum(input.Context, set)
	}
	if info, err := input.Stat(); err != nil || info.Tag != "" { // the store's ETag identifies the content
		return "", err
	}
	return s.fullSum(input, size)
}

// PartnerSum returns a checksum of all of a partner, or "" if a sample is enough. It implements
// folder.Keeper.
func (s inputHasher) PartnerSum(ctx context.Context, p *links.Partner) (string, error) {
	if !p.Files.Single || p.Root.Tag != "" {
		return s.linksSum(ctx, p.Files)
	}
	f, err := p.Open(ctx, s.store, nil)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return s.fullSum(f, p.Root.Size)
}
