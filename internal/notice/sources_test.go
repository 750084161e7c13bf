package notice

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

// An option in a plain string would reach the user without the name of its flag.
func TestOptionsAreInTexts(t *testing.T) {
	plain := regexp.MustCompile(`(fmt\.Errorf|fmt\.Sprintf|errors\.New)\("[^"\n]*\boption [a-z%].*`)
	project := os.DirFS("../..")
	for _, room := range strings.Fields("cmd comm hostfiles internal kernels launcher ranks") {
		err := fs.WalkDir(project, room, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
				return err
			}
			source, err := fs.ReadFile(project, name)
			if found := plain.Find(source); found != nil {
				t.Errorf("%s: use notice.Errorf or notice.Textf for %s", name, found)
			}
			return err
		})
		if err != nil {
			t.Error(err)
		}
	}
}
