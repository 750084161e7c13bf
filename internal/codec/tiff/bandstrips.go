package tiff

import (
	"io"

	"halorun/internal/metadata"
	"halorun/internal/rowbuf"
)

// Strips whose bands are stored separately have a directory for each band. The pieces of a chunk
// are one strip of each.

// encodeBands appends one strip for each band of the rows.
func (s *Strips) encodeBands(dst []byte, sizes []uint32, rows [][]byte) (_ []byte, err error) {
	size, rowBytes := s.encoder.out.pixelBytes(), s.encoder.rowBytes
	own := rowbuf.New(len(rows), rowBytes)
	for band := range sizes {
		for y, row := range rows {
			rowbuf.Pick(own[y], row[band*size:], size, len(sizes)*size)
		}
		start := len(dst)
		if dst, err = s.encoder.encodeStrip(dst, own); err != nil {
			return dst, err
		}
		sizes[band] = uint32(len(dst) - start)
	}
	return dst, nil
}

// bandTables returns the offsets and sizes of the strips for each band's directory.
func (s *Strips) bandTables(pieces []uint32, at int64, big bool) [][]metadata.Tag {
	all := make([][]metadata.Tag, s.layout.Pieces)
	strips := len(pieces) / len(all)
	for band := range all {
		all[band] = []metadata.Tag{emptyTable(tagStripOffsets, strips, big), emptyTable(tagStripByteCounts, strips, big)}
	}
	for i := range pieces {
		band, strip := i%len(all), i/len(all)
		if s.Reordered {
			band, strip = i/strips, i%strips
		}
		size := int64(pieces[strip*len(all)+band])
		putTable(all[band][0].Data, big, strip, at)
		putTable(all[band][1].Data, big, strip, size)
		at += size
	}
	return all
}

// Reorder passes a framed file of so many uncompressed pages to write, with all rows of each band together. ImageJ
// expects them so, whatever the directories say.
func (s *Strips) Reorder(file *io.SectionReader, pages int, write func([]byte) error) error {
	buffer := make([]byte, plainChunkBytes)
	pass := func(at, end int64) (err error) {
		for ; at < end && err == nil; at += plainChunkBytes {
			part := buffer[:min(plainChunkBytes, end-at)]
			if _, err = file.ReadAt(part, at); err == nil {
				err = write(part)
			}
		}
		return err
	}
	bands, rowBytes, height := int64(s.layout.Pieces), int64(s.encoder.rowBytes), s.encoder.out.Height
	start, err := int64(pageBytes), pass(0, pageBytes)
	for range pages {
		for band := range bands {
			for y := 0; y < height && err == nil; y += s.perStrip {
				size := int64(min(s.perStrip, height-y)) * rowBytes
				at := start + int64(y)*rowBytes*bands + band*size
				err = pass(at, at+size)
			}
		}
		start += int64(height) * rowBytes * bands
	}
	if err != nil {
		return err
	}
	return pass(start, file.Size())
}
