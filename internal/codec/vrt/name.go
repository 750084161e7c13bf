package vrt

import (
	"slices"
	"strings"
)

// drivers lists prefixes with which GDAL names parts of files.
var drivers = []string{
	"DERIVED_SUBDATASET", "GPKG", "GTI", "GTIFF_DIR", "GTIFF_RAW", "HDF4_EOS", "HDF4_SDS", "HDF5", "NETCDF", "NITF_IM", "PDF", "PG",
	"SENTINEL1_CALIB", "SENTINEL2_L1B", "SENTINEL2_L1C", "SENTINEL2_L2A", "WMS", "WMTS", "ZARR",
}

// virtual has the beginnings of addresses for GDAL's virtual file systems.
var virtual = map[string]string{"/vsis3": "s3://", "/vsiaz": "az://", "/vsicurl": ""}

func isAddress(name string) bool {
	scheme, _, ok := strings.Cut(name, "://")
	return ok && slices.Contains([]string{"az", "s3", "http", "https"}, strings.ToLower(scheme))
}

// sourceName returns the path or address for the text of a SourceFilename, and File.Secret.
func sourceName(text string) (name, secret string, err error) {
	name = text
	if system, rest, ok := strings.Cut(strings.TrimPrefix(text, "/"), "/"); ok && text[0] == '/' {
		if scheme, known := virtual["/"+strings.TrimSuffix(system, "_streaming")]; known && isAddress(scheme+rest) {
			name = scheme + rest
		}
	}
	switch prefix, rest, cut := strings.Cut(name, ":"); {
	case name == "":
		return "", "", damaged("a source has no SourceFilename")
	case isAddress(name) && isSigned(name) && !strings.EqualFold(name[:1], "h"):
		err = unsupported("the source %.200s has a signature, which only http(s):// takes", public(name))
	case isAddress(name):
		if name = strings.ToLower(prefix) + ":" + rest; name[0] != 'h' {
			break
		} else if public(name) != name {
			secret = name
		}
		parts := strings.SplitN(public(name), "/", 4)
		parts[2] = strings.ToLower(parts[2]) // the host
		return strings.Join(parts, "/"), secret, nil
	case strings.HasPrefix(name, "/vsi"), strings.HasPrefix(rest, "//"), strings.HasPrefix(name, "<"):
		err = unsupported("the source %.200s is a URL or a virtual path other than az://, s3://, http(s)://, /vsiaz/, /vsis3/ and /vsicurl/", public(name))
	case cut && (strings.HasPrefix(rest, `"`) || slices.Contains(drivers, strings.ToUpper(prefix))):
		err = unsupported("the source %.200s is a subdataset", public(name))
	}
	return name, "", err
}

func isSigned(name string) bool {
	_, query, _ := strings.Cut(strings.ToLower(name), "?")
	return strings.Contains(query, "sig=") || strings.Contains(query, "signature=")
}

// public returns a name without the query, fragment and password of a URL in it.
func public(name string) string {
	if end := strings.IndexAny(name, "?#"); end >= 0 {
		name = name[:end]
	}
	before, rest, ok := strings.Cut(name, "://")
	host, _, _ := strings.Cut(rest, "/")
	if ok {
		return before + "://" + rest[strings.LastIndex(host, "@")+1:]
	}
	return name
}
