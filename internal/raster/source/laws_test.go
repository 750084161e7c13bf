package source_test

import (
	"fmt"
	"slices"
	"testing"

	"halorun/internal/raster/source"
	"halorun/internal/raster/source/sourcetest"
)

func TestAllKindsOfSourcesObeyTheLaws(t *testing.T) {
	p := newPicture(t, 45, 23, 3)
	rowBytes := p.width * p.bands

	var bottomUp []byte
	for row := range slices.Chunk(p.samples, rowBytes) {
		bottomUp = slices.Concat(row, []byte{0}, bottomUp)
	}

	wholeRows := func(b source.Box) error {
		if b.Dx() != p.width {
			return fmt.Errorf("the codec got only the columns of %v", b.Rectangle)
		}
		return p.decode(b)
	}

	kinds := map[string]func(t *testing.T) (source.File, *source.Header){
		"rows": func(t *testing.T) (source.File, *source.Header) {
			return localFile(t, p.samples), p.withRows(t)
		},
		"remote rows": func(t *testing.T) (source.File, *source.Header) {
			return remoteFile(t, &object{content: p.samples}), p.withRows(t)
		},
		"padded rows from the bottom": func(t *testing.T) (source.File, *source.Header) {
			h := p.header()
			h.SetPlace(rowBytes, func(y int) int64 { return int64((p.height - 1 - y) * (rowBytes + 1)) })
			return localFile(t, bottomUp), h
		},
		"stream": func(t *testing.T) (source.File, *source.Header) {
			return localFile(t, nil), (&streams{picture: p}).header()
		},
		"tiles": func(t *testing.T) (source.File, *source.Header) {
			return localFile(t, nil), p.withCodec(tiles, p.decode)
		},
		"whole rows": func(t *testing.T) (source.File, *source.Header) {
			return localFile(t, nil), p.withCodec(source.Chunks{WholeRows: true}, wholeRows)
		},
	}

	for name, kind := range kinds {
		for _, bands := range [][]int{nil, {2}, {3, 1, 2}} {
			t.Run(fmt.Sprint(name, bands), func(t *testing.T) {
				request := anySize
				request.Bands = bands
				plain := func() source.Source {
					f, h := kind(t)
					return open(t, f, h, request)
				}
				checked := func() source.Source { return source.Checked(plain(), "scan.toy") }

				for _, newSource := range []func() source.Source{plain, checked} {
					checkArea(t, newSource(), p.pick(bands), p.bounds())
					sourcetest.Laws(t, 1, newSource)
				}
			})
		}
	}
}
