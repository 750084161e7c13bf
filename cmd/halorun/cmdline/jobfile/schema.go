package jobfile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
)

// schema is the subset of JSON Schema that job files need.
type schema struct {
	Description string    `json:"description,omitempty"`
	Type        any       `json:"type,omitempty"` // a name, or several
	Enum        []any     `json:"enum,omitempty"`
	Examples    []string  `json:"examples,omitempty"`
	Pattern     string    `json:"pattern,omitempty"`
	Minimum     *int64    `json:"minimum,omitempty"`
	Maximum     *int64    `json:"maximum,omitempty"`
	MinLength   int       `json:"minLength,omitempty"`
	Items       *schema   `json:"items,omitempty"`
	Values      *schema   `json:"additionalProperties,omitempty"`
	AnyOf       []*schema `json:"anyOf,omitempty"`
}

// Patterns of the texts that time.ParseDuration accepts: any duration, and durations above 0. A
// pattern cannot express other lower limits.
const (
	units        = `(ns|us|µs|μs|ms|s|m|h)`
	part         = `([0-9]+(\.[0-9]*)?|\.[0-9]+)` + units
	positivePart = `([0-9]*[1-9][0-9]*(\.[0-9]*)?|[0-9]*\.[0-9]*[1-9][0-9]*)` + units
	timePattern  = `^[-+]?(0|(` + part + `)+)$`
	positiveTime = `^\+?(` + part + `)*` + positivePart + `(` + part + `)*$`
)

// property is a key of a job file.
type property struct {
	name string
	*schema
}

// Schema returns the JSON schema of job files with these flags.
func Schema(flags []cmdline.Flag) ([]byte, error) {
	name := func(description string) *schema {
		return &schema{Type: []string{"string", "number"}, MinLength: 1, Description: description}
	}
	properties := []property{
		{schemaKey, &schema{Description: "path or URL of this schema, for editors"}},
		{inputKey, name("INPUT: an image, - for stdin, a folder, a pattern such as photos/*.jpg, or @FILE for a list of names")},
		{outputKey, name("OUTPUT: an image, - for stdout, or a folder")},
		{labelsKey, name("LABELS of halorun measure, whose IMAGE is input, and whose TABLE is output")},
		{opsKey, &schema{Description: "the operations in their order, as name or name:key=value,key=value",
			AnyOf: []*schema{{Type: "array", Items: &schema{Type: "string"}}, {Type: "string"}}}},
	}
	for _, f := range flags {
		s := valueSchema(f)
		properties = append(properties, property{f.Name, s})
		for _, alias := range f.Aliases {
			if len(alias) > 1 {
				same := *s
				same.Description = "the same as " + f.Name
				properties = append(properties, property{alias, &same})
			}
		}
	}
	return marshal(properties)
}

// valueSchema returns the schema of a flag's value.
func valueSchema(f cmdline.Flag) *schema {
	s := &schema{Description: f.Usage}
	if f.Default != "" {
		s.Description += " (default: " + f.Default + ")"
	}
	switch f.Kind {
	case cmdline.Switch:
		s.Type = "boolean"
		if len(f.Words) > 0 {
			s.Type, s.AnyOf = nil, []*schema{{Type: "boolean"}, oneOf(f.Words)}
		}
	case cmdline.Whole:
		s.Type = "integer"
		if f.Limits != nil {
			s.Minimum = &f.Limits.Least
			if f.Limits.Most != option.NoLimit {
				s.Maximum = &f.Limits.Most
			}
		}
	case cmdline.Real:
		s.Type = "number"
	case cmdline.Time:
		s.Type, s.Pattern = "string", timePattern
		if f.Limits != nil {
			s.Pattern = positiveTime
		}
	case cmdline.Lines:
		s.oneOrMore()
		if f.Table() {
			s.AnyOf = append(s.AnyOf, &schema{Type: "object", Values: s.AnyOf[0]})
		}
	default:
		switch {
		case len(f.Words) > 0 && !f.Open:
			words := oneOf(f.Words)
			s.Type, s.Enum = words.Type, words.Enum
		case f.List():
			s.oneOrMore()
		default:
			s.Type, s.MinLength, s.Examples = []string{"string", "number"}, 1, f.Words
			if f.Limits != nil {
				s.form(f)
			}
		}
	}
	return s
}

// oneOrMore allows a single value or a list of values.
func (s *schema) oneOrMore() {
	one := &schema{Type: []string{"string", "number"}, MinLength: 1}
	s.AnyOf = []*schema{one, {Type: "array", Items: one}}
}

// marshal writes the schema with its properties in order. encoding/json would sort the keys of a
// map.
func marshal(properties []property) ([]byte, error) {
	var b bytes.Buffer
	b.WriteString(`{"$schema":"https://json-schema.org/draft/2020-12/schema","title":"A job of halorun convert","type":"object","additionalProperties":false,"properties":{`)
	for i, p := range properties {
		if i > 0 {
			b.WriteByte(',')
		}
		key, err := json.Marshal(p.name)
		if err != nil {
			return nil, err
		}
		b.Write(append(key, ':'))
		e := json.NewEncoder(&b)
		e.SetEscapeHTML(false)
		if err := e.Encode(p.schema); err != nil {
			return nil, err
		}
	}
	b.WriteString("}}")
	var out bytes.Buffer
	if err := json.Indent(&out, b.Bytes(), "", "  "); err != nil {
		return nil, err
	}
	out.WriteByte('\n')
	return out.Bytes(), nil
}

// form adds the pattern of a text. A number is allowed, too, if it matches the pattern.
func (s *schema) form(f cmdline.Flag) {
	s.Type, s.Pattern = "string", f.Limits.Pattern
	for least := range int64(2) {
		if f.Check(fmt.Sprint(least)) == nil {
			s.Type, s.Minimum = []string{"string", "integer"}, &least
			if f.Limits.Most > 0 {
				s.Maximum = &f.Limits.Most
			}
			break
		}
	}
}

// oneOf returns the schema of some words. Those that are integers need no quotes.
func oneOf(words []string) *schema {
	s := &schema{Type: "string"}
	for _, word := range words {
		s.Enum = append(s.Enum, word)
		if n, err := strconv.Atoi(word); err == nil {
			s.Type, s.Enum = []string{"string", "integer"}, append(s.Enum, n)
		}
	}
	return s
}
