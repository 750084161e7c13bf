package worker

// Needs returns the packages of PyPI that a built-in reader needs besides NumPy, as in PEP 508.
// It returns nil for any other name. The extras in packaging/python/pyproject.toml are the same.
func Needs(reader string) []string {
	return map[string][]string{
		// A plugin that has no wheels for some Python must not block the other formats there.
		"bioio":     {"bioio", "bioio-czi; python_version < '3.14'", "bioio-lif>=2; python_version >= '3.11'", "bioio-nd2"},
		"dicom":     {"pydicom>=2.3", "pillow", "pylibjpeg", "pylibjpeg-libjpeg", "pylibjpeg-openjpeg"},
		"gdal":      {"rasterio>=1.2"},
		"openslide": {"openslide-python>=1.4", "openslide-bin"},
		"video":     {"av>=10"},
	}[reader]
}
