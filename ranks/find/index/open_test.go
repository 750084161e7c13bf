package index

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"halorun/ranks/find"
)

// BenchmarkOpen opens an index of a million images. Their details are a hole in the file.
func BenchmarkOpen(b *testing.B) {
	const images = 1_000_000
	c, path := Content{Folder: "/photos"}, filepath.Join(b.TempDir(), "index")
	for n := range images {
		c.Images = append(c.Images, Image{Path: fmt.Sprintf("/photos/%04d/IMG_%07d.jpg", n/1000, n)})
	}
	model, err := find.Learn(nil, find.OwnSteps())
	if err != nil {
		b.Fatal(err)
	}
	front, _, err := c.front(path, model.Encode(), images)
	if err != nil {
		b.Fatal(err)
	}
	seal(0, front)
	if err := errors.Join(os.WriteFile(path, front, 0o666), os.Truncate(path, int64(len(front))+images*recordBytes)); err != nil {
		b.Fatal(err)
	}
	for b.Loop() {
		x, err := Open(path)
		if err != nil {
			b.Fatal(err)
		}
		x.Close()
	}
}
