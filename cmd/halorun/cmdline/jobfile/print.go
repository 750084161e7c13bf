package jobfile

import (
	"errors"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/notice"
)

// Write writes f as YAML.
func (f *File) Write(w io.Writer) error {
	root := &yaml.Node{Kind: yaml.MappingNode, HeadComment: "halorun " + f.Command() + " --job THIS_FILE"}
	add := func(key string, value *yaml.Node) {
		root.Content = append(root.Content, scalar("!!str", key), value)
	}
	if f.Input != "" {
		add(inputKey, scalar("!!str", f.Input))
	}
	if f.Labels != "" {
		add(labelsKey, scalar("!!str", f.Labels))
	}
	if f.Output != "" {
		add(outputKey, scalar("!!str", f.Output))
	}
	if len(f.Ops) > 0 {
		add(opsKey, list(f.Ops))
	}
	for _, v := range f.Flags {
		switch v.Flag.Kind {
		case cmdline.Switch:
			tag := "!!bool"
			if slices.Contains(v.Flag.Words, v.Values[0]) {
				tag = "!!str"
			}
			add(v.Flag.Name, scalar(tag, v.Values[0]))
		case cmdline.Whole:
			add(v.Flag.Name, scalar("!!int", v.Values[0]))
		case cmdline.Real:
			add(v.Flag.Name, scalar("!!float", v.Values[0]))
		case cmdline.Lines:
			add(v.Flag.Name, list(v.Values))
		default:
			add(v.Flag.Name, scalar("!!str", v.Values[0]))
		}
		for _, text := range v.Values {
			if !utf8.ValidString(text) {
				return notice.Usage.Errorf(v.Flag.Name, "--%s %q: a job file can only hold valid UTF-8", v.Flag.Name, text)
			}
		}
	}
	if len(root.Content) == 0 {
		return nil // an empty file means the same
	}
	var text strings.Builder
	e := yaml.NewEncoder(&text)
	e.SetIndent(2)
	if err := errors.Join(e.Encode(root), e.Close()); err != nil {
		return err
	}
	// Parse refuses a zero-width space, unless it is escaped. The escape
	// is valid because scalar puts such text in double quotes.
	_, err := io.WriteString(w, strings.ReplaceAll(text.String(), "\u200b", `\u200B`))
	return err
}

// scalar returns a scalar node. Text that could be read as another type is quoted.
func scalar(tag, text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: tag, Value: text}
	if tag == "!!str" && !plain(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// plain reports whether text reads the same without quotes.
func plain(text string) bool {
	if text == "" || strings.ContainsAny(text, "\n\r\t\u200b") || strings.TrimSpace(text) != text || ambiguous(text) {
		return false
	}
	var n yaml.Node
	if yaml.Unmarshal([]byte("k: ["+text+"]"), &n) != nil || len(n.Content) != 1 || len(n.Content[0].Content) != 2 {
		return false
	}
	items := n.Content[0].Content[1].Content
	return len(items) == 1 && items[0].Kind == yaml.ScalarNode && items[0].Tag == "!!str" && items[0].Value == text && items[0].Style == 0
}

// ambiguous reports whether a parser of YAML 1.1, which most other languages use, may read text as
// another type: there, yes is true and 1:30 is 90.
func ambiguous(text string) bool {
	lower := strings.ToLower(text)
	switch strings.TrimLeft(lower, "+-") {
	case "y", "n", "yes", "no", "on", "off", "true", "false", "null", "~", "=", "<<", ".inf", ".nan":
		return true
	}
	// Dates, and all forms of numbers: other bases, signs, points, exponents, separators, minutes
	// and seconds.
	return strings.ContainsAny(lower, "0123456789") && strings.Trim(lower, "0123456789abcdefxotz_+-.,: ") == ""
}

func list(texts []string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode}
	length := 0
	for _, t := range texts {
		n.Content = append(n.Content, scalar("!!str", t))
		length += len(t)
	}
	if length < 80 {
		n.Style = yaml.FlowStyle
	}
	return n
}
