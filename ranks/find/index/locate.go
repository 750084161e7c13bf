package index

import (
	"context"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// probes is how many images are looked for to decide where their folder is.
const probes = 16

// locate returns where the folder of the index is now. Either both were moved or copied
// together, or the folder has stayed.
func (x *Index) locate(ctx context.Context, s anywhere.Store, h *header) string {
	moved := s.Follow(x.path, h.Relative)
	if moved == "" || h.Relative == "" || anywhere.SameFolder(moved, h.Folder) {
		return h.Folder
	}
	for n := 0; n < x.Len(); n += 1 + x.Len()/probes {
		if s.Has(ctx, storage.Join(moved, x.Name(n))) {
			return moved
		}
	}
	return h.Folder
}

// nameIn returns the name by which an index of a folder knows an image.
func nameIn(folder, path string) (string, error) {
	if folder == "" {
		return path, nil
	}
	return storage.Rel(folder, path)
}
