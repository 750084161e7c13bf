package recipe_test

import (
	"crypto/sha256"
	"reflect"
	"strings"
	"testing"

	"halorun/internal/option"
	"halorun/internal/recipe"
	"halorun/internal/testutil/testfacts"
)

// spellings are a setting's name, a text, and the spelling that stored keys contain.
var spellings = [][3]string{
	{"format", "JPG", "jpeg"}, {"format", ".tif", "tiff"}, {"quality", "077", "77"}, {"quality", "keep", "keep"}, {"quality", "95", "95"},
	{"compression", "zstd:4", "zstd:4"}, {"geometry", "4x5x3", "4x5x3:0"}, {"page", "02", "2"}, {"bands", "4,3,2", "4,3,2"},
	{"scale", "0.0,4095", "0,4095"}, {"background", "orange", "#ffa500"}, {"strip", "1", "true"}, {"strip", "gps", "gps"},
	{"strip", "false", ""}, {"profile", "srgb", "srgb"}, {"profile", "keep", "keep"}, {"strict", "T", "true"}, {"salvage", "1", "true"},
	{"quality", "auto", ""}, {"depth", "AUTO", ""}, {"background", "auto", ""}, {"compression", "auto", ""},
	{"channels", "measurements", ""}, {"channels", "colours", "colours"},
	{"keep-all", "1", ""}, {"keep-alpha", "true", "true"}, {"keep-alpha", "0", "false"},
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
	const stored = `"background": "auto"
"channels": "measurements"
"compression": "auto"
"depth": "auto"
"input": "a"
"keep-all": "true"
"ops": "[\"gray\"]"
"quality": "7"
`
	if r.Key(map[string]string{"input": "a"}) != sha256.Sum256([]byte(stored)) {
		t.Error("the key has changed")
	}
}

// These keys are those that convert had in 0.6.0, which left out the usual quality and channels=colours.
func TestKeysInFormerSpelling(t *testing.T) {
	const first = `"background": "auto"
`
	const last = `"compression": "auto"
"depth": "auto"
"keep-all": "true"
"ops": "[]"
`
	for stored, r := range map[string]recipe.Recipe{
		first + "\"channels\": \"measurements\"\n" + last + "\"quality\": \"auto\"\n": {},
		first + last: {Quality: 95, ChannelsAreColours: true},
	} {
		if r.Key(nil) != sha256.Sum256([]byte(stored)) {
			t.Errorf("the key is not that of\n%s", stored)
		}
	}
}

func TestFormerDefaultsAreRefusedWithTheUpgradeStep(t *testing.T) {
	err := recipe.SettingNamed("keep-all").Parse(new(recipe.Recipe), "false")
	if !testfacts.States(err, "depth=8", "bands=1,2,3", "nodata=none") {
		t.Errorf("got %v", err)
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
