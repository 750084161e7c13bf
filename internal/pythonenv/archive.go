package pythonenv

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"compress/bzip2"
	"io"
	"io/fs"
	"strings"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"
)

// eachEntry calls visit for the entries of a ZIP or tar file. That may be compressed with gzip,
// bzip2, xz or zstd.
func eachEntry(archive *io.SectionReader, visit func(*tar.Header, io.Reader) error) (err error) {
	buffered := bufio.NewReaderSize(archive, 256<<10)
	start, _ := buffered.Peek(4) // reading reports the error
	var plain io.Reader = buffered
	switch start := string(start); {
	case start == "PK\x03\x04":
		return eachInZip(archive, visit)
	case strings.HasPrefix(start, "\x1f\x8b"):
		plain, err = gzip.NewReader(buffered)
	case strings.HasPrefix(start, "BZh"):
		plain = bzip2.NewReader(buffered)
	case start == "\xfd7zX":
		plain, err = xz.NewReader(buffered)
	case start == "\x28\xb5\x2f\xfd":
		plain, err = zstd.NewReader(buffered, zstd.WithDecoderConcurrency(1)) // so it needs no Close
	}
	if err != nil {
		return err
	}

	for entries := tar.NewReader(plain); ; {
		h, err := entries.Next()
		if err == io.EOF {
			_, err = io.Copy(io.Discard, plain) // the checksum comes last
			return err
		}
		if err == nil {
			err = visit(h, entries)
		}
		if err != nil {
			return err
		}
	}
}

func eachInZip(archive *io.SectionReader, visit func(*tar.Header, io.Reader) error) error {
	z, err := zip.NewReader(archive, archive.Size())
	if err != nil {
		return err
	}
	for _, f := range z.File {
		if err := visitZipped(f, visit); err != nil {
			return err
		}
	}
	return nil
}

func visitZipped(f *zip.File, visit func(*tar.Header, io.Reader) error) error {
	content, err := f.Open()
	if err != nil {
		return err
	}
	defer content.Close()

	var link []byte
	if f.Mode()&fs.ModeSymlink != 0 {
		if link, err = io.ReadAll(io.LimitReader(content, 4096)); err != nil {
			return err
		}
	}
	h, err := tar.FileInfoHeader(f.FileInfo(), string(link))
	if err != nil {
		return err
	}
	h.Name = f.Name
	return visit(h, content)
}
