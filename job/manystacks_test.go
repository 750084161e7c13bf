package job_test

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"halorun/internal/storage/remote/remotetest"
	"halorun/job"
)

const stackSide = 12

func noise(planes int, seed uint64) []byte {
	b := make([]byte, planes*stackSide*stackSide)
	_, _ = rand.NewChaCha8([32]byte{byte(seed)}).Read(b) // never fails
	return b
}

// omeMember returns one of the two files of an OME-TIFF, each of which has a channel.
func omeMember(channel int) []byte {
	text := fmt.Sprintf(`<OME UUID="u%d"><Image><Pixels DimensionOrder="XYCZT" SizeX="%d" SizeY="%[2]d" SizeZ="1" SizeC="2" SizeT="1">`, channel, stackSide)
	for c := range 2 {
		text += fmt.Sprintf(`<TiffData FirstC="%d" IFD="0" PlaneCount="1"><UUID FileName="c%[1]d.ome.tif">u%[1]d</UUID></TiffData>`, c)
	}
	text += "</Pixels></Image></OME>\x00"
	const area, long, ascii = stackSide * stackSide, 4 << 16, 2 << 16
	b, _ := binary.Append([]byte("II*\x00"), binary.LittleEndian, uint32(8+area+len(text)))
	b = append(slices.Concat(b, noise(1, uint64(channel)), []byte(text)), 7, 0)
	b, _ = binary.Append(b, binary.LittleEndian, []uint32{
		256 | long, 1, stackSide, 257 | long, 1, stackSide, 258 | long, 1, 8, 262 | long, 1, 1,
		270 | ascii, uint32(len(text)), 8 + area, 273 | long, 1, 8, 279 | long, 1, area, 0,
	})
	return b
}

// A stack in a folder has the bytes and the rows of a job of its own, in one thread or on all ranks, and in a store.
func TestStacksOfFolder(t *testing.T) {
	a := newAlbum(t, remotetest.S3)
	a.speckle("plane.pgm", stackSide, 1, 1)
	for name, content := range map[string][]byte{
		"c0.ome.tif": omeMember(0), "c1.ome.tif": omeMember(1),
		// The pages 1 and 3 share a chunk.
		"deep.zarr/0.0.0.0": noise(2, 2), "deep.zarr/0.1.0.0": noise(2, 3), "deep.zarr/.zattrs": []byte(`{"_ARRAY_DIMENSIONS":["t","z","y","x"]}`),
		"deep.zarr/.zarray": fmt.Appendf(nil, `{"zarr_format":2,"shape":[2,2,%d,%[1]d],"chunks":[2,1,%[1]d,%[1]d],"dtype":"|u1","order":"C","compressor":null,"fill_value":0}`, stackSide),
	} {
		a.put("in/"+name, content)
		a.Set(a.Address("in/"+name), content)
	}
	var rows []map[string]string
	outputs := make(map[string]string)
	for _, name := range []string{"c0.ome.tif", "deep.zarr", "plane.pgm"} {
		own, _, err := a.count("in/"+name, "own.npy", "own.csv", func(o *job.Request) { o.Many, o.InProcess, o.Read.Bands = nil, true, []int{1} })
		if err != nil {
			t.Fatal(err)
		}
		for _, row := range cellsOf(t, own) {
			if row["page"] == "" {
				row["picture"], row["page"] = name, "1"
			}
			rows = append(rows, row)
		}
		content, _ := os.ReadFile(filepath.Join(a.dir, "own.npy"))
		outputs[strings.TrimSuffix(name, filepath.Ext(name))+".npy"] = string(content)
	}
	for _, way := range []struct {
		in, out, table, found string
		split                 int64
	}{
		{"in", "out", "t.csv", filepath.Join(a.dir, "out"), 10_000},
		{a.Address("in"), a.Address("out"), a.Address("t.csv"), a.Address("out"), stackSide * stackSide},
	} {
		table, _, err := a.count(way.in, way.out, way.table, func(o *job.Request) { o.Split, o.Read.Bands = way.split, []int{1} })
		header, _, _ := strings.Cut(string(table), "\n")
		if err != nil || !reflect.DeepEqual(cellsOf(t, table), rows) || !strings.HasPrefix(header, "picture,page,label,") || !strings.HasSuffix(header, ",max_1,t,z") {
			t.Errorf("%s: %v: %.300s", way.out, err, table)
		}
		if got := a.files(way.found); !maps.Equal(got, outputs) {
			t.Errorf("%s: other bytes, or other files: %q", way.out, slices.Collect(maps.Keys(got)))
		}
	}
}
