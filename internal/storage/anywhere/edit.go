package anywhere

import (
	"context"

	"halorun/internal/storage/local"
)

// Edit replaces a small object by what edit makes of it, and loses no edit of another process. A missing
// object is empty, and an empty result removes it. edit may be called several times.
func (s Store) Edit(ctx context.Context, name string, edit func(old []byte) []byte) error {
	if s.IsRemote(name) {
		return s.Remote.Edit(ctx, name, edit)
	}
	return local.Store{}.Edit(ctx, name, edit)
}
