package links

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"image"
	"image/png"
	"io/fs"
	"math"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"halorun/internal/codec/zarr"
	"halorun/internal/raster"
	"halorun/internal/raster/chunkrows"
	_ "halorun/internal/raster/formats"
	"halorun/internal/storage"
	"halorun/internal/storage/anywhere"
	"halorun/internal/storage/head"
	"halorun/internal/storage/head/headtest"
	"halorun/internal/storage/remote"
	"halorun/internal/storage/remote/remotetest"
	"halorun/internal/storage/web/webtest"
)

// The images of these tests are grey squares of across × across tiles.
const tile, across, side = 64, 4, tile * across

var grey = sync.OnceValue(func() *image.Gray {
	m := image.NewGray(image.Rect(0, 0, side, side))
	rand.NewChaCha8([32]byte{1}).Read(m.Pix)
	for y := range tile {
		clear(m.Pix[y*side:][:tile]) // the first chunk is missing
	}
	return m
})

func tileAt(x, y int) (pixels []byte) {
	for row := range tile {
		pixels = append(pixels, grey().Pix[(y*tile+row)*side+x*tile:][:tile]...)
	}
	return pixels
}

func mosaicOf(name func(x, y int) string) []byte {
	b := fmt.Appendf(nil, `<VRTDataset rasterXSize="%d" rasterYSize="%[1]d"><VRTRasterBand dataType="Byte" band="1">`, side)
	for i := range across * across {
		b = fmt.Appendf(b, `<SimpleSource><SourceFilename relativeToVRT="1">%s</SourceFilename><SrcRect xOff="0" yOff="0" xSize="%d" ySize="%[2]d"/>`+
			`<DstRect xOff="%d" yOff="%d" xSize="%[2]d" ySize="%[2]d"/></SimpleSource>`, name(i%across, i/across), tile, i%across*tile, i/across*tile)
	}
	return append(b, "</VRTRasterBand></VRTDataset>"...)
}

func sourceName(x, y int) string { return fmt.Sprintf("t/a +%%#%d%d.pgm", x, y) }

// images returns the files of the same image in several formats, by key.
func images() map[string][]byte {
	files := map[string][]byte{
		"plain/.zarray": fmt.Appendf(nil, `{"zarr_format": 2, "shape": [%d, %[1]d], "chunks": [%d, %[2]d], "dtype": "|u1", "fill_value": 0, "order": "C"}`, side, tile),
		"s.zarr/zarr.json": fmt.Appendf(nil, `{"zarr_format": 3, "node_type": "array", "shape": [%d, %[1]d], "data_type": "uint8", "fill_value": 0,
			"chunk_grid": {"name": "regular", "configuration": {"chunk_shape": [%[1]d, %d]}}, "chunk_key_encoding": "default", "codecs": [{"name": "sharding_indexed",
			"configuration": {"chunk_shape": [%[2]d, %[2]d], "codecs": ["bytes"], "index_codecs": ["bytes"]}}]}`, side, tile),
		"d z.dzi": fmt.Appendf(nil, `<Image TileSize="%d" Overlap="0" Format="png"><Size Width="%d" Height="%[2]d"/></Image>`, tile, side),
		"v/m.vrt": mosaicOf(func(x, y int) string { return "../" + sourceName(x, y) }),
	}
	for x := range across {
		shard, index := make([]byte, 100<<10), []byte(nil) // longer than what opening fetches
		for y := range across {
			pixels, coded := tileAt(x, y), new(bytes.Buffer)
			if x+y > 0 {
				files[fmt.Sprintf("plain/%d.%d", y, x)] = pixels
			}
			index = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(index, uint64(len(shard))), tile*tile)
			shard = append(shard, pixels...)
			_ = (&png.Encoder{CompressionLevel: png.NoCompression}).Encode(coded, &image.Gray{Pix: pixels, Stride: tile, Rect: image.Rect(0, 0, tile, tile)})
			files[fmt.Sprintf("d z_files/8/%d_%d.png", x, y)] = coded.Bytes()
			files[sourceName(x, y)] = append(fmt.Appendf(nil, "P5 %d %[1]d 255\n", tile), pixels...)
		}
		files[fmt.Sprint("s.zarr/c/0/", x)] = append(shard, index...)
	}
	return files
}

func newStore(t *testing.T) (*remotetest.Server, anywhere.Store) {
	server := remotetest.New(t, remotetest.S3)
	for key, content := range images() {
		server.Set(server.Address(key), content)
	}
	return server, anywhere.Store{Remote: server.Launcher()}
}

// urls is a service that signs nothing.
type urls struct{ remote.Service }

func (urls) Sign(_ context.Context, n remote.Need) (remote.Grant, error) {
	return remote.Grant{URL: n.Name}, nil
}

func (urls) Explain(_ remote.Need, status int, _ string) error {
	if status == http.StatusNotFound {
		return fs.ErrNotExist
	}
	return fs.ErrPermission
}

// newWeb serves the images. before may answer instead.
func newWeb(t *testing.T, files map[string][]byte, before func(http.ResponseWriter, *http.Request) bool) (string, anywhere.Store) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		content, ok := files[r.URL.Path[1:]]
		if before != nil && before(w, r) {
		} else if ok {
			w.Header().Set("ETag", `"1"`)
			http.ServeContent(w, r, "", then, bytes.NewReader(content))
		} else {
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server.URL + "/", anywhere.Store{Remote: remote.New(webtest.Client(), func(context.Context, string) (remote.Service, error) { return urls{}, nil })}
}

func surveyAt(ctx context.Context, from anywhere.Store, name string) (*Set, error) {
	root, err := from.Root(ctx, name, raster.ShapeOf)
	if err != nil {
		return nil, err
	}
	return Survey(ctx, from, root)
}

// readImage reads all rows as a rank does, and compares them.
func readImage(f storage.File, err error) error {
	if err != nil {
		return err
	}
	r, err := raster.Open(f, "", raster.Options{Request: raster.Request{MaxPixels: math.MaxInt64, Chunks: zarr.Chunk}})
	if err != nil {
		f.Close()
		return err
	}
	defer r.Close()
	all, pixels := []chunkrows.Span{{Hi: side}}, make([]byte, side*side)
	cache := r.Cache(all, all[0], 0)
	defer cache.Close(fs.ErrClosed)
	if err = cache.Reader(all)(0, slices.Collect(slices.Chunk(pixels, side))); err == nil && !bytes.Equal(pixels, grey().Pix) {
		err = errors.New("the pixels differ")
	}
	return err
}

// The server answers no request for a chunk, tile, shard or source until it has as many as must run at once.
func TestFilesAreFetchedTogetherAndOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		held           string
		together, most int
	}{
		"plain": {"/plain/[0-9]", 16, 3 + 16}, "s.zarr/": {"/c/", 4, 1 + 4*3}, "v/m.vrt": {"/t/", 16, 1 + 16}, "d z.dzi": {"_files/8/[1-9]", 12, 2 + 16},
	} {
		server, launcher := newStore(t)
		set, err := surveyAt(t.Context(), launcher, server.Address(name))
		must(t, err)
		var waiting atomic.Int32
		all, held := make(chan struct{}), regexp.MustCompile(c.held)
		server.Wrap(func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if held.MatchString(r.URL.Path) {
					if int(waiting.Add(1)) == c.together {
						close(all)
					}
					select {
					case <-all:
					case <-time.After(20 * time.Second): // only ends a test that has failed
						http.Error(w, "", http.StatusTeapot)
						return
					}
				}
				next.ServeHTTP(w, r)
			})
		})
		before, rank := server.Counts(), anywhere.Store{Remote: remotetest.Rank(launcher.Remote)}
		sent := &Set{Root: set.Root, Files: set.Files, Exact: set.Exact, ModTime: set.ModTime}
		if err := readImage(sent.Open(t.Context(), rank)); err != nil || !sent.IsHere(t.Context(), rank) {
			t.Errorf("%s: %v", name, err)
		}
		if after := server.Counts(); after.Gets-before.Gets > c.most || after.Pages > before.Pages {
			t.Errorf("%s: counts rose from %+v to %+v; want at most %d requests and no listing", name, before, after, c.most)
		}
	}
}

func TestImagesOnTheWeb(t *testing.T) {
	t.Parallel()
	var forbidden atomic.Bool
	url, from := newWeb(t, images(), func(w http.ResponseWriter, r *http.Request) bool {
		hidden := forbidden.Load() && r.URL.Path == "/plain/0.0"
		if hidden {
			http.Error(w, "", http.StatusForbidden)
		}
		return hidden
	})
	for _, name := range []string{"plain/", "s.zarr", "v/m.vrt", "d%20z.dzi"} {
		set, err := surveyAt(t.Context(), from, url+name)
		must(t, err)
		if err := errors.Join(readImage(set.Open(t.Context(), from)), set.Check(t.Context(), from)); err != nil || set.Partial != set.Tiles {
			t.Errorf("%s: %+v, %v", name, set, err)
		}
	}
	forbidden.Store(true)
	if readImage(from.OpenInput(t.Context(), url+"plain", raster.ShapeOf)) == nil {
		t.Error("a chunk with status 403 counts as empty")
	}
}

func TestOneFileCostsOneRequest(t *testing.T) {
	t.Parallel()
	server, from := newStore(t)
	if set, err := surveyAt(t.Context(), from, server.Address(sourceName(0, 0))); set != nil || err != nil || from.Remote.Counts().Requests != 1 {
		t.Errorf("%v, %v, %+v", set, err, from.Remote.Counts())
	}
}

func TestListingsPinAddresses(t *testing.T) {
	t.Parallel()
	for name, changed := range map[string]string{"plain": "plain/0.0", "s.zarr": "s.zarr/c/0/1", "d z.dzi": "d z_files/8/1_1.png", "v/m.vrt": sourceName(3, 3)} {
		server, from := newStore(t)
		set, err := surveyAt(t.Context(), from, server.Address(name))
		must(t, err)
		must(t, set.Check(t.Context(), from))
		if n := server.Counts().Gets; n > 8 || set.Partial {
			t.Errorf("%s: %d requests beside listings for %+v", name, n, set)
		}
		server.Set(server.Address(changed), make([]byte, len(images()[changed])))
		if err := set.Check(t.Context(), from); !errors.Is(err, ErrChanged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTimesPinWhatIsNotListed(t *testing.T) {
	t.Parallel()
	server, from := newStore(t)
	server.PageSize = 4
	set, err := DescribeFiles(t.Context(), from, server.Address("plain/.zarray"))
	must(t, err)
	if set, err = set.Extend(t.Context(), from, storage.DescribeCost); err != nil || !set.Partial || set.Files != 1 {
		t.Fatalf("%+v, %v", set, err)
	}
	must(t, errors.Join(readImage(set.Open(t.Context(), from)), set.Check(t.Context(), from)))
	set.Began, set.ModTime = 1, 1
	if err := readImage(set.Open(t.Context(), from)); !errors.Is(err, ErrChanged) {
		t.Errorf("chunks that are newer than the job: %v", err)
	}
}

// Only the local files of a local VRT pass the head.
func TestHostsReadAddressesThemselves(t *testing.T) {
	t.Parallel()
	server, from := newStore(t)
	dir := t.TempDir() + "/"
	write(t, dir+"here.pgm", images()[sourceName(1, 0)], then)
	write(t, dir+"m.vrt", mosaicOf(func(x, y int) string {
		if x == 1 && y == 0 {
			return "here.pgm"
		}
		return []string{"s3://", "/vsis3/", "/vsis3_streaming/", "S3://"}[x] + "pictures/" + sourceName(x, y)
	}), then)
	set, err := Survey(t.Context(), from, dir+"m.vrt")
	must(t, err)
	if before := server.Counts(); !set.IsHere(t.Context(), from) || server.Counts() != before || set.Files != 1+across*across {
		t.Errorf("%+v; counts rose from %+v to %+v", set, before, server.Counts())
	}
	client, served := headtest.Serve(t, set.Offer(from))
	must(t, readImage(set.Fetch(t.Context(), withoutPaths{from}, Head{Store: head.Dial(client), Budget: 1 << 20, Fail: func(err error) { t.Error(err) }})))
	sent := served.Bytes.Load()
	if sent > 3*tile*tile {
		t.Errorf("the head sent %d bytes", sent)
	}
}

type withoutPaths struct{ anywhere.Store }

func (s withoutPaths) Open(ctx context.Context, name string) (storage.Object, error) {
	if isPath(name) {
		return nil, fs.ErrNotExist
	}
	return s.Store.Open(ctx, name)
}

func TestMosaicsStayInTheirOrigin(t *testing.T) {
	t.Parallel()
	var strayed atomic.Bool
	other, _ := newWeb(t, images(), func(http.ResponseWriter, *http.Request) bool { strayed.Store(true); return false })
	dir, files := t.TempDir()+"/", images()
	write(t, dir+"a.pgm", files[sourceName(0, 0)], then)
	names := []string{dir + "a.pgm", "../../a.pgm", other + "a.pgm?sig=SECRET", "/vsicurl/" + other + "a.pgm", "s3://pictures/a.pgm", "moved.pgm"}
	for i, name := range names {
		files[fmt.Sprintf("v/%d.vrt", i)] = mosaicOf(func(int, int) string { return name })
	}
	url, from := newWeb(t, files, func(w http.ResponseWriter, r *http.Request) bool {
		moved := r.URL.Path == "/v/moved.pgm"
		if moved {
			http.Redirect(w, r, other+"a.pgm", http.StatusFound)
		}
		return moved
	})
	for i, name := range names {
		inner := fmt.Sprintf("%sv/%d.vrt", url, i)
		write(t, dir+"outer.vrt", mosaicOf(func(int, int) string { return inner }), then)
		for _, root := range []string{inner, dir + "outer.vrt"} {
			_, surveying := Survey(t.Context(), from, root)
			for _, err := range []error{surveying, readImage(from.OpenInput(t.Context(), root, raster.ShapeOf))} {
				if err == nil || strings.Contains(err.Error(), "SECRET") || name != "moved.pgm" && !errors.Is(err, storage.ErrForeign) {
					t.Errorf("%s in %s: %v", name, root, err)
				}
			}
		}
	}
	if strayed.Load() {
		t.Error("the other server got a request")
	}
}
