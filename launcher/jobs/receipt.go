package jobs

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/internal/storage"
	"halorun/internal/storage/remote"
)

// Receipt is what stays of a finished job, so that the same command can find its work done.
type Receipt struct {
	Job string `json:"job"`
	Key string `json:"key"` // checksum of INPUT and the options
	// Result is a checksum of the names, sizes and versions of the job's files. It is "" if they are unknown.
	Result string `json:"result"`
	// Boot is set if the files may not be on the disk yet. Result proves nothing after another boot.
	Boot    string `json:"boot,omitempty"`
	Objects *int64 `json:"objects,omitempty"` // rows of the table
}

// ReceiptPrefix begins the name of the file of a Receipt.
const ReceiptPrefix = ".halorun.done."

// OwnReceipts returns this user's place for receipts on this host. Its Root is "" if there is none.
func OwnReceipts() Place {
	root, err := Root()
	if err != nil {
		return Place{}
	}
	return Place{Root: filepath.Join(filepath.Dir(root), "finished")}
}

// Receipt returns the receipt with a name, or nil if it is missing or unreadable.
func (p Place) Receipt(ctx context.Context, name string) *Receipt {
	f, err := storage.Open(ctx, p.Store, p.Folder(ReceiptPrefix+name))
	if err != nil {
		return nil
	}
	defer f.Close()
	b := make([]byte, 1024)
	n, _ := f.ReadAt(b, 0) // after an error, the bytes are not valid JSON
	var r *Receipt
	if json.Unmarshal(b[:n], &r) != nil {
		return nil
	}
	return r
}

// SaveReceipt replaces the receipt with a name. It waits for the disk only if the job's files are on the disk.
func (p Place) SaveReceipt(ctx context.Context, name string, r Receipt) error {
	b, _ := json.Marshal(r) // a receipt can be marshalled
	path := p.Folder(ReceiptPrefix + name)
	if p.InStore() {
		_, err := p.Store.Remote.Put(ctx, path, int64(len(b)), storage.Bytes(b), remote.Condition{})
		return err
	}
	if err := os.MkdirAll(p.Root, 0o700); err != nil {
		return err
	}
	if r.Boot != "" {
		return os.WriteFile(path, b, 0o600)
	}
	return files.Write(path, b, 0o600)
}

// PruneReceipts removes the receipts that are older than MaxAge. The next call tries again after an error.
func (p Place) PruneReceipts(ctx context.Context, now time.Time) {
	isReceipt := func(name string, folder bool) bool {
		return !folder && strings.HasPrefix(filepath.Base(name), ReceiptPrefix)
	}
	all := p.Store.Find(ctx, p.Root+"/", isReceipt)
	if p.InStore() {
		all = p.Store.Scan(ctx, p.Folder(""), true) // Find would list all checkpoints
	}
	for info, err := range all {
		switch {
		case err != nil || !isReceipt(info.Name, false) || !isOld(info.ModTime, now):
		case p.InStore():
			_ = p.Store.Remote.Remove(ctx, info.Name)
		default:
			_ = os.Remove(info.Name)
		}
	}
}
