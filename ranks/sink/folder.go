package sink

import (
	"context"
	"encoding/binary"
	"fmt"
	"io/fs"
	"iter"
	"math"
	"path/filepath"
	"slices"
	"sync"

	"github.com/zeebo/xxh3"

	"halorun/internal/raster/cascade"
	"halorun/internal/storage"
	"halorun/internal/storage/local"
	"halorun/ranks/checkpoint"
	"halorun/ranks/checkpoint/ledger"
)

// toFolder places pieces that are files on a disk. They need no places, so a member that can open
// the draft writes each at once, and the draft is its checkpoint. Other members send theirs to the head (early.go).
type toFolder struct {
	atEnd
	from    *levels
	written sync.Map // set of the keys that this member has put into the draft, or found there
}

func newToFolder(m *member, from *levels) *toFolder {
	e := newEarly(m, from)
	e.parts = func(key int, yield func(string, []byte) error) error {
		return from.cascade.Files(from.cascade.At(key), yield)
	}
	e.keep = func(name string, content []byte) (int, error) {
		if !filepath.IsLocal(name) {
			return 0, fs.ErrInvalid
		}
		return 0, m.watched().Put(m.Life, name, content)
	}
	return &toFolder{atEnd: atEnd{m}, from: from}
}

func (p *toFolder) open(ctx context.Context, _ bool) error {
	if !p.finished {
		if err := p.begin(); err != nil {
			return err
		}
	}
	joined, err := p.early.open(ctx, func() int64 { return math.MaxInt64 })
	if joined && !p.group.BesideHead(p.group.Rank()) {
		p.Ledger.KeepInDraft()
	}
	return err
}

func (p *toFolder) settle(context.Context, []int) error { return p.early.settle() }
func (p *toFolder) close()                              { p.early.close() }

func (p *toFolder) encoded(keys iter.Seq[int]) error {
	all := slices.Collect(keys)
	if err := p.early.add(slices.Values(all)); err != nil || p.file == nil || (p.Ledger != nil && !p.Ledger.TrustsDraft()) {
		return err
	}
	for _, key := range all {
		if _, written := p.written.Load(key); !written {
			if err := p.writeEarly(key); err != nil {
				return err
			}
		}
	}
	return nil
}

// writeEarly moves a chunk row into the draft, and records it.
func (p *toFolder) writeEarly(key int) error {
	p.step("write")
	c, row := p.from.cascade, p.from.cascade.At(key)
	sizes, err := c.Sizes(row)
	if err != nil {
		return err
	}
	sum := xxh3.New()
	err = c.Files(row, func(name string, content []byte) error {
		_, _ = sum.Write(content) // never fails
		return p.watched().Put(p.Life, name, content)
	})
	if err != nil {
		return err
	}

	record := checkpoint.Appended{Row: key, Sum: sum.Sum64()}
	record.Note, _ = binary.Append(nil, binary.LittleEndian, sizes) // numbers have a fixed size
	p.keep(record)
	p.Ledger.AppendFiles(record)
	return nil
}

// keep makes the files of a chunk row its only copy.
func (p *toFolder) keep(record checkpoint.Appended) {
	c := p.from.cascade
	c.Drop(c.At(record.Row).Chunks())
	c.Adopt(c.At(record.Row).Chunks(), inFolder{p, record})
	p.written.Store(record.Row, true)
}

// orphans returns the chunk rows that this member could take over from the draft. p may be nil.
func (p *toFolder) orphans() map[cascade.Key]checkpoint.Appended {
	if p == nil || p.file == nil {
		return nil
	}
	all := make(map[cascade.Key]checkpoint.Appended)
	for _, record := range p.Ledger.Appended() {
		all[p.from.cascade.At(record.Row).Chunks()] = record
	}
	return all
}

// adopt takes over one of the orphans, and reports whether its files are whole.
func (p *toFolder) adopt(record checkpoint.Appended) bool {
	for _, err := range (inFolder{p, record}).Pages() {
		if err != nil {
			return false
		}
	}
	p.keep(record)
	return true
}

// inFolder is a chunk row in the draft. It implements cascade.Saved.
type inFolder struct {
	of *toFolder
	checkpoint.Appended
}

func (inFolder) Remove() {}

// Pages yields the sizes of the files, and then each file.
func (f inFolder) Pages() cascade.Pages {
	return func(yield func([]byte, error) bool) {
		if !yield(f.Note, nil) {
			return
		}
		c, sum := f.of.from.cascade, xxh3.New()
		for i := range len(f.Note) / 4 {
			content := make([]byte, binary.LittleEndian.Uint32(f.Note[4*i:]))
			if len(content) == 0 {
				continue
			}
			if f.of.read(c.FileName(c.At(f.Row), i), content) != nil {
				break
			}
			_, _ = sum.Write(content) // never fails
			if !yield(content, nil) {
				return
			}
		}
		if sum.Sum64() != f.Sum {
			yield(nil, fmt.Errorf("the unfinished %s: %w", f.of.File.Name, ledger.ErrDamaged))
		}
	}
}

func (p *toFolder) read(name string, content []byte) error {
	f, err := storage.Open(p.Life, p.File.Store, p.File.Path+"/"+name)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = f.ReadAt(content, 0)
	return err
}

func (p *toFolder) place(ctx context.Context, all []piece) (err error) {
	for key, arrived := range p.early.arrived {
		all[key] = arrived.piece
		all[key].Written, all[key].member = true, p.group.Head
	}
	var to places
	to.Runs, _ = runsOf(all, 0)
	if p.group.IsHead() && p.group.Size() > 1 {
		if to.Offer, err = p.offer(); err != nil {
			return err
		}
	}
	err = p.together(ctx, &to, func(ctx context.Context, own, viaHead storage.FolderWriter) error {
		threads := p.plan.Threads
		if own == nil {
			own, threads = viaHead, 1
		}
		var keys []int
		for _, r := range to.Runs {
			for key := r.From; key < r.To && r.Member == p.group.Rank(); key++ {
				if _, written := p.written.Load(key); !written {
					keys = append(keys, key)
				}
			}
		}
		return inThreads(ctx, threads, keys, func(ctx context.Context, _ int, key int) error {
			p.step("write")
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return p.from.cascade.Files(p.from.cascade.At(key), func(name string, content []byte) error { return own.Put(ctx, name, content) })
		})
	})
	if err != nil || !p.group.IsHead() {
		return err
	}
	if p.FromCode && !p.File.Private {
		if err := local.RemoveExisting(p.File.Path, p.emptyFiles(all)); err != nil {
			return p.File.failure(err)
		}
	}
	return p.File.failure(p.from.putMetadata(p.Life, p.file))
}

// emptyFiles yields the names of the chunks that need no file. A lost member may have written one,
// since a model need not repeat its result.
func (p *toFolder) emptyFiles(all []piece) iter.Seq[string] {
	return func(yield func(string) bool) {
		c := p.from.cascade
		for _, row := range all {
			for i, size := range row.Sizes {
				if size == 0 && !yield(c.FileName(c.At(row.Key), i)) {
					return
				}
			}
		}
	}
}
