package lease

import (
	"context"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

// Store is the storage.Backend of addresses. Its locks are leases.
type Store struct{ *remote.Store }

// Lock implements storage.Locker.
func (s Store) Lock(ctx context.Context, address string, o storage.LockOptions) (storage.Lock, error) {
	l, err := Take(ctx, s.Store, address, o)
	if err != nil {
		return nil, err
	}
	return l, nil
}

// IsLocked implements storage.Locker. It may take two periods.
func (s Store) IsLocked(ctx context.Context, address string) bool {
	st, err := Read(ctx, s.Store, address)
	if err == nil {
		_, err = watch(ctx, s.Store, address, st, 2, 0)
	}
	return err == storage.ErrLocked
}
