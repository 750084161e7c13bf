package main

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/rulebook"
	"halorun/internal/option"
	"halorun/kernels"
)

// The pages in docs/reference match the program, and have each file of the rulebook once.
// 'make generate' writes them.
func TestReference(t *testing.T) {
	const folder = "../../docs/reference/"
	whole, err := answer("man --markdown")
	if err != nil {
		t.Fatal(err)
	}
	r := newReference(whole)

	all := ""
	for name, text := range r.pages {
		all += text
		want := strings.TrimSpace(text) + "\n"
		if os.Getenv("HALORUN_UPDATE") != "" {
			if err := os.WriteFile(folder+name, []byte(want), 0o666); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := os.ReadFile(folder + name); string(got) != want {
			t.Errorf("%s is out of date; run 'make generate'", name)
		}
	}

	for _, s := range rulebook.All() {
		if n := strings.Count(all, s.Text); n != 1 {
			t.Errorf("the pages have %s/%s.txt %d times", s.Kind, s.Name, n)
		}
	}
	for _, f := range cmdline.Flags(r.man.App.Command("convert")) {
		if !strings.Contains(all, flagLine(f)) {
			t.Errorf("--%s is missing; add its topic to flagPages", f.Name)
		}
	}
	upper, _ := filepath.Glob(folder + "*.md")
	lower, _ := filepath.Glob(folder + "*/*.md")
	for _, path := range append(upper, lower...) {
		if r.pages[strings.TrimPrefix(path, folder)] == "" {
			t.Errorf("%s is not generated; delete it", path)
		}
	}
}

// flagPages divides the flags of convert among pages.
var flagPages = []struct {
	file, title string
	topics      []option.Topic
}{
	{"flags/reading.md", "Reading", []option.Topic{option.Reading}},
	{"flags/writing.md", "Writing", []option.Topic{option.Writing}},
	{"flags/samples.md", "Samples and metadata", []option.Topic{option.Samples}},
	{"flags/stacks.md", "Stacks", []option.Topic{option.Planes}},
	{"flags/folders.md", "Many images", []option.Topic{option.Folders}},
	{"flags/code.md", "Your own code", []option.Topic{option.UserCode}},
	{"flags/processes.md", "Jobs and processes", []option.Topic{option.Plans, option.Processes, option.Limiting}},
	{"flags/hosts.md", "Hosts", []option.Topic{option.Hosts, option.Connections}},
	{"flags/autoscaling.md", "Autoscaling", []option.Topic{option.Fleet}},
	{"flags/failures.md", "Failures", []option.Topic{option.Failures}},
	{"reports.md", "Reports", []option.Topic{option.Messages, option.Monitoring}},
}

// reference arranges the content of the man page as pages of Markdown.
type reference struct {
	man   *cmdline.Page
	pages map[string]string         // by file name
	rules map[string]string         // by KIND/NAME; only those that no page has yet
	flags map[string][]cmdline.Flag // those of convert, by file name
}

const referenceIndex = "README.md"

// newReference copies the sections that need no arranging from whole, the output of man --markdown.
func newReference(whole string) *reference {
	r := &reference{manPage(newApp()), map[string]string{}, map[string]string{}, map[string][]cmdline.Flag{}}
	for _, s := range r.man.Rules {
		r.rules[s.Kind+"/"+s.Name] = s.Text
	}
	section := func(title string) string {
		_, rest, _ := strings.Cut(whole, "\n## "+title+"\n")
		text, _, _ := strings.Cut(rest, "\n## ")
		return text
	}

	r.add(referenceIndex, "# Reference", section("Description"),
		"These pages are generated from the program. `halorun help NAME` shows one entry with examples, and `halorun help WORD` "+
			"finds commands for a task. `halorun man` prints everything.",
		"- [Commands](commands.md), and [those for benchmarks](bench.md)\n- [Formats](formats.md)\n"+
			"- [Reports, logs, metrics and exit statuses](reports.md)\n- [Environment and files](environment.md)")
	r.addFlags()
	r.addCommands()
	r.addOperations()
	r.add("reports.md", "## Exit status", section("Exit status"))
	r.add("environment.md", "# Environment", section("Environment"), "## Files", section("Files"))
	r.add("formats.md", "# Formats", section("Formats"))
	for _, s := range r.man.Rules {
		if s.Kind == "format" {
			r.add("formats.md", "## "+s.Name, s.Text)
		}
	}
	return r
}

// add appends paragraphs to a page.
func (r *reference) add(file string, paragraphs ...string) {
	for _, text := range paragraphs {
		if text != "" {
			r.pages[file] += strings.Trim(text, "\n") + "\n\n"
		}
	}
}

// takeRules returns the rules of a subject, but only the first time.
func (r *reference) takeRules(subject string) string {
	defer delete(r.rules, subject)
	return r.rules[subject]
}

func (r *reference) addFlags() {
	index := ""
	for _, page := range flagPages {
		for _, s := range r.man.Guide.Sections(r.man.App.Command("convert")) {
			if slices.Contains(page.topics, option.Topic(s.Heading)) {
				r.flags[page.file] = append(r.flags[page.file], s.Flags...)
			}
		}

		var list, details, names []string
		for _, f := range r.flags[page.file] {
			list, names = append(list, "- "+flagLine(f)), append(names, flagName(f))
			if rules := r.takeRules("flag/" + f.Name); rules != "" {
				details = append(details, "## "+flagName(f), rules)
			}
		}
		r.add(page.file, "# "+page.title, strings.Join(list, "\n"))
		r.add(page.file, details...)
		index += fmt.Sprintf("- [%s](%s): %s\n", page.title, page.file, strings.Join(names, ", "))
	}
	r.add(referenceIndex, "## Flags", "Defaults are in brackets.", index)
}

func (r *reference) addCommands() {
	r.add("commands.md", "# Commands")
	r.add("bench.md", "# Commands for benchmarks")
	for path, c := range cmdline.Commands(r.man.App) {
		if !cmdline.Runs(c) {
			continue
		}
		file := "commands.md"
		if strings.HasPrefix(path, "bench") {
			file = "bench.md"
		}
		synopsis := "    " + strings.TrimSpace("halorun "+path+" "+c.ArgsUsage)

		shared, own := r.divideFlags(c)
		var list, details []string
		for _, f := range own {
			list = append(list, "- "+flagLine(f))
			if rules := r.takeRules("flag/" + f.Name); rules != "" {
				details = append(details, "### "+flagName(f), rules)
			}
		}
		r.add(file, "## "+path, asSentence(c.Usage), synopsis, escapeMarkdown(c.Description), strings.Join(list, "\n"), shared)
		r.add(file, r.takeRules("command/"+strings.ReplaceAll(path, " ", "-")))
		r.add(file, details...)
	}
}

// divideFlags returns a sentence about the flags that a command shares with convert, and its other flags.
func (r *reference) divideFlags(c *cli.Command) (sentence string, own []cmdline.Flag) {
	own = cmdline.Flags(c)
	var parts []string
	lacksAny := false
	for _, page := range flagPages {
		var shared, lacking []string
		for _, f := range r.flags[page.file] {
			i := slices.IndexFunc(own, func(o cmdline.Flag) bool { return o.Name == f.Name })
			if i < 0 {
				lacking, lacksAny = append(lacking, flagName(f)), true
			} else if c.Name == "convert" || flagLine(own[i]) == flagLine(f) {
				shared = append(shared, fmt.Sprintf("[%s](%s)", flagName(f), page.file))
				own = slices.Delete(own, i, i+1)
			}
		}

		if len(shared) > len(lacking)+3 { // naming the page is shorter
			exceptions := when(lacking != nil, " (except "+strings.Join(lacking, ", ")+")")
			shared = []string{fmt.Sprintf("all for [%s](%s)%s", strings.ToLower(page.title), page.file, exceptions)}
		}
		parts = append(parts, shared...)
	}
	if !lacksAny {
		return "It takes all [common flags](README.md#flags).", own
	}
	return when(parts != nil, "Common flags: "+strings.Join(parts, ", ")+"."), own
}

func (r *reference) addOperations() {
	var groups []string
	links := make(map[string][]string)   // by group
	described := make(map[string]string) // from a page and a parameter's line to the first operation that has it
	for _, d := range kernels.AllDefinitions() {
		file := "operations/" + strings.ToLower(regexp.MustCompile(`\W+`).ReplaceAllString(d.Group, "-")) + ".md"
		if links[d.Group] == nil {
			groups = append(groups, d.Group)
			r.add(file, "# "+d.Group)
		}
		links[d.Group] = append(links[d.Group], fmt.Sprintf("[%s](%s#%[1]s)", d.Name, file))

		var list, earlier []string
		repeated := make(map[string][]string) // by earlier operation
		for _, p := range d.Params {
			line := fmt.Sprintf("- `%s=%s`: %s", p.Name, p.DefaultText(), escapeMarkdown(p.Describe()))
			first := described[file+line]
			if first == "" {
				described[file+line] = d.Name
				list = append(list, line)
				continue
			}
			if repeated[first] == nil {
				earlier = append(earlier, first)
			}
			repeated[first] = append(repeated[first], "`"+p.Name+"`")
		}
		for _, op := range earlier {
			list = append(list, fmt.Sprintf("- %s: as for [%s](#%[2]s)", strings.Join(repeated[op], ", "), op))
		}

		about := asSentence(d.Doc) + when(d.Border.String() != "none", " Border: "+d.Border.String()+".") +
			when(d.Aliases != nil, " Also called `"+strings.Join(d.Aliases, "`, `")+"`.") +
			when(d.Short != "", " Short form: `"+d.Name+":"+d.Short+"`.")
		r.add(file, "## "+d.Name, about, strings.Join(list, "\n"), r.takeRules("operation/"+d.Name))
	}

	index := ""
	for _, group := range groups {
		index += "- " + group + ": " + strings.Join(links[group], ", ") + "\n"
	}
	r.add(referenceIndex, "## Operations", "Parameters are shown with their defaults.", index)
}

func dashes(name string) string { return when(len(name) > 1, "-") + "-" + name }

func flagName(f cmdline.Flag) string { return "`" + dashes(f.Name) + "`" }

func flagLine(f cmdline.Flag) string {
	typed := dashes(f.Name)
	for _, alias := range f.Aliases {
		typed += ", " + dashes(alias)
	}
	return "`" + strings.TrimSpace(typed+" "+f.Value) + "`: " + escapeMarkdown(f.Usage+when(f.Default != "", " (default: "+f.Default+")"))
}

func asSentence(text string) string { return escapeMarkdown(strings.ToUpper(text[:1])+text[1:]) + "." }

var markdownSigns = regexp.MustCompile("[\\\\`*_<>[\\]|#]")

func escapeMarkdown(text string) string { return markdownSigns.ReplaceAllString(text, `\$0`) }

// 'halorun help' finds the terms of today's glossary, and the headings of today's manual.
func TestIndexOfManual(t *testing.T) {
	term, heading := regexp.MustCompile(`(?m)^\| (.*) \| ([A-Z].*) \|$`), regexp.MustCompile(`(?m)^#+ (.*)$`)
	fenced, link := regexp.MustCompile("(?s)```.*?```"), regexp.MustCompile(`\[([^]]*)\]\([^)]*\)`)
	read := func(path string) string {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return link.ReplaceAllString(strings.ReplaceAll(fenced.ReplaceAllString(string(b), ""), "`", ""), "$1")
	}

	want := ""
	for _, m := range term.FindAllStringSubmatch(read("../../docs/glossary.md"), -1) {
		want += fmt.Sprintf("%s\tThe term '%[1]s': %s\tdocs/glossary.md\n", m[1], m[2])
	}
	upper, _ := filepath.Glob("../../docs/*.md")
	lower, _ := filepath.Glob("../../docs/*/*.md")
	for _, path := range append(upper, lower...) {
		if regexp.MustCompile(`/(reference|contributing|benchmarks)\b`).MatchString(path) {
			continue
		}
		for _, m := range heading.FindAllStringSubmatch(read(path), -1) {
			want += fmt.Sprintf("%s\tIn the manual, '%[1]s':\t%s\n", m[1], strings.TrimPrefix(path, "../../"))
		}
	}

	const file = "rulebook/index.tsv"
	if os.Getenv("HALORUN_UPDATE") != "" {
		if err := os.WriteFile(file, []byte(want), 0o666); err != nil {
			t.Fatal(err)
		}
	}
	if got, _ := os.ReadFile(file); string(got) != want {
		t.Errorf("%s is out of date; run 'make generate'", file)
	}
}
