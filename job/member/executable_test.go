package member

import (
	"os"
	"path/filepath"
	"testing"

	"halorun/internal/platform"
	"halorun/internal/version"
)

// The small program takes part only if it can be started and is of the same build.
func TestBeside(t *testing.T) {
	const content = "a program\n" + version.Mark
	for _, c := range []struct {
		name, content string
		mode          os.FileMode
		used          bool
	}{
		{"halorun-rank", content + version.Build() + "\n", 0o755, true},
		{"halorun-rank", content + version.Build() + "\n", 0o644, false},
		{"halorun-rank", content + "another\n", 0o755, false},
		{"halorun-rank", `Go build ID: "` + version.Mark + version.Build() + `" and code`, 0o755, true},
		{"halorun-rank", "", 0o755, false},
		{"other", content + version.Build() + "\n", 0o755, false},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.name)
		if err := os.WriteFile(path, []byte(c.content), c.mode); err != nil {
			t.Fatal(err)
		}
		found := findRankProgram(filepath.Join(dir, "halorun"))
		got, err := os.ReadFile(found)
		if c.used != (err == nil && string(got) == c.content) || !c.used && found != "" {
			t.Errorf("%+v: %q, %v", c, found, err)
		}
	}
}

// 'go install' leaves no mark. This test's program stands for one that it has built.
func TestBesideWithoutMark(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink(platform.Self, dir+"/halorun-rank"); err != nil || findRankProgram(dir+"/halorun") == "" {
		t.Error("the program is ignored", err)
	}
}
