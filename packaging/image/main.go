// Command image makes a container image of the files in a folder; 'make image' runs it. The same
// files give the same bytes, whatever their times and owners are.
package main

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

func main() {
	config := &v1.ConfigFile{OS: "linux", Created: v1.Time{Time: time.Unix(0, 0).UTC()}, RootFS: v1.RootFS{Type: "layers"}, Config: v1.Config{
		User:       "65532:65532", // Kubernetes can check runAsNonRoot only for a number
		Env:        []string{"PATH=/usr/bin", "HOME=/tmp", "TMPDIR=/tmp"},
		WorkingDir: "/data",
	}}
	flag.StringVar(&config.Architecture, "arch", "", "architecture, as in GOARCH")
	reference := flag.String("name", "", "name and tag of the image")
	root := flag.String("root", "", "folder with the files of the image")
	out := flag.String("out", "", "archive to write")
	flag.Parse()
	config.Config.Entrypoint = flag.Args()
	if err := build(config, *reference, *root, *out); err != nil {
		fmt.Fprintf(os.Stderr, "make the image %s: %v\n", *reference, err)
		os.Exit(1)
	}
	fmt.Println(*out)
}

func build(config *v1.ConfigFile, reference, root, out string) error {
	tag, err := name.NewTag(reference)
	if err != nil {
		return err
	}
	files, err := archive(root)
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil },
		tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return err
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	if image, err = mutate.ConfigFile(image, config); err != nil {
		return err
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "halorun-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := writeLayout(dir, image, tag, *config.Platform()); err != nil {
		return err
	}
	if files, err = archive(dir); err != nil {
		return err
	}
	return os.WriteFile(out, files, 0o666)
}

// writeLayout writes an OCI image layout, and the manifest.json that 'docker load' reads.
func writeLayout(dir string, image v1.Image, tag name.Tag, platform v1.Platform) error {
	full := strings.Replace(tag.Name(), name.DefaultRegistry+"/", "docker.io/", 1) // as containerd spells it
	folder, err := layout.Write(dir, empty.Index)
	if err != nil {
		return err
	}
	names := map[string]string{"io.containerd.image.name": full, "org.opencontainers.image.ref.name": tag.TagStr()}
	if err := folder.AppendImage(image, layout.WithPlatform(platform), layout.WithAnnotations(names)); err != nil {
		return err
	}
	m, err := image.Manifest()
	if err != nil {
		return err
	}
	const blobs = "blobs/sha256/"
	docker, err := json.Marshal(tarball.Manifest{{Config: blobs + m.Config.Digest.Hex, RepoTags: []string{full}, Layers: []string{blobs + m.Layers[0].Digest.Hex}}})
	if err != nil {
		return err
	}
	return folder.WriteFile("manifest.json", docker, 0o644)
}

// archive returns a folder as a tar file without times and owners. Modes do not depend on the umask.
func archive(root string) ([]byte, error) {
	var b bytes.Buffer
	w, folder := tar.NewWriter(&b), os.DirFS(root)
	err := fs.WalkDir(folder, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == "." {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		mode := int64(0o644)
		if info.Mode()&fs.ModeSticky != 0 {
			mode = 0o1777
		} else if info.Mode()&0o100 != 0 {
			mode = 0o755
		}
		if entry.IsDir() {
			return w.WriteHeader(&tar.Header{Name: path + "/", Mode: mode})
		}
		content, err := fs.ReadFile(folder, path)
		if err != nil {
			return err
		}
		if err := w.WriteHeader(&tar.Header{Name: path, Mode: mode, Size: int64(len(content))}); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	if err == nil {
		err = w.Close()
	}
	return b.Bytes(), err
}
