package cloud

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	"halorun/internal/notice"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/web"
)

// webService is the remote.Service of URLs. It can only read. To sign a name is to give it back its query and password.
type webService struct {
	mu      sync.Mutex
	queries map[string]string        // by name; "" for a URL that was given without one
	folders map[string]string        // the first query in each folder
	wide    map[string]string        // by origin: the first SAS that covers more than one blob
	shared  map[string]bool          // the names that have come with several queries
	marks   map[string]bool          // that distinguish has put into names
	users   map[string]*url.Userinfo // by origin
}

var errURL = errors.New("invalid URL; write https://HOST/PATH, and escape special characters of a password, such as / as %2F")

func newWebService() *webService {
	return &webService{
		queries: map[string]string{}, folders: map[string]string{}, wide: map[string]string{},
		marks: map[string]bool{}, shared: map[string]bool{}, users: map[string]*url.Userinfo{},
	}
}

// admit remembers the secrets of a URL, and returns it without them.
func (w *webService) admit(address string) (string, error) {
	address, _, _ = strings.Cut(strings.TrimRight(address, " "), "#")
	address, query, hasQuery := strings.Cut(address, "?")
	authority, path := storage.Split(address)
	u, err := url.Parse("http://" + authority) // without a scheme, a host may have several colons
	if err != nil || u.Hostname() == "" {
		return "", errURL
	}
	if port, err := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16); err != nil || port == 0 {
		return "", errURL
	}
	origin := storage.Scheme(address) + "://" + strings.ToLower(authority[strings.LastIndex(authority, "@")+1:])
	name := origin + "/" + path
	w.mu.Lock()
	defer w.mu.Unlock()
	// A name that has been admitted may come again, and then has no query.
	earlier, known := w.queries[name]
	if user := w.users[origin]; user != nil && u.User != nil && user.String() != u.User.String() {
		return "", errors.New("another URL of this server has another user or password; use one for each server")
	}
	sameImage := query == earlier || (min(query, earlier) == "" && isWide(query+earlier))
	if known && hasQuery && (!sameImage || w.shared[name]) {
		w.shared[name] = true
		name, earlier = w.distinguish(name, query), ""
	}
	w.queries[name] = cmp.Or(earlier, query)
	if u.User != nil {
		w.users[origin] = u.User
	}
	if folder := storage.Dir(strings.TrimSuffix(name, "/")); query != "" && w.folders[folder] == "" {
		w.folders[folder] = query
	}
	if isWide(query) && w.wide[origin] == "" {
		w.wide[origin] = query
	}
	return name, nil
}

// distinguish returns a name for a URL that differs from another one only in its query. A checksum
// of the query comes before the extension, so the name reveals no secret.
func (w *webService) distinguish(name, query string) string {
	mark := fmt.Sprintf("~%.8x", sha256.Sum256([]byte(name+"?"+query)))
	w.marks[mark] = true

	_, key := storage.Split(name)
	base := strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/') + 1
	end := base + strings.IndexAny(key[base:]+".", "./")
	return storage.Origin(name) + "/" + key[:end] + mark + key[end:]
}

// withoutMarks undoes distinguish in the path of a URL, or of a file below it.
func (w *webService) withoutMarks(path string) string {
	for _, rest := range strings.Split(path, "~")[1:] {
		if mark := "~" + rest[:min(16, len(rest))]; w.marks[mark] {
			path = strings.Replace(path, mark, "", 1)
		}
	}
	return path
}

// isWide reports whether a query is the SAS of a container, folder or account.
func isWide(query string) bool {
	if query == "" {
		return false
	}
	v, _ := url.ParseQuery(query)
	return v.Has("sig") && (v.Has("srt") || v.Get("sr") == "c" || v.Get("sr") == "d")
}

// queryOf returns the query of the nearest URL above or beside a name, which is always in the same origin. A URL that
// the user gave without a query inherits only a wide SAS, since another query could select other content.
func (w *webService) queryOf(name string) string {
	own, admitted := w.queries[name]
	if own != "" {
		return own
	}
	origin := storage.Origin(name)
	for above := name; len(above) > len(origin); {
		above = storage.Dir(above)
		if query := cmp.Or(w.queries[above], w.queries[above+"/"], w.folders[above]); query != "" && (!admitted || isWide(query)) {
			return query
		}
	}
	return w.wide[origin]
}

func (w *webService) Sign(_ context.Context, n remote.Need) (remote.Grant, error) {
	if n.Write {
		return remote.Grant{}, readOnly(n.Name)
	}
	host, path := storage.Split(n.Name)
	w.mu.Lock()
	defer w.mu.Unlock()
	if user := w.users[storage.Origin(n.Name)]; user != nil {
		host = user.String() + "@" + host
	}
	signed := storage.Scheme(n.Name) + "://" + host + "/" + escape(w.withoutMarks(path), "?#\"<>\\^`{|}")
	if query := w.queryOf(n.Name); query != "" {
		signed += "?" + escape(query, `"<>`)
	}
	return remote.Grant{URL: signed}, nil
}

// escape escapes what a browser would, and leaves existing escapes as they are, since a signature may cover them.
func escape(text, special string) string {
	var b strings.Builder
	for i := range len(text) {
		c, stray := text[i], false
		if c == '%' {
			_, err := url.PathUnescape(text[i:min(i+3, len(text))])
			stray = err != nil
		}
		if stray || c <= ' ' || c > '~' || strings.IndexByte(special, c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

func (w *webService) Explain(n remote.Need, status int, code string) error {
	what := fmt.Sprintf("status %d (%s)", status, cmp.Or(code, http.StatusText(status), "unknown"))
	w.mu.Lock()
	query := w.queryOf(n.Name)
	hasSecret := query != "" || w.users[storage.Origin(n.Name)] != nil
	w.mu.Unlock()
	switch refused := status == http.StatusUnauthorized || status == http.StatusForbidden; {
	case status == http.StatusNotFound || status == http.StatusGone:
		return notice.Because(fs.ErrNotExist, "%s: not found: %s", n.Name, what)
	case refused && web.ExpiredOn(query) != "":
		return notice.Because(fs.ErrPermission, "%s: access denied: %s; its signature expired on %s, so get a new URL", n.Name, what, web.ExpiredOn(query))
	case refused && hasSecret:
		return notice.Because(fs.ErrPermission, "%s: access denied: %s; check that its signature or password is complete and has not expired, and quote the URL in a shell", n.Name, what)
	case refused:
		return notice.Because(fs.ErrPermission, "%s: access denied: %s; give the URL with its signature or password, or write az:// or s3:// for an object in a store", n.Name, what)
	}
	return fmt.Errorf("%s: %s; check the URL", n.Name, what)
}

func readOnly(name string) error {
	return notice.Because(errors.ErrUnsupported, "%s: a URL can only be read; write to a path, az://CONTAINER/KEY or s3://BUCKET/KEY", name)
}

func (*webService) List(_ context.Context, prefix string, _ bool) iter.Seq2[storage.Info, error] {
	return func(yield func(storage.Info, error) bool) {
		yield(storage.Info{}, notice.Because(errors.ErrUnsupported, "%s: a folder on the web cannot be listed; name its images in a list (@FILE), or use az:// or s3://", prefix))
	}
}

func (*webService) Remove(_ context.Context, names ...string) error {
	if len(names) == 0 {
		return nil
	}
	return readOnly(names[0])
}

func (*webService) CheckWrite(_ context.Context, name string) error { return readOnly(name) }
func (*webService) Limits() storage.Limits                          { return storage.Limits{Count: 1, Least: 1, Most: 1} }

func (*webService) Begin(_ context.Context, name, _ string) (string, error) {
	return "", readOnly(name)
}

func (*webService) Parts(_ context.Context, u remote.Upload) ([]storage.Part, error) {
	return nil, readOnly(u.Name)
}

func (*webService) Complete(_ context.Context, u remote.Upload, _ []storage.Part) error {
	return readOnly(u.Name)
}

func (*webService) Abort(_ context.Context, u remote.Upload) error { return readOnly(u.Name) }
