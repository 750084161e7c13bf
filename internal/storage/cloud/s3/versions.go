package s3

import (
	"context"
	"encoding/xml"
	"io/fs"
	"net/http"
	"net/url"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/storage"
)

// Purge implements remote.Purger.
func (s *service) Purge(ctx context.Context, prefix string, ours func(string) bool) error {
	versions, markers, err := s.oldVersions(ctx, prefix)
	if err != nil {
		return err
	}
	// Without its marker, a version would be the object again.
	for _, all := range [][]object{versions, markers} {
		all = slices.DeleteFunc(all, func(o object) bool { return !ours(storage.Origin(prefix) + "/" + o.Key) })
		for batch := range slices.Chunk(all, pageLength) {
			left, err := s.removeBatch(ctx, prefix, batch)
			if err != nil {
				return err
			}
			if len(left) > 0 {
				return notice.Because(fs.ErrPermission, "%s: the credentials lack the right s3:DeleteObjectVersion", prefix)
			}
		}
	}
	return nil
}

// oldVersions lists the versions that are not current, and the markers of removed objects.
func (s *service) oldVersions(ctx context.Context, prefix string) (versions, markers []object, _ error) {
	_, start := storage.Split(prefix)
	query := url.Values{"versions": {""}, "prefix": {start}}
	for {
		var page struct {
			XMLName                            xml.Name `xml:"ListVersionsResult"`
			IsTruncated                        bool
			NextKeyMarker, NextVersionIdMarker string
			DeleteMarker                       []object
			Version                            []struct {
				object
				IsLatest bool
			}
		}
		if _, err := s.send(ctx, call{action: "ListBucketVersions", method: http.MethodGet, name: prefix, bucket: true, query: query}, &page); err != nil {
			return nil, nil, err
		}
		for _, v := range page.Version {
			if !v.IsLatest {
				versions = append(versions, v.object)
			}
		}
		markers = append(markers, page.DeleteMarker...)
		stuck := page.NextKeyMarker == query.Get("key-marker") && page.NextVersionIdMarker == query.Get("version-id-marker")
		switch {
		case slices.ContainsFunc(slices.Concat(versions, markers), func(o object) bool { return o.VersionID == "" }), page.IsTruncated && stuck:
			return nil, nil, s.errGarbled(prefix)
		case !page.IsTruncated:
			return versions, markers, nil
		}
		query.Set("key-marker", page.NextKeyMarker)
		query.Set("version-id-marker", page.NextVersionIdMarker)
	}
}
