package worker

// Needs returns the packages of PyPI that a built-in reader needs besides NumPy, as in PEP 508.
// It returns nil for any other name. The extras in packaging/python/pyproject.toml are the same.
func Needs(reader string) []string {
	return map[string][]string{
		"bioio":     {"bioio", "bioio-czi", "bioio-lif>=2", "bioio-nd2"},
		"dicom":     {"pydicom>=2.3", "pillow", "pylibjpeg", "pylibjpeg-libjpeg", "pylibjpeg-openjpeg"},
		"gdal":      {"rasterio>=1.3"},
		"openslide": {"openslide-python>=1.4", "openslide-bin"},
		"video":     {"av>=10"},
	}[reader]
}
