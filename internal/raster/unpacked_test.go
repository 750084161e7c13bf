package raster

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"os"
	"testing"

	"halorun/internal/scratch"
	"halorun/internal/storage"
	"halorun/internal/worker"
)

// taggedStore gives its files a version, so that the Readers of their pages may share what they
// have decoded.
type taggedStore struct {
	storage.Opener
	tag string
}

type taggedObject struct {
	storage.Object
	tag string
}

func (s taggedStore) Open(ctx context.Context, name string) (storage.Object, error) {
	o, err := s.Opener.Open(ctx, name)
	return taggedObject{o, s.tag}, err
}

func (o taggedObject) Unwrap() storage.Object { return o.Object }

func (o taggedObject) Stat(ctx context.Context) (storage.Info, error) {
	info, err := o.Object.Stat(ctx)
	info.Tag = o.tag
	return info, err
}

// gzippedScan is a tinyScan in a gzip file whose size does not depend on the samples.
type gzippedScan tinyScan

func (f gzippedScan) put(t *testing.T, files map[string][]byte, name string) {
	tinyScan(f).put(t, files, name)
	var packed bytes.Buffer
	w, _ := gzip.NewWriterLevel(&packed, gzip.NoCompression) // the level is valid
	_, _ = w.Write(files[name])                              // a Buffer has no errors
	w.Close()
	files[name] = packed.Bytes()
}

// readPage reads as a job does that has a result for each page.
func readPage(t *testing.T, s *linkedFiles, store storage.Opener, words string) (string, error) {
	names, o := parseReading(t, s, "one-plane "+words)
	o.EachPage = true
	got, err := readImage(t.Context(), s, store, names, o)
	return got.samples, err
}

func TestPagesShareNothingWithAnotherVersionOfTheirFile(t *testing.T) {
	unique := t.TempDir()
	for _, tags := range [][2]string{{unique + "1", unique + "2"}, {"", ""}} {
		for i, samples := range []string{"3 4", "5 6"} {
			s := tinyFiles{"a.nii.gz": gzippedScan{samples: "1 2 | " + samples}}.store(t)

			got, err := readPage(t, s, taggedStore{s, tags[i]}, "a.nii.gz page=2 reslice=RAS")

			if err != nil || got != samples {
				t.Errorf("tag %q: got %q and the error %v, want %q", tags[i], got, err, samples)
			}
		}
	}
}

func TestPagesShareNothingWithOtherOptions(t *testing.T) {
	s := tinyFiles{"a.nii.gz": gzippedScan{samples: "1 2 | 3 4"}}.store(t)
	store := taggedStore{s, t.TempDir()}
	for _, c := range []readingCase{
		{of: "page=1 project=max", want: "3 4"},
		{of: "page=1 project=min", want: "1 2"},
		{of: "page=1 reslice=LAI", want: "4 3"},
		{of: "page=2 reslice=LAI", want: "2 1"},
		{of: "page=2 reslice=LAI nodata=2", want: "_ 1"},
		{of: "page=2", want: "3 4"},
	} {
		if got, err := readPage(t, s, store, "a.nii.gz "+c.of); err != nil || got != c.want {
			t.Errorf("%s: got %q and the error %v, want %q", c.of, got, err, c.want)
		}
	}
}

func TestFailedPageDoesNotSpoilTheNextOne(t *testing.T) {
	s := tinyFiles{"a.nii.gz": gzippedScan{samples: "1 2 | 3 4"}}.store(t)
	unique := t.TempDir()
	for at, failed := int64(1), true; failed; at++ {
		unique += "+"
		mount := &badMount{Opener: taggedStore{s, unique}, failAt: at}
		_, err := readPage(t, s, mount, "a.nii.gz page=1 reslice=LAS")
		if failed = mount.calls.Load() >= at; failed && err == nil {
			t.Errorf("call %d has failed without an error", at)
		}

		if got, err := readPage(t, s, mount, "a.nii.gz page=2 reslice=LAS"); failed && (err != nil || got != "4 3") {
			t.Errorf("after call %d has failed: got %q and the error %v", at, got, err)
		}
	}
}

func TestUnpackedFilesDoNotOverlap(t *testing.T) {
	checkReadings(t, tinyFiles{"a.nii.gz": gzippedScan{samples: "1 | 2"}, "b.nii.gz": gzippedScan{samples: "3 | 4"}}, []readingCase{
		{of: "a.nii.gz with=b.nii.gz", want: "1+3 | 2+4", faults: true},
	})
}

func TestUnpackingReportsAMissingScratchFile(t *testing.T) {
	s := tinyFiles{"a.nii.gz": gzippedScan{samples: "1 2"}}.store(t)
	names, o := parseReading(t, s, "a.nii.gz")
	o.Scratch = func() (*os.File, error) { return nil, os.ErrPermission }

	if _, err := readImage(t.Context(), s, s, names, o); !errors.As(err, new(*scratch.Error)) {
		t.Errorf("got the error %v", err)
	}
}

func TestPagesShareNothingWithTheReaderOfAnotherJob(t *testing.T) {
	keyOf := func(job string) string {
		return Options{Reader: &worker.Reader{Name: "@/a.py", Job: job}}.keyOfAllPages()
	}
	if keyOf("old") == keyOf("new") {
		t.Error("both have the same key")
	}
}

func TestPageOfManyIsRefusedLikeASingleOne(t *testing.T) {
	s := tinyFiles{"a.nii": tinyScan{samples: "1 2 | 3 4"}}.store(t)

	if got, err := readPage(t, s, taggedStore{s, t.TempDir()}, "a.nii page=1 reslice=missing.nii"); err == nil {
		t.Errorf("got %q", got)
	}
}

func TestPagesOfAZarrReadTheirChunks(t *testing.T) {
	s := tinyFiles{"a.zarr": tinyZarr{samples: "1 2 | 3 4 | 5 6 | 7 8", times: 2}}.store(t)
	store := taggedStore{s, t.TempDir()}
	for _, c := range []readingCase{{of: "page=1", want: "3 4"}, {of: "page=2", want: "7 8"}} {
		if got, err := readPage(t, s, store, "a.zarr project=max "+c.of); err != nil || got != c.want {
			t.Errorf("%s: got %q and the error %v, want %q", c.of, got, err, c.want)
		}
	}
}
