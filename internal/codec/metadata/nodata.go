package metadata

// KeepsNoData reports whether there is a value for missing samples that still holds after Changed.
func (m Metadata) KeepsNoData() bool {
	return m.Picture.Copied && m.Picture.sameUnits() && m.geoTag(tagGDALNoData).Data != nil
}

// LosesNoData reports whether reading alone makes that value false, as it does with the index of a palette.
func (m Metadata) LosesNoData() bool {
	return m.Picture.StoredBands == 1 && !m.Picture.sameUnits() && m.geoTag(tagGDALNoData).Data != nil
}
