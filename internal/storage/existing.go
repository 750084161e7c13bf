package storage

import (
	"context"
	"errors"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
)

// scanner is a store that lists the objects whose addresses begin with a prefix, in the order of their bytes.
type scanner interface {
	Scan(ctx context.Context, prefix string, shallow bool) iter.Seq2[Info, error]
}

const (
	mostRequests = 64 // at a time
	leastListed  = 8  // names in a folder that are worth a listing

	// DescribeCost is how many files of a listing are worth a request for one file.
	DescribeCost = 10
)

// Existing describes the objects that exist among sorted names, in their order and with few requests. It leaves out a
// path that cannot be described. Requests for the confined names stay within their origin. An error is the last value.
func Existing(ctx context.Context, from Finder, names []string, confined map[string]bool) iter.Seq2[Info, error] {
	return func(yield func(Info, error) bool) {
		found, err := describeAddresses(ctx, from, names, confined)
		if err != nil {
			yield(Info{}, err)
			return
		}
		for batch := range slices.Chunk(names, LookUpBatch) {
			infos := make([]Info, len(batch))
			LookUp(len(batch), func(i int) {
				if IsAddress(batch[i]) {
					infos[i] = found[batch[i]]
				} else if info, err := from.Describe(ctx, batch[i]); err == nil {
					infos[i] = info
				}
			})
			if ctx.Err() != nil {
				yield(Info{}, context.Cause(ctx))
				return
			}
			for _, info := range infos {
				if info.Name != "" && !yield(info, nil) {
					return
				}
			}
		}
	}
}

// describeAddresses returns the existing objects among the names that are addresses. It lists
// folders that have many of the names, and sends a request for each remaining name.
func describeAddresses(ctx context.Context, from Finder, names []string, confined map[string]bool) (map[string]Info, error) {
	byFolder := map[string][]string{}
	for _, name := range names {
		if IsAddress(name) {
			byFolder[Dir(name)] = append(byFolder[Dir(name)], name)
		}
	}
	var mu sync.Mutex
	found, rest := map[string]Info{}, []string(nil)
	keep := func(info Info) {
		mu.Lock()
		defer mu.Unlock()
		found[info.Name] = info
	}
	var listings errgroup.Group
	listings.SetLimit(mostRequests)
	for _, names := range byFolder {
		listings.Go(func() error {
			if s, ok := from.(scanner); ok && len(names) >= leastListed && !IsWeb(names[0]) {
				names = listNames(ctx, s, names, keep)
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
				ctx = WithinOrigin(ctx)
			}
			info, err := from.Describe(ctx, name)
			if err == nil {
				keep(info)
			} else if errors.Is(err, fs.ErrNotExist) || MayBeHidden(err, name) {
				return nil // reading reports it, if the job needs the file
			}
			return err
		})
	}
	return found, g.Wait()
}

// listNames describes sorted names in one folder. It returns the names that it has not reached,
// because the folder has many other objects, or the user may read but not list it.
func listNames(ctx context.Context, from scanner, names []string, keep func(Info)) (rest []string) {
	prefix, last := names[0], names[len(names)-1]
	for !strings.HasPrefix(last, prefix) {
		prefix = prefix[:len(prefix)-1]
	}
	entriesLeft := 1000 + DescribeCost*len(names)
	for info, err := range from.Scan(ctx, strings.ToValidUTF8(prefix, ""), true) {
		entriesLeft--
		if err != nil || entriesLeft < 0 {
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
