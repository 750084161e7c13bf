package member

import (
	"context"
	"errors"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"halorun/internal/platform"
	"halorun/internal/sleep"
	"halorun/internal/worker"
)

// startTwice calls start, and once more if the code fails to load. Ranks that all download the same
// weights into one cache may spoil each other's files. So one rank of the host tries again first,
// when no other one loads.
func startTwice(ctx context.Context, start func() error) error {
	first, second := platform.SiblingLocks() // the ranks of a host have the same parent
	loading, leading := openLock(first), openLock(second)
	defer loading.Close()
	defer leading.Close()

	loading.await(ctx, unix.LOCK_SH)
	err := start()
	loading.try(unix.LOCK_UN)
	if !errors.As(err, new(*worker.StartError)) {
		return err
	}

	if leading.try(unix.LOCK_EX) {
		loading.await(ctx, unix.LOCK_EX)
	} else {
		leading.await(ctx, unix.LOCK_SH)
	}
	return start()
}

// hostLock is a lock of all ranks of an agent. One that does not work counts as free.
type hostLock struct{ *os.File }

func openLock(path string) hostLock {
	f, _ := os.Open(path)
	return hostLock{f}
}

func (l hostLock) try(how int) bool {
	return unix.Flock(int(l.Fd()), how|unix.LOCK_NB) != unix.EWOULDBLOCK
}

func (l hostLock) await(ctx context.Context, how int) {
	for !l.try(how) && sleep.For(ctx, 20*time.Millisecond) {
	}
}
