package jobfile

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"pgregory.net/rapid"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/testutil/testfacts"
)

// testFlags has a flag of each kind.
var testFlags = []cmdline.Flag{
	{Name: "np", Aliases: []string{"n"}, Kind: cmdline.Whole, Value: "N"},
	{Name: "factor", Kind: cmdline.Real, Value: "F"},
	{Name: "null", Kind: cmdline.Switch},
	{Name: "timeout", Kind: cmdline.Time, Value: "D"},
	{Name: "report", Kind: cmdline.Text, Value: "FILE"},
	{Name: "host", Aliases: []string{"H", "hosts"}, Kind: cmdline.Text, Value: "LIST"},
	{Name: "map-by", Kind: cmdline.Text, Value: "HOW", Words: []string{"slot", "node"}},
	{Name: "checkpoint", Kind: cmdline.Text, Value: "MODE", Words: []string{"off", "all"}, Open: true},
	{Name: "x", Kind: cmdline.Lines, Value: "NAME"},
	{Name: "with", Kind: cmdline.Lines, Value: "NAME=FILE"},
	{Name: "threads", Kind: cmdline.Whole, Value: "T", Limits: &cmdline.Limits{What: "the number", Least: 1, Most: 4096}},
	{Name: "restarts", Kind: cmdline.Whole, Value: "N", Limits: &cmdline.Limits{What: "the number", Least: 0, Most: option.NoLimit}},
	{Name: "deadline", Kind: cmdline.Time, Value: "D", Limits: &cmdline.Limits{What: "the time", Least: 1, Most: option.NoLimit}},
	{Name: "wdir", Kind: cmdline.Text, Value: "DIR", Limits: &cmdline.Limits{What: "an absolute path", Pattern: "^/"}},
	{Name: "memory", Kind: cmdline.Text, Value: "SIZE", Limits: &cmdline.Limits{What: "a size", Pattern: "^[0-9]+[kKmM]?$"}},
	{Name: "page", Kind: cmdline.Text, Value: "N", Words: []string{"all"}, Open: true, Limits: &cmdline.Limits{What: "a page", Pattern: "^(all|0*[1-9][0-9]*)$"}},
}

// An error is one line that begins with the place, and contains the key, the value and what is
// allowed.
func TestMistakes(t *testing.T) {
	for text, facts := range map[string]string{
		"np: 1\nnq: 2":                 `j:2: "nq" np input output ops`,
		"n: 1":                         `j:1: "n" np`,
		"chain: [gray]":                `j:1: "chain" ops`,
		"inputs: [a]":                  `j:1: "inputs" input`,
		"job: a":                       `j:1: "job"`,
		"np: two":                      `j:1: np "two"`,
		"np: \"2\"":                    `j:1: np "2"`,
		"np: 1.5":                      `j:1: np "1.5"`,
		"\n\nnp: 99999999999999999999": `j:3: np "99999999999999999999"`,
		"np:":                          `j:1: np`,
		"np: [1]":                      `j:1: np`,
		"null: yes":                    `j:1: null "yes" true false`,
		"null: 1":                      `j:1: null "1" true false`,
		"timeout: 10":                  `j:1: timeout "10" 90s`,
		"timeout: 10 minutes":          `j:1: timeout 90s`,
		"report: true":                 `j:1: report "true"`,
		"report: [a]":                  `j:1: report`,
		"report: ''":                   `j:1: report`,
		"map-by: core":                 `j:1: map-by "core" slot node`,
		"x: [a, [b]]":                  `j:1: x`,
		"x: {A: b}":                    `j:1: x`,
		"with:\n a: b\n c: [d]":        `j:3: with.c`,
		"with: {a=b: c}":               `j:1: with name`,
		"np: 1\nreport: r\nnp: 2":      `j:3: np 1`,
		"host: a\nhosts: b":            `j:2: host 1`,
		"input: [a, b]":                `j:1: input`,
		"input:":                       `j:1: input`,
		"ops:\n- gray\n- blur: 3":      `j:3: ops blur:size=31`,
		"ops: 3":                       `j:1: ops "3"`,
		"[1, 2]":                       `j:1:`,
		"in.png out.png":               `j:1:`,
		"np: 1\n---\nnp: 2":            `j:`,
		"np: 1\ninput: @list":          `j:2: YAML`,
		"output: -":                    `j:1: YAML`,
		"np: 1\n\ninput: *.png":        `j:3: YAML`,
		"a: [1\nb: 2\n":                `j:2: YAML`,
		"np: 1\nreport: \x01":          `j:2: YAML`,
		"np: 1\n\nreport: \xff":        `j: 3 encoding UTF-8`,
		"np: 1\noutput: out\u200b":     `j:2: zero-width`,
		"np: 1\nreport:\u00a0r\nx: a":  `j:2: YAML no-break`,
		"{\"np\": 2,\n\"nq\": 3}":      `j:2: "nq"`,
		"{\"np\": null}":               `j:1: np`,
		"{\"np\": 1, \"np\": 1}":       `j:1: np`,
		"? [a]\n: b":                   `j:1:`,
		"np: !!str 3":                  `j:1: np "3"`,
		"np: !mine 3":                  `j:1: np "3"`,
		"threads: 0":                   `j:1: threads "0" 1 4096`,
		"threads: 5000":                `j:1: threads "5000" 1 4096`,
		"restarts: -1":                 `j:1: restarts "-1" 0`,
		"deadline: -1s":                `j:1: deadline "-1s" 0 90s`,
		"wdir: rel":                    `j:1: wdir "rel"`,
	} {
		_, err := Parse("j", []byte(text), testFlags)
		if !testfacts.States(err, strings.Fields(facts)...) || !strings.HasPrefix(err.Error(), strings.Fields(facts)[0]) {
			t.Errorf("%q: %v, want %s", text, err, facts)
		}
	}
	f := &File{}
	f, err := Parse("j", []byte("ops:\n- gray\n\n- blurr\n"), testFlags)
	if err != nil || f.CheckOps() == nil || !strings.HasPrefix(f.CheckOps().Error(), "j:4: ") {
		t.Error(err, f.CheckOps())
	}
}

// Different notations have the same meaning.
func TestWays(t *testing.T) {
	want := "input: in.png\noutput: '-'\nops: ['blur:size=5', edges]\nnp: 3\nhost: \"a:2,b\"\nx: [A=1]\n"
	for _, text := range []string{
		want,
		"input: in.png\noutput: '-'\nops: blur:size=5 edges\nnp: 0x3\nhosts: [a:2, b]\nx: A=1",
		"{\"$schema\": \"s\", \"input\": \"in.png\",\n\t\"output\": \"-\", \"ops\": [\"blur:size=5\", \"edges\"], \"np\": 3, \"host\": \"a:2,b\", \"x\": [\"A=1\"]}",
		"\ufeff# a comment\r\ninput: &i in.png\r\noutput: \"-\"\r\nops:\r\n  - blur:size=5\r\n  - edges\r\nnp: 3\r\nhost: a:2,b\r\nx:\r\n- A=1\r\n",
	} {
		f, err := Parse("j", []byte(text), testFlags)
		if err != nil {
			t.Errorf("%q: %v", text, err)
			continue
		}
		if got := strings.Replace(written(t, f), "0x3", "3", 1); got != "# halorun convert --job THIS_FILE\n"+want {
			t.Errorf("%q: %s", text, got)
		}
	}
	f, err := Parse("j", []byte(`{"report": "\ud83d\ude00\/"}`), testFlags)
	if err != nil || f.Flags[0].Values[0] != "😀/" {
		t.Error(f, err)
	}
	for _, nothing := range []string{"", "\n# nothing\n", "---\n", "null\n", "{}"} {
		if f, err := Parse("j", []byte(nothing), testFlags); err != nil || len(f.Flags) != 0 {
			t.Errorf("%q: %v", nothing, err)
		}
	}
}

func written(t rapid.TB, f *File) string {
	var b strings.Builder
	if err := f.Write(&b); err != nil {
		t.Fatal(err)
	}
	return b.String()
}

// Text that a YAML 1.1 parser would read as another type is quoted everywhere. Other text is not
// quoted.
func TestQuotes(t *testing.T) {
	wrote := func(text string) (value, item string) {
		f := &File{Input: text, Ops: []string{text}}
		lines := strings.Split(written(t, f), "\n")
		return strings.TrimPrefix(lines[1], "input: "), strings.TrimSuffix(strings.TrimPrefix(lines[2], "ops: ["), "]")
	}
	for _, text := range []string{
		"y", "Y", "n", "N", "yes", "Yes", "YES", "no", "No", "on", "On", "off", "OFF", "true", "False", "null", "Null", "NULL", "~", "=", "<<",
		"0", "-1", "+12", "1_000", "1,000", "0b101", "-0b1_0", "010", "0o7", "0x1F", "0X1f", "1:30", "-190:20:30", "1.5", "1.", ".5", "-.5", "1e3", "1.5E-3", "6.8523015e+5",
		"685_230.15", "190:20:30.15", ".inf", "-.Inf", "+.INF", ".nan", ".NaN", "2026-11-27", "2001-12-14t21:59:43.10-05:00", "2001-12-14 21:59:43.10 -5", "2001-12-15 2:59:43.10Z",
	} {
		if value, item := wrote(text); value != fmt.Sprintf("%q", text) || item != value {
			t.Errorf("%q: %s, %s", text, value, item)
		}
	}
	for _, text := range []string{"in.png", "90s", "1h3m0s", "blur:size=5", "edges", "256MiB", "none", "north", "3.png", "a=b", "yes.png", "~/x"} {
		if value, _ := wrote(text); value != text {
			t.Errorf("%q: %s", text, value)
		}
	}
}

// A written file reads the same again, whatever its texts, and so does its JSON form. Both satisfy
// the schema.
func TestWritten(t *testing.T) {
	check := schemaOf(t)
	rapid.Check(t, func(t *rapid.T) {
		f := randomFile(t)
		text := written(t, f)
		again, err := Parse("j", []byte(text), testFlags)
		if err != nil {
			t.Fatalf("%v\n%s", err, text)
		}
		same := func(again *File) {
			if again.Input != f.Input || again.Output != f.Output || !slices.Equal(again.Ops, f.Ops) || fmt.Sprint(again.Flags) != fmt.Sprint(f.Flags) {
				t.Fatalf("%+v became %+v by\n%s", f, again, text)
			}
		}
		same(again)
		var v map[string]any
		if err := yaml.Unmarshal([]byte(text), &v); err != nil {
			t.Fatal(err)
		}
		asJSON, err := json.Marshal(v)
		if err != nil {
			t.Fatal(err)
		}
		if err := check(asJSON); err != "" {
			t.Fatalf("%s\n%s", err, asJSON)
		}
	})
}

// The schema and the program accept the same types of values.
func TestSchemaAgrees(t *testing.T) {
	check := schemaOf(t)
	keys := []string{"input", "output", "ops", "hosts", "unknown"}
	for _, f := range testFlags {
		keys = append(keys, f.Name)
	}
	for _, key := range keys {
		for _, value := range []string{`1`, `-3`, `1.5`, `"1"`, `true`, `null`, `[]`, `["a","b"]`, `[1,2]`, `[true]`, `{}`, `{"a":"b","c":1}`, `{"a":""}`, `{"a":true}`, `"a"`, `""`, `"10s"`, `"1h2.5m"`, `"slot"`, `"true"`, `[["a"]]`,
			`0`, `-1`, `4096`, `4097`, `2.0`, `-0.0`, `1e3`, `1e9`, `2.5e0`, `"0"`, `"0s"`, `"00.0h0m"`, `"0.0s1ns"`, `"-1s"`, `"+1s"`, `".5s"`, `"1.s"`, `"."`, `"00"`, `"+0"`,
			`"/"`, `"rel"`, `"/a b"`, `"12k"`, `"1e9"`, `"all"`, `"007"`} {
			text := []byte(`{"` + key + `": ` + value + `}`)
			_, err := Parse("j", text, testFlags)
			if wrong := check(text); (wrong == "") != (err == nil) {
				t.Errorf("%s: the schema says %q, the program %v", text, wrong, err)
			}
		}
	}
}

func randomFile(t *rapid.T) *File {
	word := rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{"a.png", "-", "@list", "*.png", "a: b", "a #b", "3", "1.5", "true", "null", "~", "yes", "off", " a ", "'", "\"", "a\nb", "a\tb", "\u0085", "\u2028",
		"[a]", "{", "|", ">", "%", "!", "&a", "2026-11-27", "0x10", "1e3", ".inf", "<<", "=", "---", "...", "? a", "C:\\x", "é", "😀", "\ufeff", "a,\u200b", "\u200b;", "\x7f", "\x00"})).Filter(func(s string) bool { return s != "" })
	f := &File{Input: word.Draw(t, "input"), Output: word.Draw(t, "output")}
	f.Ops = rapid.SliceOfN(word, 1, 4).Draw(t, "ops")
	for _, flag := range testFlags {
		if !rapid.Bool().Draw(t, flag.Name) {
			continue
		}
		v := Value{Flag: flag}
		switch flag.Kind {
		case cmdline.Whole:
			if flag.Limits != nil {
				v.Values = []string{fmt.Sprint(rapid.IntRange(1, 4096).Draw(t, "n"))}
				break
			}
			// Numbers that other programs read exactly from JSON
			v.Values = []string{fmt.Sprint(rapid.IntRange(-1<<53, 1<<53).Draw(t, "n"))}
		case cmdline.Real:
			v.Values = []string{fmt.Sprint(rapid.Float64Range(-1e9, 1e9).Draw(t, "f"))}
		case cmdline.Switch:
			v.Values = []string{fmt.Sprint(rapid.Bool().Draw(t, "b"))}
		case cmdline.Time:
			v.Values = []string{rapid.SampledFrom([]string{"10m0s", "90s", "1.5h", "300ms"}).Draw(t, "d")}
		case cmdline.Lines:
			v.Values = rapid.SliceOfN(word, 1, 3).Draw(t, "x")
		default:
			w := word
			switch {
			case flag.Limits != nil:
				w = rapid.SampledFrom([]string{"/a b", "1", "77", "0"}).Filter(func(s string) bool { return flag.Check(s) == nil })
			case len(flag.Words) > 0:
				w = rapid.SampledFrom(flag.Words)
			}
			v.Values = []string{w.Draw(t, "text")}
		}
		f.Flags = append(f.Flags, v)
	}
	return f
}

// schemaOf returns a function that checks a JSON text against the schema. It returns "" or the
// problem. It supports only the parts of JSON Schema that Schema uses.
func schemaOf(t *testing.T) func([]byte) string {
	b, err := Schema(testFlags)
	if err != nil {
		t.Fatal(err)
	}
	var s map[string]any
	if err := json.Unmarshal(b, &s); err != nil {
		t.Fatal(err)
	}
	return func(text []byte) string {
		var v any
		if err := json.Unmarshal(text, &v); err != nil {
			return err.Error()
		}
		return hold(s, v)
	}
}

func hold(s map[string]any, v any) string {
	kinds := []string{}
	switch v := v.(type) {
	case string:
		kinds = append(kinds, "string")
	case bool:
		kinds = append(kinds, "boolean")
	case float64:
		kinds = append(kinds, "number")
		if v == float64(int64(v)) {
			kinds = append(kinds, "integer")
		}
	case []any:
		kinds = append(kinds, "array")
	case map[string]any:
		kinds = append(kinds, "object")
	}
	for key, rule := range s {
		switch key {
		case "$schema", "title", "description", "examples", "properties", "additionalProperties":
		case "type":
			ok := false
			for _, k := range kinds {
				names, several := rule.([]any)
				ok = ok || rule == k || several && slices.Contains(names, any(k))
			}
			if !ok {
				return fmt.Sprintf("%v is not of type %v", v, rule)
			}
		case "enum":
			if !slices.Contains(rule.([]any), v) {
				return fmt.Sprintf("%v is not in %v", v, rule)
			}
		case "pattern":
			if text, ok := v.(string); ok && !regexp.MustCompile(rule.(string)).MatchString(text) {
				return fmt.Sprintf("%v does not match %v", v, rule)
			}
		case "minimum":
			if n, ok := v.(float64); ok && n < rule.(float64) {
				return "too small"
			}
		case "maximum":
			if n, ok := v.(float64); ok && n > rule.(float64) {
				return "too large"
			}
		case "minLength":
			if text, ok := v.(string); ok && float64(len(text)) < rule.(float64) {
				return "too short"
			}
		case "items":
			if list, ok := v.([]any); ok {
				for _, item := range list {
					if wrong := hold(rule.(map[string]any), item); wrong != "" {
						return wrong
					}
				}
			}
		case "anyOf":
			var wrong string
			for _, one := range rule.([]any) {
				if wrong = hold(one.(map[string]any), v); wrong == "" {
					break
				}
			}
			if wrong != "" {
				return wrong
			}
		default:
			return "the schema has a rule that this test does not know: " + key
		}
	}
	if table, ok := v.(map[string]any); ok && s["additionalProperties"] != nil {
		for key, value := range table {
			rule, ok := s["additionalProperties"].(map[string]any)
			if named, has := s["properties"].(map[string]any); has {
				rule, ok = named[key].(map[string]any)
			}
			if !ok {
				return "there is no property " + key
			}
			if wrong := hold(rule, value); wrong != "" {
				return key + ": " + wrong
			}
		}
	}
	return ""
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"np: 3\nops: [gray]\n", `{"np": 3, "x": ["a", 1]}`, "a: &a [*a]\n", "x: [&b c, *b]", "ops:\n- a\n- b: c\n", "\ufeff? a\n: b\n"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		file, err := Parse("j", b, testFlags)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "j:") {
				t.Fatalf("%v", err)
			}
			return
		}
		text := written(t, file)
		again, err := Parse("j", []byte(text), testFlags)
		if err != nil || fmt.Sprint(again.Flags) != fmt.Sprint(file.Flags) || again.Input != file.Input {
			t.Fatalf("%v: %q became %q", err, b, text)
		}
	})
}

// A wrong key names the nearest keys, and no other flag.
func TestWrongKey(t *testing.T) {
	for key, near := range map[string]string{"thraeds": "threads", "Threads": "threads", "outptu": "output", "operations": "ops", "resize": "ops"} {
		_, err := Parse("j", []byte(key+": 1"), testFlags)
		if !testfacts.States(err, key, near) || strings.Contains(err.Error(), "wdir") {
			t.Errorf("%s: %v, want %s", key, err, near)
		}
	}
}
