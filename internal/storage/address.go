package storage

import (
	"fmt"
	"path"
	"path/filepath"
	"strings"

	"halorun/internal/platform"
)

// An address names an object in a store: az://CONTAINER/KEY, s3://BUCKET/KEY, or a URL without its query. A key
// is taken as it is: nothing in it is escaped, and ".." or "//" lead nowhere else. All other names are paths.

// Scheme returns az, s3, http or https for an address, and "" for a path.
func Scheme(name string) string {
	switch scheme, _, ok := strings.Cut(name, "://"); strings.ToLower(scheme) {
	case "az", "s3", "http", "https":
		if ok {
			return strings.ToLower(scheme)
		}
	}
	return ""
}

// IsAddress reports whether a name is an address.
func IsAddress(name string) bool { return Scheme(name) != "" }

// IsWeb reports whether a name is a URL.
func IsWeb(name string) bool { return strings.HasPrefix(Scheme(name), "http") }

// Split returns the container, bucket or host of an address, and what follows the slash after it. The
// container of az://ACCOUNT.blob.core.windows.net/CONTAINER/KEY includes the account's host.
func Split(address string) (bucket, key string) {
	_, rest, _ := strings.Cut(address, "://")
	bucket, key, _ = strings.Cut(rest, "/")
	if strings.HasSuffix(bucket, ".blob.core.windows.net") && Scheme(address) == "az" && key != "" {
		container, inside, _ := strings.Cut(key, "/")
		return bucket + "/" + container, inside
	}
	return bucket, key
}

// IsPrefix reports whether a name is that of a bucket or container, or of a folder in one with its final slash.
func IsPrefix(name string) bool {
	_, key := Split(name)
	return IsAddress(name) && !IsWeb(name) && strings.HasSuffix("/"+key, "/")
}

// Origin returns an address without its key, and "" for a path.
func Origin(name string) string {
	if !IsAddress(name) {
		return ""
	}
	bucket, _ := Split(name)
	return Scheme(name) + "://" + bucket
}

// Public returns a name as it may be shown and recorded: a URL loses its password, query and fragment.
func Public(name string) string {
	if !IsWeb(name) {
		return name
	}
	if end := strings.IndexAny(name, "?#"); end >= 0 {
		name = name[:end]
	}
	scheme, rest, _ := strings.Cut(name, "://")
	host, _ := Split(name)
	return strings.ToLower(scheme) + "://" + rest[strings.LastIndex(host, "@")+1:]
}

// Abs is platform.Abs, but leaves an address as it is.
func Abs(name string) (string, error) {
	if IsAddress(name) {
		return name, nil
	}
	return platform.Abs(name)
}

// AbsFolder returns the absolute name of a folder. It drops the final slash of a folder in a
// bucket, so that both spellings give the same name.
func AbsFolder(name string) (string, error) {
	if IsAddress(name) && !IsWeb(name) && !strings.HasSuffix(name, "//") {
		name = strings.TrimSuffix(name, "/")
	}
	return Abs(name)
}

// Clean is platform.Clean, but leaves an address as it is.
func Clean(name string) string {
	if IsAddress(name) {
		return name
	}
	return platform.Clean(name)
}

// IsAbs reports whether a name does not depend on the working directory.
func IsAbs(name string) bool { return IsAddress(name) || filepath.IsAbs(name) }

// Rel is filepath.Rel, but an address must lie in the folder.
func Rel(folder, name string) (string, error) {
	switch {
	case !IsAddress(folder):
		return filepath.Rel(folder, name)
	case !IsBelow(name, folder):
		return "", fmt.Errorf("%s is not in %s", name, folder)
	}
	return strings.TrimPrefix(name, Join(folder, "")), nil
}

// Join is filepath.Join, but cleans as Clean does.
func Join(folder, name string) string {
	if IsAddress(folder) {
		return strings.TrimSuffix(folder, "/") + "/" + name
	}
	if folder == "" {
		return filepath.Join(folder, name)
	}
	return platform.Clean(folder + "/" + name)
}

// Dir is filepath.Dir, but cleans as Clean does.
func Dir(name string) string {
	if !IsAddress(name) {
		folder, _ := filepath.Split(name)
		return platform.Clean(folder)
	}
	_, key := Split(name)
	folder, _ := path.Split(key)
	return strings.TrimSuffix(Origin(name)+"/"+folder, "/")
}

// IsBelow reports whether a path or address lies within a folder. Paths must be absolute and clean. The folder ""
// has all paths and addresses.
func IsBelow(name, folder string) bool {
	return folder == "" || strings.HasPrefix(name, strings.TrimSuffix(folder, "/")+"/")
}

// Above returns the folder around a path or address, and "" for a root or a bucket.
func Above(name string) string {
	if above := Dir(name); above != name && name != "" {
		return above
	}
	return ""
}
