package kernels

import (
	"slices"
	"strings"
)

// Short returns a normalised operation for people: without parameters that have their defaults, and
// with long texts, such as the content of a file, cut. A Python file has no hash.
func Short(op string) string {
	op = WithoutHashes([]string{op})[0]
	return shortened(op, 60, func(p Param, text string) bool { return text != p.format(p.byDefault()) })
}

// Record returns normalised operations for records of jobs: with all parameters, but with texts cut
// that are as long as files.
func Record(ops []string) []string {
	var all []string
	for _, op := range ops {
		all = append(all, shortened(op, 1000, func(Param, string) bool { return true }))
	}
	return all
}

// shortened returns op with the wanted parameters, of which each has at most the given number of
// bytes.
func shortened(op string, most int, wanted func(p Param, text string) bool) string {
	name, rest, _ := strings.Cut(op, ":")
	def := registry[name]
	if def == nil || rest == "" {
		return cut(op, most)
	}
	text, separator := name, ":"
	for _, part := range splitParams(def, rest) {
		key, value, _ := strings.Cut(part, "=")
		i := slices.IndexFunc(def.Params, func(p Param) bool { return p.Name == key })
		if i < 0 || wanted(def.Params[i], value) {
			if !def.RunsCode || key != "file" { // the end of a path says most
				part = cut(part, most)
			}
			text += separator + part
			separator = ","
		}
	}
	return text
}

// Brief returns the beginning of a text that may be as long as a file.
func Brief(s string) string { return cut(s, 120) }

func cut(s string, most int) string {
	if len(s) <= most {
		return s
	}
	return strings.ToValidUTF8(s[:most], "") + "…"
}
