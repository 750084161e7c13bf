package folder

import (
	"context"

	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
)

// nowhere is the destination of a job whose only result is a table. The journal has all that a picture gives.
type nowhere struct{}

func (nowhere) share(*Job) (mark, error)                       { return mark{}, nil }
func (nowhere) admits(*Member, mark) bool                      { return true }
func (nowhere) single(string) storage.Options                  { return storage.Options{} }
func (nowhere) prepare(*store, *Entry, *storage.Options) error { return nil }
func (nowhere) commit(*pending, *Record) error                 { return nil }
func (nowhere) failure(_ *Job, err error) error                { return err }
func (nowhere) sync(*Job) error                                { return nil }

func (nowhere) put(_ context.Context, _ *lane, w *work, now func(*work) error) error { return now(w) }

func (nowhere) inventory(context.Context, anywhere.Store, string) inventory { return nowhere{} }

func (nowhere) MayHave(string, *storage.Folder) bool { return false }
func (nowhere) has(context.Context, *Record) bool    { return true }
func (nowhere) Err() error                           { return nil }
func (nowhere) Close()                               {}

// NoOutputs returns the Outputs of a job whose only result is a table.
func NoOutputs() *Outputs { return &Outputs{nowhere{}} }

// noWriter is the raster.Writer of such a job.
type noWriter struct{}

func (noWriter) Begin() error                  { return nil }
func (noWriter) WriteRows(int, [][]byte) error { return nil }
func (noWriter) Finish() error                 { return nil }
func (noWriter) Abort()                        {}
