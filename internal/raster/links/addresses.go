package links

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"halorun/internal/storage"
)

// scanner is a store that lists the objects whose addresses begin with a prefix, in the order of their bytes.
type scanner interface {
	Scan(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error]
}

const (
	mostRequests = 64 // at a time
	leastListed  = 8  // names in a folder that are worth a listing
)

// describeAddresses describes the objects that exist among sorted names. It leaves out paths. Requests for the
// confined names stay within their origin.
func describeAddresses(ctx context.Context, from storage.Finder, names []string, confined map[string]bool) (map[string]storage.Info, error) {
	byFolder := map[string][]string{}
	for _, name := range names {
		if !isPath(name) {
			byFolder[storage.Dir(name)] = append(byFolder[storage.Dir(name)], name)
		}
	}
	var mu sync.Mutex
	found, rest := map[string]storage.Info{}, []string(nil)
	keep := func(info storage.Info) {
		mu.Lock()
		defer mu.Unlock()
		found[info.Name] = info
	}
	var listings errgroup.Group
	listings.SetLimit(mostRequests)
	for _, names := range byFolder {
		listings.Go(func() error {
			if s, ok := from.(scanner); ok && len(names) >= leastListed && !storage.IsWeb(names[0]) {
				names = list(ctx, s, names, keep)
			}
			mu.Lock()
			defer mu.Unlock()
			rest = append(rest, names...)
			return nil
		})
	}
	_ = listings.Wait() // none fails
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(mostRequests)
	for _, name := range rest {
		g.Go(func() error {
			ctx := ctx
			if confined[name] {
				ctx = storage.WithinOrigin(ctx)
			}
			info, err := from.Describe(ctx, name)
			if err == nil {
				keep(info)
			} else if errors.Is(err, fs.ErrNotExist) || storage.IsWeb(name) && errors.Is(err, fs.ErrPermission) {
				return nil // reading reports it, if the job needs the file; some servers hide what is missing
			}
			return err
		})
	}
	return found, g.Wait()
}

// list describes sorted names in one folder. It returns those that it has not reached, because the folder has many
// other objects, or the user may read but not list it.
func list(ctx context.Context, from scanner, names []string, keep func(storage.Info)) (rest []string) {
	prefix, last := names[0], names[len(names)-1]
	for !strings.HasPrefix(last, prefix) {
		prefix = prefix[:len(prefix)-1]
	}
	patience := 1000 + describeCost*len(names)
	for info, err := range from.Scan(ctx, strings.ToValidUTF8(prefix, ""), true) {
		patience--
		if err != nil || patience < 0 {
			return names
		} else if info.Tag == "" { // a folder
			continue
		}
		for ; len(names) > 0 && names[0] <= info.Name; names = names[1:] {
			if names[0] == info.Name {
				keep(info)
			}
		}
		if len(names) == 0 {
			break
		}
	}
	return nil
}
