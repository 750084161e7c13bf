package worker

import (
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestExtrasAndMessagesAgreeWithNeeds(t *testing.T) {
	conditions := regexp.MustCompile(`[<>=;].*`)
	paths, _ := fs.Glob(builtIn, "readers/by_*.py")
	for _, path := range paths {
		reader := strings.TrimSuffix(strings.TrimPrefix(path, "readers/by_"), ".py")
		var names []string
		for _, requirement := range Needs(reader) {
			names = append(names, conditions.ReplaceAllString(requirement, ""))
		}

		for file, want := range map[string]string{
			"../../packaging/python/pyproject.toml": fmt.Sprintf(`%s = ["%s"]`, reader, strings.Join(Needs(reader), `", "`)),
			"../../docs/packages.md":                fmt.Sprintf("| `%s` | %s |", reader, strings.Join(names, ", ")),
			"worker.py":                             fmt.Sprintf("%q: (%q,", reader, strings.Join(names, " ")),
		} {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks %s", file, want)
			}
		}
	}
}
