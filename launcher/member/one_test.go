package member

import (
	"fmt"
	"testing"

	"halorun/ranks/storage/web"
)

func TestOnlyASilentStoreIsAboutTheHost(t *testing.T) {
	for status, want := range map[int]bool{0: true, 503: false} {
		if isAboutHost(fmt.Errorf("read: %w", &web.Error{Status: status})) != want {
			t.Errorf("status %d: want %v", status, want)
		}
	}
}
