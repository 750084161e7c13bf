package listing

import (
	"testing"

	"halorun/internal/raster"
	"halorun/internal/storage/anywhere"
)

func TestStarsOfPartners(t *testing.T) {
	outputs, err := ParsePattern("", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	const dir = "/work*/"
	for _, c := range []struct{ input, name, partner, want string }{
		{"in/*_raw.tif", "a_1_raw.tif", "*_dark.tif", "a_1_dark.tif"},
		{"*.SAFE/*/R10m/*_B04.jp2", "s.SAFE/g/R10m/t_B04.jp2", "*.SAFE/*/R20m/*_SCL.jp2", "s.SAFE/g/R20m/t_SCL.jp2"},
		{"s3://b/in/**/*.tif", "x/y/a.tif", "m/**/*.png", "m/x/y/a.png"},
		{"in/**/*.tif", "a.tif", "m/**/*.png", "m/a.png"},
		{"in/*/c?.tif", "x/c1.tif", "*/{stem}-m.{ext}", "x/c1-m.tif"},
		{"in/*/*.tif", "x/a.tif", "*/{n}/*.png", "x/1/a.png"},
		{"[ab]/*.tif", "a/{n}.tif", "m/*.tif", "m/{n}.tif"},
		{"in/*/*.tif", "x/a.tif", "m/*.tif", "m/*.tif"}, // other stars than INPUT's are part of the name
		{"in/S2?_*[ab].tif", "S2B_1a.tif", "m/S2?_*[ab].png", "m/S2B_1a.png"},
		{"in/", "a.tif", "m/*.tif", "m/*.tif"},
		{"in/*[12].tif", "a1.tif", "m/*.tif", "m/a.tif"},
		{"s3://b/*/a.tif", "../a.tif", "*/m.tif", ""},
	} {
		with := []raster.With{{Name: "m", File: dir + c.partner, Shown: c.partner}}
		p, err := NewPairing(anywhere.Store{}, c.input, raster.Options{PartnerOptions: raster.PartnerOptions{With: with}}, outputs)
		if err != nil {
			t.Fatal(err)
		}
		got, err := p.Names(c.name, 1, 0)
		if (err != nil) != (c.want == "") || err == nil && (got[0].Shown != c.want || got[0].File != dir+c.want) {
			t.Errorf("%+v: got %v, %v", c, got, err)
		}
	}
}
