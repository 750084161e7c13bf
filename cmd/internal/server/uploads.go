package server

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/tus/tusd/v2/pkg/filestore"
	"github.com/tus/tusd/v2/pkg/handler"
	"github.com/tus/tusd/v2/pkg/memorylocker"
	"golang.org/x/exp/slog"

	"halorun/internal/files"
)

// uploadParam is the parameter of /v1/jobs with the ID of an upload.
const uploadParam = "upload"

const uploadsPath = "/v1/uploads"

// Keys of an upload's metadata. The client chooses the name, and a folder that becomes part of it.
const (
	nameKey    = "filename"
	folderKey  = "folder"
	ownerKey   = "owner"
	createdKey = "created"
)

// uploads answers the routes for uploads in parts, which follow tus 1.0. A finished upload is on the
// disk before the last part is answered.
func (s *Server) uploads() (http.Handler, error) {
	s.uploaded = &uploadList{byID: make(map[string]upload)}
	composer := handler.NewStoreComposer()
	kept := &ownedUploads{filestore.New(s.Store.Uploads()), s.uploaded}
	kept.DirModePerm, kept.FileModePerm = 0o700, 0o600
	composer.UseCore(kept)
	composer.UseTerminater(kept)
	composer.UseLocker(memorylocker.New())
	if err := s.uploaded.load(s.Store.Uploads()); err != nil {
		return nil, err
	}
	h, err := handler.NewHandler(handler.Config{
		StoreComposer: composer, BasePath: s.BasePath + uploadsPath, MaxSize: s.Limits.Bytes, NetworkTimeout: s.Limits.Patience,
		DisableDownload: true, DisableConcatenation: true, Cors: &handler.CorsConfig{Disable: true},
		Logger: slog.New(slog.NewTextHandler(io.Discard, nil)), // errors of clients are not the server's
		PreUploadCreateCallback: func(e handler.HookEvent) (r handler.HTTPResponse, c handler.FileInfoChanges, err error) {
			c.ID = newID()
			owner := clientOf(e.Context)
			now := time.Now().UTC()
			c.MetaData = handler.MetaData{nameKey: inFolder(e.Upload.MetaData[folderKey], e.Upload.MetaData[nameKey]), ownerKey: owner, createdKey: now.Format(time.RFC3339Nano)}
			if folder, _ := splitName(e.Upload.MetaData[nameKey]); folder != "" && e.Upload.MetaData[folderKey] == "" {
				c.MetaData[folderKey] = folder
			}
			images, bytes := s.uploaded.usage(owner)
			if err = s.checkSpace(e.Upload.Size); err == nil {
				err = s.Limits.keep(s.Store, owner, images+1, bytes+e.Upload.Size)
			}
			if err == nil {
				s.uploaded.add(c.ID, upload{owner, c.MetaData[nameKey], e.Upload.Size, now})
			}
			return r, c, tusError(e.Context, err)
		},
		PreFinishResponseCallback: func(e handler.HookEvent) (r handler.HTTPResponse, err error) {
			for _, path := range []string{filestore.StorageKeyPath, filestore.StorageKeyInfoPath} {
				err = errors.Join(err, files.SyncFile(e.Upload.Storage[path]))
			}
			return r, tusError(e.Context, errors.Join(err, files.SyncFolder(s.Store.Uploads()), s.Store.Beat()))
		},
		PreUploadTerminateCallback: func(e handler.HookEvent) (r handler.HTTPResponse, err error) {
			s.uploaded.remove(e.Upload.ID)
			s.copies.Forget(e.Upload.ID)
			return r, nil
		},
	})
	if err != nil {
		return nil, err
	}
	stripped := http.StripPrefix(uploadsPath, h)
	return answer(func(w http.ResponseWriter, r *http.Request) error {
		answer := &foreign{ResponseWriter: w}
		stripped.ServeHTTP(answer, r.WithContext(context.WithValue(r.Context(), foreignKey{}, answer)))
		return s.explainUpload(answer.failure())
	}), nil
}

// uploadMistakes says what to do after errors of tusd.
var uploadMistakes = map[string]string{
	handler.ErrUnsupportedVersion.ErrorCode:  "send the header Tus-Resumable: 1.0.0",
	handler.ErrInvalidUploadLength.ErrorCode: "send the size of the whole image in the header Upload-Length",
	handler.ErrNotImplemented.ErrorCode:      "send the size of the whole image in the header Upload-Length",
	handler.ErrInvalidContentType.ErrorCode:  "send the header Content-Type: application/offset+octet-stream",
	handler.ErrInvalidOffset.ErrorCode:       "send the number of bytes that the server has in the header Upload-Offset; HEAD returns it",
	handler.ErrMismatchOffset.ErrorCode:      "Upload-Offset is not the number of bytes that the server has; HEAD returns it",
	handler.ErrSizeExceeded.ErrorCode:        "the part is longer than the rest of the upload",
	handler.ErrNotFound.ErrorCode:            "no such upload; it may have expired",
}

// explainUpload returns an error of tusd in the server's words, and any other as it is.
func (s *Server) explainUpload(err error) error {
	if err == nil {
		return nil
	}
	code, _, _ := strings.Cut(err.Error(), ":")
	switch code {
	case handler.ErrMaxSizeExceeded.ErrorCode:
		return &http.MaxBytesError{Limit: s.Limits.Bytes}
	case handler.ErrReadTimeout.ErrorCode:
		return problemf(http.StatusRequestTimeout, "the part arrives too slowly; continue with the rest")
	case handler.ErrConnectionReset.ErrorCode, handler.ErrUnexpectedEOF.ErrorCode:
		return io.ErrUnexpectedEOF
	}
	if p := new(problem); errors.As(err, &p) && uploadMistakes[code] != "" {
		return problemf(p.Status, "%s", uploadMistakes[code])
	}
	return err
}

// tusError makes tusd refuse a request, which is then answered with err.
func tusError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}
	refuse(ctx, err)
	return handler.Error{HTTPResponse: handler.HTTPResponse{StatusCode: http.StatusInternalServerError}}
}

// ownedUploads shows each client only its own uploads.
type ownedUploads struct {
	filestore.FileStore
	list *uploadList
}

// NewUpload implements handler.DataStore.
func (o *ownedUploads) NewUpload(ctx context.Context, info handler.FileInfo) (handler.Upload, error) {
	u, err := o.FileStore.NewUpload(ctx, info)
	if err != nil {
		o.list.remove(info.ID) // otherwise it would count for the client until the server ends
	}
	return u, err
}

// isID reports whether newID could have returned the text, which then contains no path.
func isID(s string) bool {
	return len(s) == 26 && strings.Trim(s, "abcdefghijklmnopqrstuvwxyz234567") == ""
}

// GetUpload implements handler.DataStore.
func (o *ownedUploads) GetUpload(ctx context.Context, id string) (handler.Upload, error) {
	if !isID(id) {
		return nil, handler.ErrNotFound
	}
	u, err := o.FileStore.GetUpload(ctx, id)
	if err != nil {
		return nil, err
	}
	info, err := u.GetInfo(ctx)
	if err == nil && info.MetaData[ownerKey] != clientOf(ctx) {
		return nil, handler.ErrNotFound
	}
	return u, err
}

// upload returns an upload of the client. missing is the status if there is none.
func (s *Server) upload(ctx context.Context, id string, missing int) (info handler.FileInfo, err error) {
	kept := ownedUploads{filestore.New(s.Store.Uploads()), s.uploaded}
	u, err := kept.GetUpload(ctx, id)
	if errors.Is(err, handler.ErrNotFound) {
		return info, problemf(missing, "no such upload: %.40q; it may have expired", id)
	}
	if err != nil {
		return info, err
	}
	return u.GetInfo(ctx)
}

// finished is like upload, but returns a problem unless the upload is complete.
func (s *Server) finished(ctx context.Context, id string, missing int) (handler.FileInfo, error) {
	info, err := s.upload(ctx, id, missing)
	if err == nil && (info.SizeIsDeferred || info.Offset != info.Size) {
		err = problemf(http.StatusConflict, "upload %s is not complete: the server has %d of %d bytes", id, info.Offset, info.Size)
	}
	return info, err
}

// takeUpload gives a finished upload a second name, as the input of a job. The upload stays for other
// jobs.
func (s *Server) takeUpload(ctx context.Context, id, to string) (one received, err error) {
	info, err := s.finished(ctx, id, http.StatusBadRequest)
	if err != nil {
		return one, err
	}
	if err := os.Link(info.Storage[filestore.StorageKeyPath], to); err != nil {
		return one, err
	}
	f, err := os.Open(to)
	if err != nil {
		return one, err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, f)
	return received{info.MetaData[nameKey], info.MetaData[folderKey], info.Size, sum.Sum(nil), id}, err
}

// expireUploads deletes uploads to which nothing was added since the given time.
func (s *Server) expireUploads(before time.Time) error {
	entries, err := os.ReadDir(s.Store.Uploads())
	for _, e := range entries {
		id, isInfo := strings.CutSuffix(e.Name(), ".info")
		path := filepath.Join(s.Store.Uploads(), id)
		if st, statErr := files.Stat(path); isInfo && statErr == nil && st.ModTime().Before(before) {
			err = errors.Join(err, os.Remove(path), os.Remove(path+".info"))
			s.uploaded.remove(id)
			s.copies.Forget(id)
		}
	}
	return err
}
