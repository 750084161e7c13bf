package folder

import (
	"context"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// tableOnly is the destination of a job whose only result is a table. The journal has all that an image gives.
type tableOnly struct{}

func (tableOnly) share(*Job) (mark, error)                                { return mark{}, nil }
func (tableOnly) canWrite(*Member, mark) bool                             { return true }
func (tableOnly) singleWriterOptions(*draftStore, string) storage.Options { return storage.Options{} }
func (tableOnly) prepare(*draftStore, *Entry, *storage.Options) error     { return nil }
func (tableOnly) commit(*pendingOutput, *Record) error                    { return nil }
func (tableOnly) failure(_ *Job, err error) error                         { return err }
func (tableOnly) sync(*Job) error                                         { return nil }

func (tableOnly) put(_ context.Context, _ *thread, w *work, now func(*work) error) error {
	return now(w)
}

func (tableOnly) inventory(context.Context, anywhere.Store, string) inventory { return tableOnly{} }

func (tableOnly) MayHave(string, *storage.Folder) bool { return false }
func (tableOnly) has(context.Context, *Record) bool    { return true }
func (tableOnly) Err() error                           { return nil }
func (tableOnly) Close()                               {}

// NoOutputs returns the Outputs of a job whose only result is a table.
func NoOutputs() *Outputs { return &Outputs{tableOnly{}} }

// noWriter is the raster.Writer of such a job.
type noWriter struct{}

func (noWriter) Begin() error                  { return nil }
func (noWriter) WriteRows(int, [][]byte) error { return nil }
func (noWriter) Finish() error                 { return nil }
func (noWriter) Abort()                        {}
