package listing

import (
	"context"
	"encoding/json"

	"golang.org/x/sync/errgroup"

	"halorun/internal/raster/links"
	"halorun/internal/storage"
)

// headers returns what the Reader needs to know about each of some sorted files. It is nil for those
// that the Reader must look at itself, which then reports why they cannot be read.
func (c *Catalog) headers(ctx context.Context, paths []string) []json.RawMessage {
	const batch, atOnce = 32, 128
	if !c.Reader.ReadsHeaders() {
		return nil
	}
	all := make([]json.RawMessage, len(paths))
	var g errgroup.Group
	g.SetLimit(atOnce)
	for first := 0; first < len(paths); first += batch {
		g.Go(func() error {
			var some []json.RawMessage
			if json.Unmarshal(c.headersOf(ctx, paths[first:min(first+batch, len(paths))]), &some) == nil {
				copy(all[first:], some)
			}
			return nil
		})
	}
	_ = g.Wait() // none fails
	return all
}

// headersOf returns the result of worker.Reader.Headers, or nil.
func (c *Catalog) headersOf(ctx context.Context, paths []string) []byte {
	files, err := links.Survey(ctx, listedStore{c.Store, c}, paths[0], paths...)
	if err != nil {
		return nil
	}
	if kept := c.Earlier.Headers(files); kept != nil {
		return kept
	}
	if c.Headers != nil {
		return c.Headers(ctx, files)
	}

	root, err := files.Open(ctx, c.Store)
	if err != nil {
		return nil
	}
	defer root.Close()
	headers, _ := c.Reader.Headers(root, paths)
	return headers
}

// listedStore describes the objects of a Catalog's listings without a request.
type listedStore struct {
	storage.Backend
	catalog *Catalog
}

func (s listedStore) Describe(ctx context.Context, name string) (storage.Info, error) {
	return s.catalog.describe(ctx, name)
}
