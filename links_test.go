package halorun_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// Every link of the manual leads to a file, and to a heading if it names one.
func TestLinks(t *testing.T) {
	link, heading := regexp.MustCompile(`\]\(([^)#: ]*)(?:#([^)]+))?\)`), regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation := regexp.MustCompile(`[^\pL\pN _-]`) // GitHub leaves it out of anchors
	hasHeading := func(path, anchor string) bool {
		text, _ := os.ReadFile(path)
		for _, h := range heading.FindAllSubmatch(text, -1) {
			if strings.ReplaceAll(strings.ToLower(punctuation.ReplaceAllString(string(h[1]), "")), " ", "-") == anchor {
				return true
			}
		}
		return false
	}
	var pages []string
	for _, pattern := range []string{"*.md", "*/*.md", "docs/*/*.md", "docs/*/*/*.md", "packaging/*/*.md"} {
		found, _ := filepath.Glob(pattern)
		pages = append(pages, found...)
	}
	for _, page := range pages {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range link.FindAllStringSubmatch(string(text), -1) {
			target := page
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(page), m[1])
			}
			if _, err := os.Stat(target); err != nil || m[2] != "" && !hasHeading(target, m[2]) {
				t.Errorf("%s: broken link %s", page, m[0])
			}
		}
	}
}
