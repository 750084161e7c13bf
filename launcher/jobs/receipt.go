package jobs

import (
	"context"
	"encoding/json"
	"path/filepath"
	"strings"
	"time"

	"halorun/internal/files"
	"halorun/internal/storage"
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

	Outcome *Outcome `json:"outcome,omitempty"` // only for a standby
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
	r, err := p.readReceipt(ctx, name)
	if err != nil {
		return nil
	}
	return &r
}

func (p Place) readReceipt(ctx context.Context, name string) (r Receipt, err error) {
	files.Refresh(p.Root)
	f, err := storage.Open(ctx, p.Store, p.Folder(ReceiptPrefix+name))
	if err != nil {
		return r, err
	}
	defer f.Close()
	b := make([]byte, 32<<10)
	n, _ := f.ReadAt(b, 0) // after an error, the bytes are not valid JSON
	err = json.Unmarshal(b[:n], &r)
	return r, err
}

// SaveReceipt replaces the receipt with a name. It waits for the disk only if the job's files are on the disk.
func (p Place) SaveReceipt(ctx context.Context, name string, r Receipt) error {
	b, _ := json.Marshal(r) // a receipt can be marshalled
	return p.Store.Save(ctx, p.Folder(ReceiptPrefix+name), b, storage.SaveOptions{Personal: true, Durable: r.Boot == ""})
}

// PruneReceipts removes the receipts that are older than MaxAge. The next call tries again after an error.
func (p Place) PruneReceipts(ctx context.Context, now time.Time) {
	for info, err := range p.Store.Objects(ctx, p.Root) {
		if err == nil && strings.HasPrefix(filepath.Base(info.Name), ReceiptPrefix) && isOld(info.ModTime, now) {
			_ = p.Store.Remove(ctx, info.Name)
		}
	}
}
