package job

import (
	"context"

	"halorun/job/listing"
)

// each calls found for each image, and implements selector. Usually it reads the whole list first,
// so that all images can claim the names of their outputs. It passes images on sooner if the list
// comes from stdin, or if a store lists them in order and no output can replace a later input.
func (f *folderJob) each(ctx context.Context, l *listPass, found listing.Find, unreadable onUnreadable) error {
	if f.Read.Page == 0 && f.writesPyramids() { // any image may be a stack
		l.catalog.Pages = l.pagesAhead
	}
	find := func(found listing.Find) error { return l.find(ctx, f.table.skipTable(found), unreadable) }
	if l.streams {
		return l.catalog.Prefetch(ctx, find, found)
	}
	l.keepNames()
	early := !f.pairing.MayBeIn(f.into) // otherwise an output could replace the partner of a later image
	if early && f.names.IsOrderFree() && l.allowsEarlyStart() {
		return eachListed(ctx, l, find, found)
	}
	all, err := l.all(find)
	if err != nil {
		return err
	}
	l.claim(all)
	l.single = len(all) == 1
	// That a local output is also a local input shows only when both have been added.
	l.startsEarly = early && l.addresses > 0 && (l.addresses == len(all) || f.names.Keys)
	return l.visitWithPrefetch(ctx, all, found)
}

// eachListed calls found for each image of a store's listing, in the order of keys. It holds an
// image back until all images with the same stem are listed, since they may claim the same output.
func eachListed(ctx context.Context, l *listPass, find func(listing.Find) error, found listing.Find) error {
	l.startsEarly = true
	var held []listing.Found
	err := l.catalog.Prefetch(ctx, find, func(path, name string) error {
		settled := 0
		for settled < len(held) && l.lister.Settled(held[settled].Name, name) {
			settled++
		}
		err := visitAll(held[:settled], found)
		l.lister.Claim(path, name)
		held = append(held[settled:], listing.Found{Path: path, Name: name})
		return err
	})
	if err != nil {
		return err
	}
	return visitAll(held, found)
}
