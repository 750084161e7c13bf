package folder

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"

	"halorun/internal/raster"
	"halorun/internal/raster/links"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// partnersSum returns the checksum of the image's partners, for Record.With. A partner is a further
// input that the operations read beside the image.
func (e *Entry) partnersSum() string {
	sum := e.With.Sum()
	for _, p := range e.With {
		if p.Files.Partial { // its chunks may change unnoticed, so it must never count as unchanged
			sum += fmt.Sprint(" ", p.Files.Began)
		}
	}
	return sum
}

// checksPartners reports whether the files of the partners are listed again before the commit. One that is a single
// file is checked when it is opened, like such an input.
func (e *Entry) checksPartners() bool {
	return e.StandsForInput() && slices.ContainsFunc(e.With, func(p *links.Partner) bool { return !p.Files.Single })
}

// reading returns the options with which a thread reads an image.
func (m *Member) reading(w *work) raster.Options {
	o := m.job.Reading(w.Entry)
	o.Polygons = &m.polygons
	o.EachPage = w.Page > 0
	o.AmongMany = len(w.With) > 0 && w.With[0].Shared
	o.OpenPartner = w.With.Opener(func(ctx context.Context, p *links.Partner) (storage.File, error) {
		if copied := w.partners[p]; copied != nil {
			return storage.File{Context: ctx, Object: copied}, nil
		}
		open := func() (storage.File, error) { return p.Open(ctx, w.Store, w.toHead()) }
		if p.Shared && p.Files.Single && (storage.IsAddress(p.File) || !p.Files.IsHere(ctx, w.Store)) {
			return m.kept.open(ctx, p, m.job.ImageMemory/partnerCacheDivisor, open)
		}
		return open()
	})
	return o
}

// toHead returns the way to the Dispatcher's files.
func (w *work) toHead() *links.Head {
	return &links.Head{Store: w.head, Budget: linksBudget, Fail: w.cancel}
}

// partnerCacheDivisor is the part of Job.ImageMemory that partnerCache may take in addition.
const partnerCacheDivisor = 8

// partnerCache has a member's copies of the partners that all images share, so that they cross the
// network once.
type partnerCache struct {
	mu     sync.Mutex // held while a file is copied
	copies map[string]storage.Object
	bytes  int64
}

// open returns the copy of a partner if all copies fit into the budget, and otherwise the original.
func (k *partnerCache) open(ctx context.Context, p *links.Partner, budget int64, original func() (storage.File, error)) (storage.File, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if copied := k.copies[p.File]; copied != nil {
		return storage.File{Context: ctx, Object: copied}, nil
	}
	f, err := original()
	if err != nil {
		return f, err
	}
	info, err := f.Stat()
	if err != nil || k.bytes+info.Size > budget {
		return f, nil // reading reports the error
	}
	defer f.Close()
	content := make([]byte, info.Size)
	if _, err := io.ReadFull(io.NewSectionReader(f, 0, info.Size), content); err != nil {
		return storage.File{}, err
	}
	if k.copies == nil {
		k.copies = make(map[string]storage.Object)
	}
	k.copies[p.File] = anywhere.InMemory(content, info)
	k.bytes += info.Size
	return storage.File{Context: ctx, Object: k.copies[p.File]}, nil
}

// smallPartners returns those of an image's own partners at addresses that fit into the budget, and
// their size.
func (w *work) smallPartners(budget int64) (all links.Partners, bytes int64) {
	for _, p := range w.With {
		if !p.Shared && p.Files.Single && storage.IsAddress(p.File) && bytes+p.Root.Size <= budget {
			all, bytes = append(all, p), bytes+p.Root.Size
		}
	}
	return all, bytes
}

// fetchPartners downloads partners into memory. It stops at an error, which is reported when the
// partner is opened.
func (w *work) fetchPartners(all links.Partners) {
	for _, p := range all {
		content, info, err := w.Store.Remote.Get(w.ctx, p.File, p.Root.Size)
		if err != nil {
			return
		}
		if w.partners == nil {
			w.partners = make(map[*links.Partner]storage.Object)
		}
		w.partners[p] = anywhere.InMemory(content, info)
	}
}
