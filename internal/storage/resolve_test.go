package storage

import (
	"errors"
	"testing"
)

var resolved = [][3]string{
	{"a/m.vrt", "../b.tif", "a/../b.tif"},
	{"a/m.vrt", "s3://b/k", "s3://b/k"},
	{"s3://b/x/y/m.vrt", "./../a +%.tif", "s3://b/x/a +%.tif"},
	{"s3://b/../m.vrt", "a.tif", "s3://b/../a.tif"},
	{"s3://b/x/m.dzi", "m_files/", "s3://b/x/m_files/"},
	{"s3://b/x/m.vrt", "s3://b/k", "s3://b/k"},
	{"https://h/x%20y/m.vrt", "a #?%.tif", "https://h/x%20y/a%20%23%3F%25.tif"},
	{"s3://b/x/m.vrt", "y//a.tif", "s3://b/x/y/a.tif"},
	{"https://h/m.vrt", "https://H/a.tif", "https://H/a.tif"},
	{"s3://b/m.vrt", "s3://B/a.tif", ""},
	{"az://a.blob.core.windows.net/c/m.vrt", "az://a.blob.core.windows.net/d/a.tif", ""},
	{"s3://b/x/m.vrt", "../../c/a.tif", ""},
	{"s3://b/m.vrt", "/etc/a.tif", ""},
	{"s3://b/m.vrt", "s3://bb/a.tif", ""},
	{"s3://b/m.vrt", "az://b/a.tif", ""},
	{"https://h/m.vrt", "http://h/a.tif", ""},
	{"https://h/m.vrt", "https://h:8443/a.tif", ""},
	{"https://h/m.vrt", "https://h@other/a.tif", ""},
}

func TestResolve(t *testing.T) {
	for _, c := range resolved {
		if got, err := Resolve(c[0], c[1]); got != c[2] || errors.Is(err, ErrForeign) != (c[2] == "") {
			t.Errorf("%s in %s: %q, %v; want %q", c[1], c[0], got, err, c[2])
		}
	}
}

func FuzzResolve(f *testing.F) {
	for _, c := range resolved {
		f.Add(c[1])
	}
	f.Fuzz(func(t *testing.T, link string) {
		if got, err := Resolve("s3://b/x/m.vrt", link); err == nil && Origin(got) != "s3://b" {
			t.Errorf("%q leads to %q", link, got)
		}
	})
}
