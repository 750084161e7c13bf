package storage

import (
	"context"
	"net/url"
)

// Following returns the context for opening the files to which an object refers. If the object is
// on the web, their requests follow no redirect to another origin.
func Following(ctx context.Context, object string) context.Context {
	if IsWeb(object) {
		return WithinOrigin(ctx)
	}
	return ctx
}

// Unescape returns a part of an object's name as the name of a file. It undoes what Resolve does to a link.
func Unescape(object, part string) string {
	if plain, err := url.PathUnescape(part); err == nil && IsWeb(object) {
		return plain
	}
	return part
}

// Prefetches reports whether o's Expect has any effect on a link, because each of its requests
// takes long. The link "" stands for the files in o's folder.
func Prefetches(o Object, link string) bool {
	l, ok := o.(interface{ prefetches(link string) bool })
	return ok && l.prefetches(link)
}

func (l linked) prefetches(link string) bool { return IsAddress(l.name) || IsAddress(link) }
