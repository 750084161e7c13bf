package main

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/rulebook"
	"halorun/internal/readable"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels"
)

// answer returns what a command line prints, without a process.
func answer(line string) (string, error) {
	var out bytes.Buffer
	app, args := newApp(), strings.Fields("halorun "+line)
	app.Writer = &out
	_, err := checkTyped(app, args)
	if err == nil {
		err = app.Run(flagsFirst(app, args))
	}
	return out.String(), err
}

func checkWidth(t *testing.T, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		if utf8.RuneCountInString(line) > readable.Columns {
			t.Errorf("too wide: %s", line)
		}
	}
}

// firstScreen returns what --help prints for the program or a command. It must fit, and say how to see more.
func firstScreen(t *testing.T, of any, more string) string {
	t.Helper()
	var out strings.Builder
	newGuide().Print(&out, "", of)
	text := out.String()
	checkWidth(t, text)
	if strings.Count(text, "\n") > cmdline.ScreenLines || !strings.Contains(text, more) {
		t.Errorf("want one screen with %q:\n%s", more, text)
	}
	return text
}

func TestHelpOfProgram(t *testing.T) {
	app := newApp()
	first := firstScreen(t, app, "halorun help COMMAND")
	all, err := answer("help")
	for _, c := range app.VisibleCommands() {
		if err != nil || !strings.Contains(first, " "+c.Name) || !strings.Contains(all, c.Usage) {
			t.Errorf("%s is missing: %v", c.Name, err)
		}
	}
}

// Each command's help begins with examples and the usual flags, on one screen. Many flags all have a heading.
func TestHelpOfCommands(t *testing.T) {
	guide, known := newGuide(), make(map[string]bool)
	for path, c := range cmdline.Commands(newApp()) {
		var s cmdline.Screen
		guide.Command(&s, "halorun", path, c)
		checkWidth(t, s.String())
		intro := guide.Intros[path]
		if len(intro.Examples) == 0 {
			t.Errorf("%s needs an example in intros", path)
		}
		c.HelpName = "halorun " + path
		first := firstScreen(t, c, "halorun help "+path)
		for _, r := range slices.Concat(intro.Examples, intro.Usual, rows(intro.More, "")) {
			if !strings.Contains(first, r.What) {
				t.Errorf("%s: %s is not on the first screen", path, r.What)
			}
		}
		for _, r := range intro.Usual {
			_, ok := cmdline.Find(c, strings.TrimLeft(strings.Fields(r.What)[0], "-"))
			if !ok {
				t.Errorf("%s lacks %s", path, r.What)
			}
		}
		many, listed := len(cmdline.Flags(c)) >= cmdline.ManyFlags, 0
		for _, section := range guide.Sections(c) {
			listed += len(section.Flags)
			for _, f := range section.Flags {
				known[f.Name] = true
				if many && section.Heading == "" {
					t.Errorf("%s --%s needs a place in topics", path, f.Name)
				}
			}
		}
		if listed != len(cmdline.Flags(c)) || many && len(intro.Usual) == 0 {
			t.Errorf("%s lists %d flags, and %d usual ones", path, listed, len(intro.Usual))
		}
	}
	for _, topic := range topics {
		for name := range strings.FieldsSeq(topic.Flags) {
			if !known[name] {
				t.Errorf("no command has --%s", name)
			}
		}
	}
}

// Examples have valid commands, flags and operations, and none shrinks with the default filter.
func TestExamplesOfHelp(t *testing.T) {
	all := howTos()
	for _, intro := range intros() {
		all = append(all, intro.Examples...)
	}
	for _, example := range all {
		for _, line := range regexp.MustCompile(`(?m)(?:^| )halorun [^|>\n]*`).FindAllString(example.What, -1) {
			app, args := newApp(), strings.Fields(strings.ReplaceAll(line, "'", ""))
			command := cmdline.Scan(app, args[1:]).Command
			_, err := checkTyped(app, args)
			if err != nil || command == nil && args[1] != "help" {
				t.Errorf("%s: %v", line, err)
			}
			args = flagsFirst(app, args)
			ops := args[min(len(args), slices.Index(args, "--")+3):]
			for _, op := range ops {
				_, err := kernels.Parse([]string{op})
				poor := args[1] == "run" && strings.HasPrefix(op, "resize:") && !strings.Contains(op, "filter=")
				if (args[1] == "run" || args[1] == "convert") && !strings.Contains(op, "=@") && (err != nil || poor) {
					t.Errorf("%s: %s: %v", line, op, err)
				}
			}
		}
	}
}

func TestListOfOperations(t *testing.T) {
	list, err := answer("ops")
	checkWidth(t, list)
	for _, d := range kernels.AllDefinitions() {
		line := regexp.MustCompile(`(?m)^  ` + d.Name + ` +\S`)
		if err != nil || len(line.FindAllString(list, -1)) != 1 {
			t.Errorf("%s needs one line with its Summary: %v", d.Name, err)
		}
	}
}

// Words that are not names lead to what does the task. For 'halorun ops' they are still a mistake.
func TestSearchOfHelp(t *testing.T) {
	for words, want := range map[string]string{
		"NDVI": "calc:expr", "elevation": "hillshade", "count cells": "components", "maximum projection": "--project max", "denoise": "median",
		"split channels": "--bands", "convert to 8 bits": "--depth 8", "keep 16bit": "halorun convert", "binarize": "threshold", "remove gps": "--strip",
		"distance transform": "distance:", "expand labels": "gives=label", "buffer": "gives=label", "clear border": "edge=drop",
		"signed distance": "b1-inner", "hausdorff": "halorun measure", "sieve": "min-area", "flat field": "f=flat.tif", "color negative": "invert",
		"scatter": "glossary.md", "fault tolerance": "failures.md", "upload": "az://", "snakemake": "scripts.md", "own kernel": "conv:",
		"feature extraction": "halorun measure", "object recognition": "python:",
		"guide": "guide.md", "exit status": "reports.md", "out of memory": "troubleshooting.md", "straggler": "glossary.md",
		"gdal2tiles": "--format xyz", "largest object": "largest=", "fill holes": "edge=drop", "tissue cores": "--patches fields", "clip fields": "--patches fields",
	} {
		for _, command := range []string{"help", "ops"} {
			got, err := answer(command + " " + words)
			if err != nil && got == "" {
				got = err.Error()
			}
			if !strings.Contains(got, want) || isA[usageError](err) != (command == "ops") {
				t.Errorf("%s %s: %v, want %s in\n%s", command, words, err, want, got)
			}
		}
	}
}

func TestSearchBeginsWithWholeWords(t *testing.T) {
	got, _ := answer("help halo")
	if !strings.HasPrefix(got, "The term 'halo'") || strings.Contains(got, "draws no text") {
		t.Errorf("help halo:\n%s", got)
	}
}

func TestHelpOnAFlagShowsTheTermOfThatName(t *testing.T) {
	for line, want := range map[string]bool{"help rank": true, "help --rank": false} {
		got, _ := answer(line)
		if !strings.Contains(got, "--rank") || strings.Contains(got, "The term 'rank'") != want {
			t.Errorf("%s:\n%s", line, got)
		}
	}
}

// The habits of other programs get one line that says what to type.
func TestHabits(t *testing.T) {
	for line, facts := range map[string]string{
		"run a b -resize 50%": "resize:width=50%,filter=lanczos3", "run a --resize 800x600 b": "resize:fit=800x600,filter=lanczos3",
		"run a b --height=30": "resize:height=30,filter=lanczos3", "run a b rotate -90": "rotate:angle=-90", "run a b -negate": "invert",
		"run a b -of COG": "--format cog", "run a b -co COMPRESS=LZW": "--compression lzw", "run a b -a_nodata 7": "--nodata 7",
		"run a b --resum": "--resume", "run a -o b": "OUTPUT", "run a b --ndvi": "help ndvi", "info --no-sign-request a": "--login",
		"mogrify a.jpg b.png": "convert a.jpg b.png", "a.jpg b.png": "convert a.jpg b.png", "rotate a.jpg b.png 45": "convert rotate:angle=45",
		"identify a.jpg": "info", "veiw a.jpg": "view", "help fanuot": "fanout",
	} {
		_, err := answer(line)
		if !isA[usageError](err) || !testfacts.States(err, strings.Fields(facts)...) {
			t.Errorf("%s: %v, want %s", line, err, facts)
		}
	}
}

// Each file of the rulebook is about something that exists, has only the allowed markup, and can be read in a terminal.
func TestRulebook(t *testing.T) {
	app, explain := newApp(), make(map[string]func(string) string)
	for _, kind := range subjectKinds {
		explain[kind.name] = func(name string) string { return kind.explain(app, name) }
	}
	code := regexp.MustCompile("`[^`]+`")
	markup := regexp.MustCompile("(?m)`|\\]\\(|\\*\\*|<[a-z!/]|^(#|\\||>|\\* |1\\. |    |\t| +- )")
	for _, s := range rulebook.All() {
		words := strings.Join(strings.Fields(strings.Join(s.Paragraphs(), " ")), "")
		if explain[s.Kind] == nil || words == "" || !strings.Contains(strings.Join(strings.Fields(explain[s.Kind](s.Name)), ""), words) {
			t.Errorf("%s/%s.txt is empty, or does not have the name of a command, flag, format or operation", s.Kind, s.Name)
		}
		found := markup.FindString(code.ReplaceAllString(s.Text, "code"))
		if found != "" {
			t.Errorf("%s/%s.txt has the markup %q", s.Kind, s.Name, found)
		}
	}
}
