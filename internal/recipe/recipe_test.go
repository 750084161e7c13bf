package recipe_test

import (
	"crypto/sha256"
	"reflect"
	"strings"
	"testing"

	"halorun/internal/option"
	"halorun/internal/recipe"
	"halorun/internal/samples"
)

// spellings are a setting's name, a text, and the spelling that stored keys contain.
var spellings = [][3]string{
	{"format", "JPG", "jpeg"}, {"format", ".tif", "tiff"}, {"quality", "077", "77"}, {"quality", "keep", "keep"}, {"quality", "95", ""},
	{"compression", "zstd:4", "zstd:4"}, {"geometry", "4x5x3", "4x5x3:0"}, {"page", "02", "2"}, {"bands", "4,3,2", "4,3,2"},
	{"scale", "0.0,4095", "0,4095"}, {"background", "orange", "#ffa500"}, {"strip", "1", "true"}, {"strip", "gps", "gps"},
	{"strip", "false", ""}, {"profile", "srgb", "srgb"}, {"profile", "keep", ""}, {"strict", "T", "true"},
	{"keep-all", "1", "true"}, {"keep-all", "F", "false"}, {"keep-alpha", "true", "true"}, {"keep-alpha", "0", ""},
	{"block", "0256", "256"}, {"pyramid", "1", "true"}, {"pyramid", "false", ""}, {"pyramid-filter", "mode", "mode"},
	{"patches", "0256", "256,256"}, {"patches", "64,stride=32", "64,32"},
	{"stack", "Z", "z"}, {"axes", "TZYXC", "tzyxc"}, {"series", "00", "0"}, {"page", "010-20", "10-20"}, {"project", "z:max", "z:max"},
	{"project", "max", "max"}, {"depth", "keep", "keep"}, {"scale", "auto", "auto"}, {"nodata", "-9999.0", "-9999"}, {"nodata", "NaN", "nan"},
	{"add", "shape,median,shape", "median,shape"}, {"dpi", "300", "300x300"}, {"dpi", "204x97.50", "204x97.5"},
	{"pixel-size", ".50µm", "0.5,0.5um"}, {"pixel-size", "1,2,30 nm", "1,2,30nm"}, {"pixel-size", "1e-7m", "1e-07,1e-07m"},
}

// Keys stay as users have stored them. Defaults and limits are not part of them.
func TestRecipeKeys(t *testing.T) {
	for _, c := range spellings {
		var r recipe.Recipe
		err := recipe.SettingNamed(c[0]).Parse(&r, c[1])
		if err != nil || r.Settings()[c[0]] != c[2] || (r.Key(nil) == recipe.Recipe{}.Key(nil)) != (c[2] == "") {
			t.Errorf("%q: %v, %v", c, r.Settings(), err)
		}
	}
	r := recipe.Recipe{Ops: []string{"gray"}, Quality: 7}
	r.Read.MaxPixels, r.Read.Memory = 8, 9
	const stored = `"input": "a"
"ops": "[\"gray\"]"
"quality": "7"
`
	if r.Key(map[string]string{"input": "a"}) != sha256.Sum256([]byte(stored)) {
		t.Error("the key has changed")
	}
}

// A setting refuses a text in one line that names it, or reads its own spelling as the same value.
func FuzzSettings(f *testing.F) {
	for _, c := range spellings {
		f.Add(c[1])
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, s := range recipe.Settings() {
			var r, again recipe.Recipe
			if err := s.Parse(&r, text); err != nil {
				if option.Blamed(err) != s.Name || strings.Contains(err.Error(), "\n") {
					t.Errorf("%s %q: %v", s.Name, text, err)
				}
			} else if own := s.Text(&r); own != "" && (s.Parse(&again, own) != nil || !reflect.DeepEqual(again, r)) {
				t.Errorf("%s %q becomes %q, which is %+v", s.Name, text, own, again)
			}
		}
	})
}

// Only outputs in blocks that can hold any samples keep all by default.
func TestDefaultsOfOutputsInBlocks(t *testing.T) {
	for settings, want := range map[string]bool{
		"format=tif": false, "format=png": false, "format=dzi": false, "format=tif pyramid=true compression=jpeg": false,
		"format=tif block=16": true, "format=tif pyramid=true": true, "format=cog": true, "format=ome-tiff": true, "format=ome-zarr-0.4": true,
	} {
		var r recipe.Recipe
		for setting := range strings.FieldsSeq(settings) {
			name, text, _ := strings.Cut(setting, "=")
			if err := recipe.SettingNamed(name).Parse(&r, text); err != nil {
				t.Fatal(err)
			}
		}
		key, o := r.Key(nil), r.Reading()
		r.DropAlpha("")
		if (o.Policy.Depth == samples.KeepDepth) != want || (o.Policy.Missing == samples.HeedAll) != want || (r.Key(nil) != key) != want {
			t.Errorf("%s: %+v", settings, o)
		}
	}
}
