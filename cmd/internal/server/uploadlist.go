package server

import (
	"cmp"
	"encoding/json"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/tus/tusd/v2/pkg/handler"
)

// uploadView is what clients see of an upload.
type uploadView struct {
	ID       string    `json:"id"`
	Name     string    `json:"name"`
	Bytes    int64     `json:"bytes"`    // of the complete image
	Received int64     `json:"received"` // bytes that the server has
	Created  time.Time `json:"created"`
}

// listUploads answers with the client's uploads, the oldest first. A client continues an incomplete
// one at /v1/uploads/ID.
func (s *Server) listUploads(w http.ResponseWriter, r *http.Request) error {
	list := []uploadView{}
	for id, one := range s.uploaded.of(clientOf(r.Context())) {
		// Without a file, it is being created or deleted.
		if st, err := os.Stat(filepath.Join(s.Store.Uploads(), id)); err == nil {
			list = append(list, uploadView{id, one.name, one.bytes, st.Size(), one.created})
		}
	}
	slices.SortFunc(list, func(a, b uploadView) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) })
	return writeJSON(w, http.StatusOK, map[string]any{"uploads": list})
}

// uploadList holds the uploads of all clients.
type uploadList struct {
	mu   sync.Mutex
	byID map[string]upload
}

type upload struct {
	owner, name string
	bytes       int64 // of the complete image
	created     time.Time
}

func (u *uploadList) load(dir string) error {
	paths, err := filepath.Glob(filepath.Join(dir, "*.info"))
	for _, path := range paths {
		b, err := os.ReadFile(path)
		var info handler.FileInfo
		if err == nil && json.Unmarshal(b, &info) == nil { // a crash can leave an incomplete file
			created, _ := time.Parse(time.RFC3339Nano, info.MetaData[createdKey]) // zero: of an older Halorun
			u.add(info.ID, upload{info.MetaData[ownerKey], info.MetaData[nameKey], info.Size, created})
		}
	}
	return err
}

func (u *uploadList) add(id string, one upload) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.byID[id] = one
}

func (u *uploadList) remove(id string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	delete(u.byID, id)
}

func (u *uploadList) usage(owner string) (images int, bytes int64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, one := range u.byID {
		if one.owner == owner {
			images, bytes = images+1, bytes+one.bytes
		}
	}
	return images, bytes
}

// of returns the uploads of a client by ID.
func (u *uploadList) of(owner string) map[string]upload {
	u.mu.Lock()
	defer u.mu.Unlock()
	own := maps.Clone(u.byID)
	maps.DeleteFunc(own, func(_ string, one upload) bool { return one.owner != owner })
	return own
}
