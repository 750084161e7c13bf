package ranks_test

import (
	"bytes"
	"cmp"
	"compress/zlib"
	"encoding/binary"
	"fmt"
	"image"
	"image/jpeg"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
)

const tiffPlain, tiffJPEG, tiffDeflate = 1, 7, 8

// blocks is the layout of a TIFF of 8 bits. It is written here, since Halorun writes only few layouts.
type blocks struct {
	width, height int // of a tile; strips have the width 0
	planar        bool
	compression   int // 0 is tiffDeflate
	orientation   int
}

// inBlocks returns the path of a TIFF with the pixels of a PPM or PGM.
func inBlocks(t testing.TB, pnm string, b blocks) string {
	t.Helper()
	file, err := os.ReadFile(pnm)
	var kind string
	var width, height, most int
	if _, bad := fmt.Fscan(bytes.NewReader(file), &kind, &width, &height, &most); err != nil || bad != nil || most != 255 {
		t.Fatalf("%s: samples up to %d: %v", pnm, most, cmp.Or(err, bad))
	}
	bands := map[string]int{"P5": 1, "P6": 3}[kind]
	return b.write(t, file[len(file)-width*height*bands:], width, height)
}

func (b blocks) write(t testing.TB, samples []byte, width, height int) string {
	t.Helper()
	bands, planes := len(samples)/width/height, 1
	if b.planar {
		planes = bands
	}
	file := bytes.NewBufferString("II*\x00....")
	var offsets, sizes []int
	packer, _ := zlib.NewWriterLevel(nil, zlib.BestSpeed) // the level is valid
	for _, block := range b.cut(samples, width, height, planes) {
		at := file.Len()
		if err := b.encode(file, block, packer); err != nil {
			t.Fatal(err)
		}
		offsets, sizes = append(offsets, at), append(sizes, file.Len()-at)
	}

	// The numbers are those of TIFF 6.0.
	tags := map[int][]int{
		256: {width}, 257: {height}, 258: slices.Repeat([]int{8}, bands), 259: {cmp.Or(b.compression, tiffDeflate)},
		262: {min(bands, 2)}, 274: {max(1, b.orientation)}, 277: {bands}, 284: {min(planes, 2)},
	}
	if b.compression == tiffJPEG {
		maps.Copy(tags, map[int][]int{262: {6}, 530: {2, 2}})
	}
	if b.width == 0 {
		maps.Copy(tags, map[int][]int{273: offsets, 278: {b.height}, 279: sizes})
	} else {
		maps.Copy(tags, map[int][]int{322: {b.width}, 323: {b.height}, 324: offsets, 325: sizes})
	}
	path := filepath.Join(t.TempDir(), "in.tif")
	if err := os.WriteFile(path, withDirectory(file.Bytes(), tags), 0o666); err != nil {
		t.Fatal(err)
	}
	return path
}

// cut returns the samples of all blocks. Tiles are padded with zeros, and the last strip is not.
func (b blocks) cut(samples []byte, width, height, planes int) (all [][]byte) {
	bands, columns := len(samples)/width/height, cmp.Or(b.width, width)
	rowBytes := columns * bands / planes
	for plane := range planes {
		for top := 0; top < height; top += b.height {
			rows := min(b.height, height-top)
			for left := 0; left < width; left += columns {
				block := make([]byte, b.height*rowBytes)
				for y := range rows {
					from := samples[((top+y)*width+left)*bands+plane:]
					for i := range min(columns, width-left) * bands / planes {
						block[y*rowBytes+i] = from[i*planes]
					}
				}
				if b.width == 0 {
					block = block[:rows*rowBytes]
				}
				all = append(all, block)
			}
		}
	}
	return all
}

func (b blocks) encode(to *bytes.Buffer, block []byte, packer *zlib.Writer) error {
	switch b.compression {
	case tiffPlain:
		to.Write(block)
		return nil
	case tiffJPEG:
		m := image.NewRGBA(image.Rect(0, 0, b.width, b.height))
		for i, sample := range block {
			m.Pix[i+i/3] = sample
		}
		return jpeg.Encode(to, m, nil)
	}
	packer.Reset(to)
	_, err := packer.Write(block)
	return cmp.Or(err, packer.Close())
}

// withDirectory appends tags of the type LONG, and points the header to them.
func withDirectory(file []byte, tags map[int][]int) []byte {
	const long = 4
	le := binary.LittleEndian
	file = append(file, make([]byte, len(file)%2)...)
	directory := le.AppendUint16(nil, uint16(len(tags)))
	for _, tag := range slices.Sorted(maps.Keys(tags)) {
		value := tags[tag][0]
		if len(tags[tag]) > 1 {
			value = len(file)
			for _, v := range tags[tag] {
				file = le.AppendUint32(file, uint32(v))
			}
		}
		for _, word := range []int{tag | long<<16, len(tags[tag]), value} {
			directory = le.AppendUint32(directory, uint32(word))
		}
	}
	le.PutUint32(file[4:], uint32(len(file)))
	return le.AppendUint32(append(file, directory...), 0)
}
