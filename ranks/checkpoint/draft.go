package checkpoint

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"halorun/internal/storage"
	"halorun/ranks/checkpoint/ledger"
)

// A draft that is a folder outlasts the hosts that write to it, but their ledgers do not. So members
// on hosts other than the head keep the checksums and the fragments of their chunk rows in the
// draft. These files are closed but not synced, like the chunks themselves.

// The names of files in the draft have draftMark. Those with a list of Appended have listMark, too:
// Load shares them like items, but they have no itemKey.
const draftMark, listMark = ".draft", itemMark + "list_"

// draftFiles is the part of a ledger that lies in the draft.
type draftFiles struct {
	dir  string      // "" unless the draft is a folder on a disk
	used atomic.Bool // this member writes there
}

// LookInDraft makes Load find the files that members have kept in a draft.
func (l *Ledger) LookInDraft(draft string) {
	if l != nil {
		l.draft.dir = filepath.Join(draft, storage.LedgerFolder)
	}
}

// KeepInDraft sends all further items to the draft, which must be the head's.
func (l *Ledger) KeepInDraft() {
	if !l.TrustsDraft() {
		return
	}
	// MkdirAll could create a draft again that has been committed or removed.
	if err := os.Mkdir(l.draft.dir, 0o777); err == nil || errors.Is(err, fs.ErrExist) {
		l.draft.used.Store(true)
	}
}

func isInDraft(name string) bool { return strings.Contains(name, draftMark+itemMark) }

// dirOf returns the folder of a file of the ledger.
func (l *Ledger) dirOf(name string) string {
	if isInDraft(name) {
		return l.draft.dir
	}
	return l.options.Dir
}

// newItemFile returns a file for this member to write.
func (l *Ledger) newItemFile(item string) ledger.PageFile {
	name := l.name + item
	if l.draft.used.Load() {
		name = l.name + draftMark + item
	}
	return ledger.NewPageFile(l.dirOf(name), name, l.options.ID)
}

// itemFile returns a file that Load has listed.
func (l *Ledger) itemFile(name string) ledger.PageFile {
	return ledger.PageFile{Path: filepath.Join(l.dirOf(name), name), ID: l.options.ID}
}
