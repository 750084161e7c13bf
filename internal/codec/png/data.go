package png

import (
	"bufio"
	"encoding/binary"
	"hash/crc32"
	"io"
	"sync"

	"halorun/internal/codec/inflate"
)

// dataReader reads the data of consecutive IDAT chunks and verifies their checksums.
type dataReader struct {
	file *bufio.Reader
	at   int64 // offset of the next byte in the file
	now  chunk
	left int64 // bytes left in now
	sum  uint32
	err  error // returned by all later calls
}

// Read implements io.Reader. After the last IDAT chunk it returns io.EOF.
func (d *dataReader) Read(p []byte) (int, error) {
	for d.err == nil && d.left == 0 {
		d.err = d.next()
	}
	if d.err != nil {
		return 0, d.err
	}
	n, err := d.file.Read(p[:min(int64(len(p)), d.left)])
	d.sum = crc32.Update(d.sum, crc32.IEEETable, p[:n])
	d.left -= int64(n)
	d.at += int64(n)
	if err != nil {
		d.err = readError(err)
	}
	return n, d.err
}

// next reads the end of the current chunk and the head of the next one.
func (d *dataReader) next() error {
	if d.now.kind != "" {
		b, err := d.take(4)
		if err != nil {
			return err
		}
		if binary.BigEndian.Uint32(b) != d.sum {
			return errChecksum(d.now)
		}
	}
	b, err := d.take(8)
	if err != nil {
		return err
	}
	if d.now, err = parseHead(b, d.at); err != nil {
		return err
	}
	if d.now.kind != "IDAT" {
		return io.EOF
	}
	d.left, d.sum = d.now.n, crc32.ChecksumIEEE(b[4:])
	return nil
}

// take returns the next n bytes of the file. They are valid until the next read.
func (d *dataReader) take(n int) ([]byte, error) {
	b, err := d.file.Peek(n)
	if err != nil {
		return nil, readError(err)
	}
	_, _ = d.file.Discard(n) // cannot fail after Peek
	d.at += int64(n)
	return b, nil
}

// inflater decompresses the image data.
type inflater struct {
	data  dataReader
	flate inflate.Reader
}

const fileBuffer = 128 << 10

var inflaters = sync.Pool{New: func() any {
	return &inflater{data: dataReader{file: bufio.NewReaderSize(nil, fileBuffer)}}
}}

// newInflater returns an inflater for the IDAT chunks that begin at byte at. The caller must call
// close.
func newInflater(src io.ReaderAt, at, size int64) *inflater {
	f := inflaters.Get().(*inflater)
	f.data = dataReader{file: f.data.file, at: at}
	f.data.file.Reset(io.NewSectionReader(src, at, size-at))
	f.flate.Reset(&f.data)
	return f
}

func (f *inflater) close() {
	f.data.file.Reset(nil)
	inflaters.Put(f)
}

// end checks the data after the last row. If more data follows the rows, the checksum also covers
// that data and is not verified.
func (f *inflater) end() error {
	switch _, err := f.flate.Read(make([]byte, 1)); err {
	case nil, io.EOF:
	case io.ErrUnexpectedEOF:
		return Damage("its image data ends before its checksum")
	default:
		return inflateError(err)
	}
	if _, err := io.Copy(io.Discard, &f.data); err != nil {
		return inflateError(err)
	}
	return nil
}
