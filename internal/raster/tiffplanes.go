package raster

import (
	"fmt"

	"halorun/internal/codec/tiff"
)

// tiffPlanes implements Decoding.stack.
func tiffPlanes(f file, o Options) (planeSource, error) {
	p := &pages{file: f}
	var err error
	switch {
	case o.Planes == MainPlanes && o.Project == "":
		var notice string
		if p.Count, notice, err = tiff.MainPages(f.src); notice != "" {
			p.Notices = []string{notice}
		}
	case o.Whole:
		err = tiff.CheckWhole(f.src)
	case o.Project == "":
		if err := tiff.CheckPlanes(f.src); err != nil {
			return nil, fmt.Errorf("%w; what is left can be read page by page", err)
		}
	}
	if err != nil {
		return nil, lacking(err)
	}
	if p.Count == 0 {
		if p.Count, err = tiff.Pages(f.src, f.src.Size()); err != nil {
			return nil, err
		}
	}
	for page := range p.Count {
		p.Pages = append(p.Pages, page+1)
	}
	p.setPlanes(tiff.Planes(f.src, p.Count))
	return p, nil
}

// lacking adds advice to an error about missing planes.
func lacking(err error) error {
	return fmt.Errorf("%w; choose one plane with option page=N, or write each to a folder with option page=all", err)
}
