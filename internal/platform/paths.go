package platform

import (
	"os"
	"path/filepath"
	"strings"
)

// Abs is filepath.Abs, but reads ".." as Clean does. Abs(".") is the working folder as the shell
// names it, so it may have symbolic links.
func Abs(path string) (string, error) {
	if !filepath.IsAbs(path) {
		dir, err := os.Getwd()
		if err != nil {
			return "", err
		}
		path = dir + "/" + path
	}
	return clean(path)
}

// Clean is filepath.Clean, but ".." after a symbolic link leads above the link's target, as in the
// kernel. All other links stay, because stored records have them, and their targets may differ
// between hosts. A missing folder counts as a plain one, as for mkdir -p. A path with ".." after a
// broken link is returned unchanged, so that opening it fails.
func Clean(path string) string {
	if cleaned, err := clean(path); err == nil {
		return cleaned
	}
	return path
}

func clean(path string) (string, error) {
	if !strings.Contains(path, "/..") {
		return filepath.Clean(path), nil
	}
	var reached, lexical string
	for part := range strings.SplitAfterSeq(path, "/") {
		next, err := follow(reached, part)
		if err != nil {
			return "", err
		}

		// Stored records have the lexical spelling, so it stays wherever it is right.
		reached, lexical = next, filepath.Join(lexical, part)
		if reached != lexical && isSameFolder(reached, lexical) {
			reached = lexical
		}
	}
	return reached, nil
}

// follow returns where a path leads from a folder. It expands only the links that ".." leaves.
func follow(reached, path string) (string, error) {
	for part := range strings.SplitAfterSeq(path, "/") {
		next := filepath.Join(reached, part)
		if filepath.Clean(part) != ".." {
			reached = next
			continue
		}
		if target, err := os.Readlink(reached); err == nil {
			if _, err := os.Stat(reached + "/.."); err != nil { // also for a circle of links
				return "", err
			}
			if filepath.IsAbs(target) {
				next = ""
			}
			if next, err = follow(next, target+"/.."); err != nil {
				return "", err
			}
		}
		reached = next
	}
	return reached, nil
}

func isSameFolder(a, b string) bool {
	first, _ := os.Stat(a)
	second, _ := os.Stat(b)
	return os.SameFile(first, second) && first.IsDir()
}
