package worker

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
)

// note is a message from the readers of a rank to the launcher. It has a notice for the user, or the
// index of a file, or else it asks for that index.
type note struct {
	Notice string
	File   string // a result of versionOf
	Index  []byte
}

// noteMark distinguishes a note from a rank's other questions.
const noteMark = "note "

const (
	keptIndexBytes = 64 << 20 // in each process
	mostSentIndex  = 8 << 20  // fits into a control message
)

// shareIndex returns the index of a file if the note, this process or the launcher has one. All three then have it.
func shareIndex(ctx context.Context, n note) []byte {
	index, _ := readers.indexes.Get(ctx, n.File, keptIndexBytes, func() ([]byte, int64, error) {
		index := append(tellLauncher(ctx, n), n.Index...)
		if len(index) == 0 {
			return nil, 0, fs.ErrNotExist
		}
		return index, int64(len(index)), nil
	})
	return index
}

// tellLauncher returns the result of AnswerNote, or nil in the launcher.
func tellLauncher(ctx context.Context, n note) []byte {
	if readers.launcher == nil || len(n.Index) > mostSentIndex {
		return nil
	}
	text, _ := json.Marshal(n)                                            // texts and bytes cannot fail
	answer, _ := readers.launcher(ctx, append([]byte(noteMark), text...)) // an error means that the job has ended
	return answer
}

// AnswerNote answers a rank's question if that is from its readers. notice may be "".
func AnswerNote(ctx context.Context, question []byte) (answer []byte, notice string, ok bool) {
	var n note
	text, ok := bytes.CutPrefix(question, []byte(noteMark))
	if !ok || json.Unmarshal(text, &n) != nil {
		return nil, "", false
	}
	index := shareIndex(ctx, n)
	if len(n.Index) > 0 || len(index) > mostSentIndex {
		index = nil
	}
	return index, n.Notice, true
}
