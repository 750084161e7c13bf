package recipe

import (
	"strings"
	"testing"

	"halorun/internal/raster"
)

func TestRecipeHelpsUsersOfGDAL(t *testing.T) {
	r := Recipe{Format: "cog"}
	_ = SettingNamed("compression").Parse(&r, "DEFLATE")
	if r.Check() != nil {
		t.Error(r.Check())
	}
	_ = SettingNamed("pyramid").Parse(&r, "false")
	if r.Check() == nil {
		t.Error("a COG without levels was accepted")
	}
	if _, err := raster.FormatFor("", "a.cog"); err == nil || !strings.Contains(err.Error(), "format=cog") {
		t.Error(err)
	}
}
