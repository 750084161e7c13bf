package mirror

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

const (
	chunkBytes = 4 << 20 // the most in one object
	atOnce     = 8       // files or chunks that are moved at the same time
	noEnd      = math.MaxInt64
)

// Chunk is an object with the bytes from At to End-1 of a file.
type Chunk struct{ At, End int64 }

func (c Chunk) name(file string) string { return fmt.Sprintf("%s.%d-%d", file, c.At, c.End) }

// parseChunk is the inverse of Chunk.name. It accepts only the files of this package.
func parseChunk(name string) (file string, c Chunk, ok bool) {
	dot := strings.LastIndexByte(name, '.')
	file = name[:max(0, dot)]
	at, end, _ := strings.Cut(name[dot+1:], "-")
	c.At, _ = strconv.ParseInt(at, 10, 64) // the comparison below finds all errors
	c.End, _ = strconv.ParseInt(end, 10, 64)
	ours := strings.HasSuffix(file, ledgerSuffix) || strings.HasPrefix(file, journalPrefix)
	return file, c, ours && c.name(file) == name && !strings.ContainsAny(file, "/\x00") && c.At < c.End && c.End-c.At <= chunkBytes
}

// IsChunk reports whether a name in a folder is one that this package writes.
func IsChunk(name string) bool {
	_, _, ok := parseChunk(name)
	return ok
}

// Listing has the chunks of files, by name and in ascending order. They may overlap.
type Listing map[string][]Chunk

// folder is a folder in a store.
type folder struct {
	store   *remote.Store
	address string
}

func (f folder) object(name string) string { return storage.Join(f.address, name) }

// list returns the files whose names begin with prefix.
func (f folder) list(ctx context.Context, prefix string) (Listing, error) {
	all := make(Listing)
	for info, err := range f.store.Scan(ctx, f.object(prefix), true) {
		if err != nil {
			return nil, err
		}
		if file, c, ok := parseChunk(strings.TrimPrefix(info.Name, f.object(""))); ok {
			all[file] = append(all[file], c)
		}
	}
	for _, chunks := range all {
		slices.SortFunc(chunks, func(a, b Chunk) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(b.End, a.End)) })
	}
	return all, nil
}

// remove removes the chunks of files.
func (f folder) remove(ctx context.Context, files Listing) error {
	var names []string
	for file, chunks := range files {
		for _, c := range chunks {
			names = append(names, f.object(c.name(file)))
		}
	}
	if len(names) == 0 {
		return nil
	}
	return f.store.Remove(ctx, names...)
}

// upload sends the bytes from at to end-1. It returns the chunks that the store has got, also after an error.
func (f folder) upload(ctx context.Context, file string, from io.ReaderAt, at, end int64) (sent []Chunk, err error) {
	for ; at < end; at += chunkBytes {
		c := Chunk{at, min(at+chunkBytes, end)}
		if _, err := f.store.Put(ctx, f.object(c.name(file)), c.End-c.At, storage.Section(from, c.At, c.End-c.At), remote.Condition{}); err != nil {
			return sent, err
		}
		sent = append(sent, c)
	}
	return sent, nil
}

// covering returns the chunks that have the bytes from at on, up to limit or the first gap, and where those end.
func covering(chunks []Chunk, at, limit int64) (needed []Chunk, end int64) {
	for _, c := range chunks {
		if c.At <= at && at < min(c.End, limit) {
			needed, at = append(needed, c), min(c.End, limit)
		}
	}
	return needed, at
}

// download writes the bytes from at on, up to limit or the first gap. It writes in order, so the size of a file
// tells where an interrupted call has stopped.
func (f folder) download(ctx context.Context, file string, chunks []Chunk, to io.WriterAt, at, limit int64) (end int64, err error) {
	for chunks, _ = covering(chunks, at, limit); len(chunks) > 0; {
		n := 1
		for n < min(len(chunks), 2*atOnce) && chunks[n].End-chunks[0].At <= chunkBytes {
			n++
		}
		contents := make([][]byte, n)
		var g errgroup.Group
		for i, c := range chunks[:n] {
			g.Go(func() (err error) {
				name := f.object(c.name(file))
				if contents[i], _, err = f.store.Get(ctx, name, c.End-c.At); err == nil && int64(len(contents[i])) != c.End-c.At {
					contents[i] = make([]byte, c.End-c.At) // readers skip damaged records, and find later ones
				}
				return err
			})
		}
		if err := g.Wait(); err != nil {
			return at, err
		}
		for i, c := range chunks[:n] {
			if _, err := to.WriteAt(contents[i][at-c.At:min(c.End, limit)-c.At], at); err != nil {
				return at, err
			}
			at = min(c.End, limit)
		}
		chunks = chunks[n:]
	}
	return at, nil
}
