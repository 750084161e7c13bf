package listing

import (
	"regexp"
	"strings"
	"sync"
)

const descriptionField = "description"

// notInNames also matches a dot before a letter, since .ome would change the format of an output.
var notInNames = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[^\pL\pM\pN+.-]+|\.+(\pL)`) })

// safeName makes any text a part of a file name that all systems and shells take. It may return "".
func safeName(text string) string {
	const mostBytes = 100
	name := notInNames().ReplaceAllString(strings.ReplaceAll(text, "*", "star"), "_$1") // T2* is not T2
	name = strings.ToValidUTF8(name[:min(len(name), mostBytes)], "")
	return strings.Trim(name, "._-")
}

// described returns the pattern with a value for {description}.
func (p *Pattern) described(description string) *Pattern {
	own := *p
	own.description = description
	return &own
}
