package releases

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// sameAs is the PAX record of a file whose content is in an earlier archive. Its value is the
// checksum. So a release adds only what it stores in another way.
const sameAs = "HALORUN.same"

func checksum(content []byte) string { return fmt.Sprintf("%.8x", sha256.Sum256(content)) }

// readArchive calls do for each entry. It takes from known and adds to it: contents by their
// checksums.
func (w workspace) readArchive(r release, known map[string][]byte, do func(*tar.Header, []byte)) {
	packed, err := os.ReadFile(r.archive())
	w.Check(err)
	unpacked, err := zstd.NewReader(bytes.NewReader(packed))
	w.Check(err)
	defer unpacked.Close()

	for entries := tar.NewReader(unpacked); ; {
		header, err := entries.Next()
		if err == io.EOF {
			return
		}
		w.Check(err)
		content, err := io.ReadAll(entries)
		w.Check(err)
		known[checksum(content)] = content

		if sum := header.PAXRecords[sameAs]; sum != "" {
			if content = known[sum]; content == nil {
				w.Fatalf("%s: no earlier archive has the content of %s", r.archive(), header.Name)
			}
		}
		do(header, content)
	}
}

func (w workspace) earlierContents() map[string][]byte {
	known := make(map[string][]byte)
	for _, r := range releases()[:w.number()-1] {
		w.readArchive(r, known, func(*tar.Header, []byte) {})
	}
	return known
}

// leftBy returns the folder as a release has left it.
func leftBy(t *testing.T, r release) workspace {
	t.Helper()
	w := newWorkspace(t, r)
	w.readArchive(r, w.earlierContents(), func(header *tar.Header, content []byte) {
		path, mode := w.Path(header.Name), header.FileInfo().Mode()
		if mode.IsDir() {
			w.Check(os.MkdirAll(path, mode.Perm()))
			return
		}
		w.Check(os.WriteFile(path, content, mode))
		w.Check(os.Chtimes(path, header.ModTime, header.ModTime))
	})
	return w
}

// pack returns the folder as an archive.
func (w workspace) pack() []byte {
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	w.Check(err)
	entries, known := tar.NewWriter(compressor), w.earlierContents()

	w.Check(fs.WalkDir(os.DirFS(w.Dir), ".", func(name string, entry fs.DirEntry, err error) error {
		w.Check(err)
		info, err := entry.Info()
		w.Check(err)
		header := &tar.Header{Name: name, Mode: int64(info.Mode().Perm()), ModTime: info.ModTime(), Format: tar.FormatPAX}
		if info.IsDir() {
			header.Typeflag = tar.TypeDir
			return entries.WriteHeader(header)
		}
		if !info.Mode().IsRegular() { // the socket of a killed job
			return nil
		}

		content := w.Read(name)
		if sum := checksum(content); len(known[sum]) > 0 {
			header.PAXRecords, content = map[string]string{sameAs: sum}, nil
		}
		header.Size = int64(len(content))
		w.Check(entries.WriteHeader(header))
		_, err = entries.Write(content)
		return err
	}))
	w.Check(errors.Join(entries.Close(), compressor.Close()))
	return packed.Bytes()
}
