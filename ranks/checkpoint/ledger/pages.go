package ledger

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/rowbuf"
)

// PageFile is a file of the ledger that is written once and can be removed by itself. Each page follows its
// length (u32) and its checksum (u64), which is seeded by the job, the file's name and the page's number. An
// empty page ends the file.
type PageFile struct {
	Path string // ends like that of a segment
	ID   JobID
}

const pageHeader = 12

// NewPageFile returns the PageFile in dir that has the given name and a segment's suffix.
func NewPageFile(dir, name string, id JobID) PageFile {
	return PageFile{filepath.Join(dir, name+suffix), id}
}

func (f PageFile) header(number int, page []byte) []byte {
	d := xxhash.NewWithSeed(newSealer(f.ID).seed + xxhash.Sum64String(filepath.Base(f.Path)) + uint64(number))
	_, _ = d.Write(page) // never fails
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint32(nil, uint32(len(page))), d.Sum64())
}

// Write creates the file, and returns its size. No page may be empty. After an error the file is gone.
func (f PageFile) Write(pages iter.Seq2[[]byte, error]) (size int64, err error) {
	file, err := os.OpenFile(f.Path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, err
	}
	number := 0
	write := func(page []byte) (err error) {
		if _, err = file.Write(f.header(number, page)); err == nil {
			_, err = file.Write(page)
		}
		number, size = number+1, size+pageHeader+int64(len(page))
		return err
	}
	for page, failed := range pages {
		if err = failed; err == nil {
			err = write(page)
		}
		if err != nil {
			break
		}
	}
	if err == nil {
		err = write(nil)
	}
	if err = errors.Join(err, file.Close()); err != nil {
		f.Remove()
	}
	return size, err
}

var pageBuffers = sync.Pool{New: func() any { return new([]byte) }}

// Pages yields the pages as they were written. Each is valid until the next. If the file is incomplete or
// damaged, the last value is an error.
func (f PageFile) Pages() iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		file, st, err := files.OpenRegular(f.Path, os.O_RDONLY)
		if err != nil {
			yield(nil, fmt.Errorf("%w: %w", ErrDamaged, err))
			return
		}
		defer file.Close()
		page, header := pageBuffers.Get().(*[]byte), make([]byte, pageHeader)
		defer pageBuffers.Put(page)
		for number := 0; ; number++ {
			_, err := io.ReadFull(file, header)
			n := int(min(int64(binary.LittleEndian.Uint32(header)), st.Size()))
			*page = rowbuf.Resized(*page, n)
			if err == nil {
				_, err = io.ReadFull(file, *page)
			}
			if err != nil || !slices.Equal(header, f.header(number, *page)) {
				yield(nil, fmt.Errorf("%s: page %d: %w", f.Path, number, ErrDamaged))
				return
			}
			if n == 0 || !yield(*page, nil) {
				return
			}
		}
	}
}

// Remove removes the file. One that cannot be removed stays until the job's folder is.
func (f PageFile) Remove() { _ = os.Remove(f.Path) }

// manyFiles is the number of files beyond which a sync of their whole file system takes less time than one for each.
const manyFiles = 512

// SyncPageFiles makes files of one folder survive a crash of the host. It skips those that were removed.
func SyncPageFiles(all []PageFile) error {
	if len(all) > manyFiles {
		return platform.SyncTree(filepath.Dir(all[0].Path))
	}
	for _, f := range all {
		file, err := os.Open(f.Path)
		if err == nil {
			err = errors.Join(SyncData(file), file.Close())
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	if len(all) == 0 {
		return nil
	}
	return files.SyncFolder(filepath.Dir(all[0].Path))
}
