//go:build services

package stores

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"halorun/internal/storage/cloud/cloudtest"
	"halorun/internal/storage/web/webtest"
	"halorun/internal/testutil/testfacts"
)

// TestServiceManyFiles reads images of many files through faults, and changes one while it is read.
func TestServiceManyFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const side = 600
	pixels := fmt.Appendf(nil, "P5 %d %[1]d 255\n", side)
	for i := range side * side {
		pixels = append(pixels, byte(i*i>>7))
	}
	mosaic := fmt.Sprintf(`<VRTDataset rasterXSize="%d" rasterYSize="%[1]d"><VRTRasterBand dataType="Byte" band="1">`+
		`<SimpleSource><SourceFilename relativeToVRT="1">a.pgm</SourceFilename></SimpleSource></VRTRasterBand></VRTDataset>`, side)
	for name, content := range map[string][]byte{"a.pgm": pixels, "a.vrt": []byte(mosaic)} {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o666); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"a.zarr"}, {"a.dzi", "--compression", "png"}} {
		if err := (badDay{T: t}).run(nil, append(args[1:], dir+"/a.pgm", dir+"/"+args[0])...); err != nil {
			t.Fatal(err)
		}
	}
	cloudtest.Each(t, func(t *testing.T, s *cloudtest.Store) {
		d, out := badDay{t, s}, t.TempDir()+"/"
		d.PutFolder("p", dir)
		faults := d.Behind(&webtest.Server{Seed: 36, Rate: 0.1}).Env()
		for _, name := range []string{"a.zarr", "a.dzi", "a.vrt"} {
			err := d.run(faults, d.Address("p/"+name), out+name+".pgm")
			if got, _ := os.ReadFile(out + name + ".pgm"); err != nil || !bytes.HasSuffix(got, pixels[len(pixels)-side*side:]) {
				t.Errorf("%s has other pixels; %v", name, err)
			}
		}
		err := d.run(faults, "--stack", "t", "--project", "median", d.Address("p/a.[pz]*"), out+"stack.pgm")
		if got, _ := os.ReadFile(out + "stack.pgm"); err != nil || !bytes.HasSuffix(got, pixels[len(pixels)-side*side:]) {
			t.Errorf("the stack has other pixels; %v", err)
		}
		change := sync.OnceFunc(func() { d.Put("p/a_files/0/0_0.png", []byte("another")) })
		err = d.run(d.through(func(_ http.ResponseWriter, r *http.Request) bool {
			if strings.HasSuffix(r.URL.Path, "/1_1.png") {
				change()
			}
			return true
		}), d.Address("p/a.dzi"), out+"changed.pgm")
		if _, missing := os.Stat(out + "changed.pgm"); err == nil || missing == nil || !testfacts.States(err, "a.dzi") {
			t.Errorf("after a change: %v", err)
		}
		t.Log(err)
	})
}
