package remotetest

import (
	"context"
	"fmt"
	"hash/fnv"
	"io/fs"
	"iter"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// Service returns what a process with credentials can do.
func (s *Server) Service() remote.Service { return service{s: s} }

type service struct {
	s      *Server
	client *web.Client // nil if the calls work during an outage
	// alwaysAsks sends a request for each call, also if the Server is up.
	alwaysAsks bool
}

// do calls f with the Server locked, unless the real service would refuse the call.
func (v service) do(ctx context.Context, name string, write bool, f func(s *Server) error) error {
	if err := v.reach(ctx, name, write); err != nil {
		return err
	}
	return locked(v.s, func() error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if status, code := v.s.admit(name, write); status != 0 {
			return v.Explain(remote.Need{Name: name, Write: write}, status, code)
		}
		return f(v.s)
	})
}

func (s *Server) admit(name string, write bool) (status int, code string) {
	if bucket, _ := storage.Split(name); bucket == MissingBucket {
		return http.StatusNotFound, s.choose("NoSuchBucket", "ContainerNotFound")
	} else if write && s.ReadOnly {
		return http.StatusForbidden, s.choose("AccessDenied", "AuthorizationPermissionMismatch")
	}
	return 0, ""
}

func (s *Server) choose(s3, blob string) string {
	if s.Flavour == S3 {
		return s3
	}
	return blob
}

func (v service) Limits() storage.Limits { return v.s.Limits }

func (v service) Sign(ctx context.Context, n remote.Need) (g remote.Grant, err error) {
	s, method := v.s, http.MethodGet
	if n.Write {
		method = http.MethodPut
	}
	if n.Write && n.Upload == "" && s.Flavour == Blob {
		g.Header = http.Header{"X-Ms-Blob-Type": {"BlockBlob"}}
	}
	q := url.Values{"scheme": {storage.Scheme(n.Name)}, "expires": {fmt.Sprint(time.Now().Add(s.Life).UnixNano())}}
	if n.Upload != "" {
		q["upload"], q["part"], q["size"] = []string{n.Upload}, []string{fmt.Sprint(n.Part.Number)}, []string{fmt.Sprint(n.Part.Size)}
	}
	if n.Write && n.Probe {
		q.Set("probe", "")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts.Signs++
	q.Set("sig", s.signature(method, n.Name, q))
	bucket, key := storage.Split(n.Name)
	g.URL, g.Life = s.URL+(&url.URL{Path: "/" + bucket + "/" + key, RawQuery: q.Encode()}).String(), s.Life
	return g, context.Cause(ctx)
}

// Secret is how every signature begins, so that tests can search for them.
const Secret = "SECRETSIGNATURE"

func (s *Server) signature(method, name string, q url.Values) string {
	q = maps.Clone(q)
	q.Del("sig")
	return Secret + hash(fmt.Appendln(nil, s.epoch, method, name, q.Encode()))
}

func hash(b []byte) string {
	h := fnv.New64a()
	h.Write(b)
	return strconv.FormatUint(h.Sum64(), 16)
}

func (service) Explain(n remote.Need, status int, code string) error {
	switch {
	case code == "NoSuchBucket" || code == "ContainerNotFound":
		return fmt.Errorf("%s: no such bucket; check its name", n.Name)
	case status == http.StatusNotFound:
		return &fs.PathError{Op: "open", Path: n.Name, Err: fs.ErrNotExist}
	case status == http.StatusForbidden:
		return fmt.Errorf("%s: %w (%s)", n.Name, fs.ErrPermission, code)
	}
	return fmt.Errorf("%s: status %d (%s)", n.Name, status, code)
}

func (v service) List(ctx context.Context, prefix string, shallow bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		for after, more, empty := "", true, false; more; empty = !empty {
			var page []storage.Info
			if err := v.do(ctx, prefix, false, func(s *Server) error {
				s.counts.Pages++
				if !empty {
					page, more = s.page(prefix, after, shallow)
				}
				return nil
			}); err != nil {
				yield(storage.Info{}, err)
				return
			}
			for _, info := range page {
				after = info.Name
				if !yield(info, nil) {
					return
				}
			}
		}
	}
}

func (s *Server) page(prefix, after string, shallow bool) (page []storage.Info, more bool) {
	found := make(map[string]storage.Info)
	for name, o := range s.objects {
		rest, ok := strings.CutPrefix(name, prefix)
		info := storage.Info{Name: name, Size: int64(len(o.content)), Version: o.version}
		if slash := strings.IndexByte(rest, '/'); ok && shallow && slash >= 0 {
			info = storage.Info{Name: prefix + rest[:slash+1]}
		}
		if ok && info.Name > after {
			found[info.Name] = info
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found))[:min(len(found), s.PageSize)] {
		page = append(page, found[name])
	}
	return page, len(found) > len(page)
}

func (v service) Remove(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := v.do(ctx, name, true, func(s *Server) error {
			s.counts.Removes++
			delete(s.objects, name)
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

func (v service) CheckWrite(ctx context.Context, name string) error {
	return v.do(ctx, name, true, func(*Server) error { return nil })
}

func (v service) Begin(ctx context.Context, name, _ string) (id string, err error) {
	err = v.do(ctx, name, true, func(s *Server) error {
		s.made++
		id = fmt.Sprint("upload+/", s.made) // real IDs need escaping, too
		s.uploads[id] = &upload{name, make(map[storage.Part][]byte)}
		return nil
	})
	return id, err
}

// upload returns nil if there is none.
func (s *Server) upload(name, id string) *upload {
	if u := s.uploads[id]; u != nil && u.name == name {
		return u
	}
	return nil
}

func (v service) Parts(ctx context.Context, id remote.Upload) (parts []storage.Part, err error) {
	err = v.do(ctx, id.Name, false, func(s *Server) error {
		u := s.upload(id.Name, id.ID)
		if u == nil {
			return fmt.Errorf("%s: upload: %w", id.Name, fs.ErrNotExist)
		}
		parts = slices.SortedFunc(maps.Keys(u.parts), func(a, b storage.Part) int { return a.Number - b.Number })
		return nil
	})
	return parts, err
}

func (v service) Complete(ctx context.Context, id remote.Upload, parts []storage.Part) error {
	return v.do(ctx, id.Name, true, func(s *Server) error {
		u := s.upload(id.Name, id.ID)
		if u == nil || slices.ContainsFunc(parts, func(p storage.Part) bool { return u.parts[p] == nil }) {
			return fmt.Errorf("%s: %w", id.Name, storage.ErrPartsLost)
		}
		var content []byte
		for i, p := range parts {
			if i+1 < len(parts) && (p.Size < s.Limits.Least || p.Number >= parts[i+1].Number) {
				return fmt.Errorf("%s: part %d of %d bytes is too small or out of order", id.Name, p.Number, p.Size)
			}
			if s.Limits.Equal && (p.Size > parts[0].Size || i+1 < len(parts) && p.Size != parts[0].Size) {
				return fmt.Errorf("%s: part %d has another size than the first", id.Name, p.Number)
			}
			content = append(content, u.parts[p]...)
		}
		delete(s.uploads, id.ID)
		s.set(id.Name, content, id.MediaType)
		return nil
	})
}

func (v service) Abort(ctx context.Context, id remote.Upload) error {
	return v.do(ctx, id.Name, true, func(s *Server) error {
		if s.upload(id.Name, id.ID) != nil {
			delete(s.uploads, id.ID)
		}
		return nil
	})
}

func (s *Server) set(name string, content []byte, mediaType string) *object {
	s.made++
	o := &object{content, mediaType, storage.Version{ModTime: time.Now().Unix() * 1e9, Tag: fmt.Sprintf("0x%X", s.made)}}
	s.objects[name] = o
	if s.Flavour == S3 {
		o.version.Tag = hash(content)
	} else {
		maps.DeleteFunc(s.uploads, func(_ string, u *upload) bool { return u.name == name })
	}
	return o
}
