package s3

import (
	"context"
	"crypto/md5"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"io/fs"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
	"unicode"

	"halorun/internal/storage"
	"halorun/internal/storage/web"
)

// listing is one page of ListObjectsV2.
type listing struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	IsTruncated           bool
	NextContinuationToken string
	EncodingType          string
	Contents              []struct {
		Key, ETag    string
		Size         int64
		LastModified time.Time
	}
	CommonPrefixes []struct{ Prefix string }

	plain []storage.Info // cut out of Contents
}

var elements = web.Listing{Entry: "Contents", Name: "Key", Size: "Size", Tag: "ETag", Time: "LastModified", TimeLayout: time.RFC3339}

// infos returns the objects and folders of a page in order. It fails unless all begin with prefix.
func (l *listing) infos(prefix string) (infos []storage.Info, ok bool) {
	infos = l.plain
	for _, c := range l.Contents {
		version := storage.Version{Tag: strings.Trim(c.ETag, `"`), ModTime: c.LastModified.Truncate(time.Second).UnixNano()}
		if c.Size < 0 || version.Tag == "" && !strings.HasSuffix(c.Key, "/") {
			return nil, false
		}
		infos = append(infos, storage.Info{Name: c.Key, Size: c.Size, Version: version})
	}
	for _, c := range l.CommonPrefixes {
		infos = append(infos, storage.Info{Name: c.Prefix})
	}
	_, start := storage.Split(prefix)
	origin := storage.Origin(prefix)
	for i, info := range infos {
		key, err := info.Name, error(nil)
		if l.EncodingType == "url" { // some servers ignore the wish
			key, err = url.QueryUnescape(key)
		}
		if err != nil || !strings.HasPrefix(key, start) {
			return nil, false
		}
		infos[i].Name = origin + "/" + key
	}
	slices.SortStableFunc(infos, func(a, b storage.Info) int { return strings.Compare(a.Name, b.Name) })
	return infos, true
}

// List implements remote.Service.
func (s *service) List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		_, start := storage.Split(prefix)
		// XML cannot carry all keys unless they are escaped.
		query := url.Values{"list-type": {"2"}, "encoding-type": {"url"}, "prefix": {start}}
		if shallow {
			query.Set("delimiter", "/")
		}
		for tokens := map[string]bool{"": true}; ; {
			var page listing
			if _, err := s.send(ctx, call{action: "ListBucket", method: http.MethodGet, name: prefix, bucket: true, query: query}, &page); err != nil {
				yield(storage.Info{}, err)
				return
			}
			infos, ok := page.infos(prefix)
			if !ok || page.IsTruncated && tokens[page.NextContinuationToken] {
				yield(storage.Info{}, s.errGarbled(prefix))
				return
			}
			for _, info := range infos {
				if !yield(info, nil) {
					return
				}
			}
			// An empty page is not the end.
			if !page.IsTruncated {
				return
			}
			tokens[page.NextContinuationToken] = true
			query.Set("continuation-token", page.NextContinuationToken)
		}
	}
}

// Remove implements remote.Service.
func (s *service) Remove(ctx context.Context, names ...string) error {
	var single []string
	together := map[string][]object{}
	for _, name := range names {
		if err := checkName(name, true); err != nil {
			return err
		}
		// XML would turn some characters into others, and so name another object.
		if len(names) == 1 || strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsGraphic(r) }) {
			single = append(single, name)
		} else {
			_, key := storage.Split(name)
			together[storage.Origin(name)] = append(together[storage.Origin(name)], object{Key: key})
		}
	}
	for origin, objects := range together {
		for batch := range slices.Chunk(objects, pageLength) {
			left, err := s.removeBatch(ctx, origin+"/"+batch[0].Key, batch)
			if err != nil {
				return err
			}
			for _, o := range left {
				single = append(single, origin+"/"+o.Key)
			}
		}
	}
	for _, name := range single {
		_, err := s.send(ctx, call{action: "DeleteObject", method: http.MethodDelete, name: name}, nil)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// object names an object in a bucket, or one of its versions.
type object struct {
	Key       string
	VersionID string `xml:"VersionId,omitempty"`
}

// removeBatch removes objects from the bucket of a name with one request, and returns those that are left.
func (s *service) removeBatch(ctx context.Context, name string, objects []object) ([]object, error) {
	request := struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ Delete"`
		Quiet   bool
		Object  []object
	}{Quiet: true, Object: objects}
	body, err := xml.Marshal(request)
	if err != nil {
		return nil, err
	}
	var result struct {
		XMLName xml.Name `xml:"DeleteResult"`
		Error   []object
	}
	sum := md5.Sum(body)
	_, err = s.send(ctx, call{
		action: "DeleteObject", method: http.MethodPost, name: name, bucket: true, query: url.Values{"delete": {""}},
		header: http.Header{"Content-Md5": {base64.StdEncoding.EncodeToString(sum[:])}}, body: body,
	}, &result)
	if _, refused := errors.AsType[*refusal](err); refused {
		return objects, nil // not all servers have this request
	} else if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(slices.Clone(objects), func(o object) bool {
		return !slices.ContainsFunc(result.Error, func(failed object) bool { return failed.Key == o.Key })
	}), nil
}
