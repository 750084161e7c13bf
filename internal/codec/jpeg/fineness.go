package jpeg

import "halorun/internal/metadata"

// Fineness returns the Fineness of a file for a copy that loses as little as possible. Baseline files
// have no steps above 255, and an Encoder knows only three resolutions of colours; the next finer values
// replace others. It is nil if the header lacks tables.
func (m *Image) Fineness() *metadata.Fineness {
	comps := m.frame.comps
	luma := comps[0]
	if !m.tables.hasQuant[luma.table] {
		return nil
	}
	f := &metadata.Fineness{Luma: narrow(&m.tables.quant[luma.table])}
	if len(comps) == 1 {
		_, chroma := quantOf(qualityOf(&f.Luma))
		f.Chroma = narrow(&chroma)
		return f
	}
	chroma := comps[1]
	if !m.tables.hasQuant[chroma.table] {
		return nil
	}
	f.Chroma = narrow(&m.tables.quant[chroma.table])
	switch {
	case luma.h < 2*chroma.h:
		f.Sampling = metadata.Sampling444
	case luma.v < 2*chroma.v:
		f.Sampling = metadata.Sampling422
	}
	return f
}

// QualityOf returns the quality from 1 to 100 that comes closest to a Fineness.
func QualityOf(f *metadata.Fineness) int { return qualityOf(&f.Luma) }

// FinenessOf returns the Fineness of a quality from 1 to 100, with Sampling420.
func FinenessOf(quality int) metadata.Fineness {
	luma, chroma := quantOf(quality)
	return metadata.Fineness{Luma: narrow(&luma), Chroma: narrow(&chroma)}
}

// narrow limits the steps of a table to 1 to 255.
func narrow(table *[64]uint16) (to [64]uint8) {
	for i, step := range table {
		to[i] = uint8(min(max(step, 1), 255))
	}
	return to
}

// quantOf returns the tables of a quality from 1 to 100, as libjpeg does.
func quantOf(quality int) (luma, chroma [64]uint16) {
	scale := 200 - 2*quality
	if quality < 50 {
		scale = 5000 / quality
	}
	for i, to := range []*[64]uint16{&luma, &chroma} {
		for k, q := range standardQuant[i] {
			to[k] = uint16(min(max((int(q)*scale+50)/100, 1), 255))
		}
	}
	return luma, chroma
}

// qualityOf returns the quality whose table for luma is most similar to the given one.
func qualityOf(luma *[64]uint8) int {
	best, least := 1, -1
	for quality := 1; quality <= 100; quality++ {
		table, _ := quantOf(quality)
		sum := 0
		for i, step := range table {
			sum += max(int(step)-int(luma[i]), int(luma[i])-int(step))
		}
		if least < 0 || sum < least {
			best, least = quality, sum
		}
	}
	return best
}
