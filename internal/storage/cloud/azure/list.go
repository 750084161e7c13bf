package azure

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// List implements remote.Service.
func (s *service) List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		p, err := s.findPrefix(prefix)
		if err != nil {
			yield(storage.Info{}, err)
			return
		}
		var held []storage.Info // that a later page may have to precede
		var marker, last string
		for {
			page, err := p.page(ctx, marker, shallow)
			if err != nil {
				yield(storage.Info{}, s.failure(p, "list", err))
				return
			}
			held, marker = append(held, page.entries...), page.next
			ready := len(held)
			if marker != "" {
				// Counting first avoids sorting a large directory again for each of its pages.
				ready = 0
				for _, e := range held {
					if e.Name <= page.bound {
						ready++
					}
				}
			}
			if ready > 0 {
				slices.SortFunc(held, func(a, b storage.Info) int { return cmp.Compare(a.Name, b.Name) })
			}
			for _, e := range held[:ready] {
				if e.Name != last && !yield(e, nil) { // a folder may be on two pages
					return
				}
				last = e.Name
			}
			held = held[ready:]
			if marker == "" {
				return
			}
		}
	}
}

// page is one answer of a listing. It may be empty without being the last.
type page struct {
	entries []storage.Info
	bound   string // no name on a later page is lower, byte by byte
	next    string
}

var elements = web.Listing{Entry: "Blob", Name: "Name", Size: "Content-Length", Tag: "Etag", Time: "Last-Modified", TimeLayout: http.TimeFormat}

// cutPlain takes the plain entries out of a listing before the SDK decodes it. It is also the key
// of the context's value that receives them.
type cutPlain struct{}

func (key cutPlain) Do(r *policy.Request) (*http.Response, error) {
	answer, err := r.Next()
	if plain, ok := r.Raw().Context().Value(key).(*[]storage.Info); ok && err == nil {
		var body []byte
		body, err = runtime.Payload(answer)
		*plain, body = elements.CutPlain(body)
		answer.Body = io.NopCloser(bytes.NewReader(body))
	}
	return answer, err
}

func (p place) page(ctx context.Context, marker string, shallow bool) (page, error) {
	var plain []storage.Info
	items, folders, next, err := p.fetch(context.WithValue(ctx, cutPlain{}, &plain), marker, shallow)
	if err != nil {
		return page{}, err
	}
	result := page{next: value(next)}
	if marker != "" && result.next == marker {
		return page{}, errors.New("the listing repeats a page; check the endpoint")
	}
	// Azure sorts by UTF-16, which differs from the order of bytes from U+E000 on. With a hierarchical namespace, it
	// also puts "a/b" before "a.b".
	bySegment := shallow || slices.ContainsFunc(items, func(b *container.BlobItem) bool { return b.Properties != nil && b.Properties.ResourceType != nil })
	differs := func(r rune) bool { return r >= 0xE000 || r == '/' && bySegment }
	address := func(key *string) (string, bool) {
		rest, ok := strings.CutPrefix(value(key), p.key)
		if !ok || key == nil {
			return "", false
		}
		base := p.address
		if p.key == "" {
			base = storage.Join(base, "")
		}
		end := strings.IndexFunc(rest, differs)
		if end < 0 {
			end = len(rest)
		}
		result.bound = max(result.bound, base+rest[:end])
		return base + rest, true
	}
	for _, info := range plain {
		if name, ok := address(&info.Name); ok {
			info.Name = name
			result.entries = append(result.entries, info)
		}
	}
	for _, f := range folders {
		if name, ok := address(f.Name); ok {
			result.entries = append(result.entries, storage.Info{Name: name})
		}
	}
	for _, b := range items {
		name, ok := address(b.Name)
		if !ok || b.Properties != nil && value(b.Properties.ResourceType) == "directory" {
			continue
		}
		if b.Properties == nil || value(b.Properties.ETag) == "" || b.Properties.ContentLength == nil || *b.Properties.ContentLength < 0 {
			return page{}, errors.New("the listing lacks the size or ETag of a blob; check the endpoint")
		}
		info := storage.Info{Name: name, Size: *b.Properties.ContentLength}
		info.Tag = strings.Trim(string(*b.Properties.ETag), `"`)
		if t := b.Properties.LastModified; t != nil {
			info.ModTime = t.Unix() * 1e9
		}
		result.entries = append(result.entries, info)
	}
	return result, nil
}

func (p place) fetch(ctx context.Context, marker string, shallow bool) (items []*container.BlobItem, folders []*container.BlobPrefix, next *string, err error) {
	var endpoint *string
	if shallow {
		var r container.ListBlobsHierarchyResponse
		r, err = p.containerClient().NewListBlobsHierarchyPager("/", &container.ListBlobsHierarchyOptions{Prefix: optional(p.key), Marker: optional(marker)}).NextPage(ctx)
		next, endpoint = r.NextMarker, r.ServiceEndpoint
		if r.Segment != nil {
			items, folders = r.Segment.BlobItems, r.Segment.BlobPrefixes
		}
	} else {
		var r container.ListBlobsFlatResponse
		r, err = p.containerClient().NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: optional(p.key), Marker: optional(marker)}).NextPage(ctx)
		next, endpoint = r.NextMarker, r.ServiceEndpoint
		if r.Segment != nil {
			items = r.Segment.BlobItems
		}
	}
	// The SDK takes any other document with status 200 for an empty listing.
	if err == nil && endpoint == nil && next == nil && len(items)+len(folders) == 0 {
		err = errors.New("the answer is not a listing; check the endpoint")
	}
	return items, folders, next, err
}

func value[T any](p *T) (v T) {
	if p != nil {
		v = *p
	}
	return v
}

func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
