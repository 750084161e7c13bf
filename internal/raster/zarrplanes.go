package raster

// zarrPlanes implements Decoding.stack.
func zarrPlanes(f file, _ Options) (planeSource, error) {
	m, err := openZarr(f.src)
	if err != nil {
		return nil, err
	}
	p := &pages{f, Arrangement{Count: m.Pages(), Alike: true}}
	p.setPlanes(m.Planes())
	return p, nil
}
