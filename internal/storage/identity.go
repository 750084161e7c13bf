package storage

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"io"
)

// Identity identifies a file, so that another process can check that it opened the same one,
// perhaps under another name. Both files must have the same size and the same sampled content. On
// one machine they must also have the same device and inode; on different machines, the same
// modification time. Copies that agree in all of these are equally good to read. At an address, the
// Tag replaces the sample and the time.
type Identity struct {
	Version
	Size   int64
	Sample []byte // HMAC-SHA256 of the sampled blocks
}

const (
	sampleBlocks = 32
	sampleBytes  = 4096
)

// Identify returns the identity of f. The secret key chooses which blocks are sampled.
func Identify(f File, key []byte) (Identity, error) {
	info, err := f.Stat()
	if err != nil {
		return Identity{}, err
	}
	id := Identity{Version: info.Version, Size: info.Size}
	if id.Tag != "" { // the ETag already identifies the content
		sum := sha256.Sum256([]byte(id.Tag))
		id.Sample = sum[:]
		return id, nil
	}
	f.Context = context.WithValue(f.Context, sampleKey{}, true)
	id.Sample, err = sample(f, info.Size, key)
	return id, err
}

type sampleKey struct{}

// IsSample reports whether a read is one of Identify, which gives no reason to read the bytes around it.
func IsSample(ctx context.Context) bool { return ctx.Value(sampleKey{}) != nil }

func sample(f io.ReaderAt, size int64, key []byte) ([]byte, error) {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("places"))
	places := mac.Sum(nil)
	mac.Reset()
	block := make([]byte, sampleBytes)
	for i := range sampleBlocks {
		at := int64(i) * sampleBytes // a small file is read completely
		if at >= size {
			break
		}
		if size > sampleBlocks*sampleBytes && i > 0 {
			h := sha256.Sum256(append(places, byte(i)))
			at = int64(binary.LittleEndian.Uint64(h[:]) % uint64(size-sampleBytes+1))
		}
		n, err := f.ReadAt(block, at)
		if err != nil && err != io.EOF {
			return nil, err
		}
		mac.Write(block[:n])
	}
	return mac.Sum(nil), nil
}

// Same reports whether two identities belong to the same file.
func (id Identity) Same(other Identity) bool {
	if id.Size != other.Size || !hmac.Equal(id.Sample, other.Sample) {
		return false
	}
	if id.Boot != "" && id.Boot == other.Boot {
		return id.Device == other.Device && id.Inode == other.Inode
	}
	return id.Tag != "" || id.ModTime == other.ModTime
}
