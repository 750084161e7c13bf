package metadata

// KeepsNoData reports whether there is a value for missing samples that still holds after Changed.
func (m Metadata) KeepsNoData() bool {
	return m.Picture.Copied && m.Picture.sameUnits() && m.geoTag(tagGDALNoData).Data != nil
}
