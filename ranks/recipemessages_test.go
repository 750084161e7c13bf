package ranks

import (
	"strings"
	"testing"
)

func TestRecipeHelpsUsersOfGDAL(t *testing.T) {
	r := Recipe{Format: "cog"}
	if _ = SettingNamed("compression").Parse(&r, "DEFLATE"); r.Check() != nil {
		t.Error(r.Check())
	}
	if _ = SettingNamed("pyramid").Parse(&r, "false"); r.Check() == nil {
		t.Error("a COG without levels was accepted")
	}
	if _, err := r.FormatFor("", "a.cog"); err == nil || !strings.Contains(err.Error(), "format=cog") {
		t.Error(err)
	}
}
