package main

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/tests/harness"
	"halorun/internal/spelling"
	"halorun/internal/testutil/testfacts"
	"halorun/kernels"
)

// Each word of the table leads to its own row, and each row to something that Halorun has.
func TestWordsOfOtherPrograms(t *testing.T) {
	table, err := os.ReadFile("../../internal/spelling/words.txt")
	if err != nil {
		t.Fatal(err)
	}
	app := newApp()
	flags := append(cmdline.Names(app.Command("run")), "ops")
	isOp := func(name string) bool { _, err := operation(name); return err == nil }
	var advised []string

	for _, row := range regexp.MustCompile(`(?m)^(\w+) \| (.+) \| (.+)$`).FindAllStringSubmatch(string(table), -1) {
		kind, theirs, ours := row[1], strings.Fields(row[2]), row[3]
		for _, word := range theirs {
			name, value, _ := strings.Cut(word, "=")
			if got := spelling.Ours(kind, name, value); got != strings.ReplaceAll(ours, "`", "") {
				t.Errorf("%s leads to %q, not to %q", word, got, ours)
			}
		}
		for _, name := range strings.Fields(ours) {
			if kind == "operation" && (!isOp(name) || slices.ContainsFunc(theirs, isOp)) {
				t.Errorf("%s: only the last column must have operations", row[0])
			}
		}
		if (kind == "flag" && !slices.Contains(flags, ours)) || (kind == "command" && app.Command(strings.Fields(ours)[0]) == nil) {
			t.Errorf("there is no %s %s", kind, ours)
		}
		advised = append(advised, regexp.MustCompile("`[^`]+`").FindAllString(ours, -1)...)
	}

	t.Chdir(t.TempDir())
	if err := os.WriteFile("in.ppm", []byte("P6 48 48 255\n"+strings.Repeat("abc", 48*48)), 0o666); err != nil {
		t.Fatal(err)
	}
	slices.Sort(advised)
	for _, args := range slices.Compact(advised) {
		args = strings.NewReplacer("`", "", "'", "", "--page all", "--page 1").Replace(args)
		c := harness.Command(t, strings.Fields("convert --overwrite in.ppm out.png "+args)...)
		if err := c.Run(); err != nil {
			t.Errorf("%s: %v: %s", args, err, c.Stderr)
		}
	}
}

// Advice has the user's numbers, whether the word is typed as a flag or as an operation, or is
// searched.
func TestAdviceForOtherPrograms(t *testing.T) {
	for typed, fact := range map[string]string{
		"--density 72": "--dpi 72", "--skip-existing": "--update", "colorspace Gray": "gray", "-colorspace sRGB": "--profile srgb",
		"-extent 600x800": "canvas=600x800", "extent": "canvas=", "80x60>": "thumbnail:80x60", "-resize 80x60>": "thumbnail:80x60",
		"resize:80x60>": "thumbnail:80x60", "resize 80x60^": "fill=80x60", "resize:80,withoutEnlargement=true": "thumbnail:",
		"-shave 3x4": "x=3,y=4,width=-3,height=-4", "-rotate -7.5": "angle=-7.5,expand=true", "+repage": "leave", "--fit cover": "fill=",
		"-geometry 80x60>": "thumbnail:80x60", "-background none": "value=transparent",
		"--stride 64": "--patches 256,64", "--overlap 16": "--patches", "--tile-size 512": "--patches 512", "--patch-size 64": "--patches 64",
		"-crop 64x64": "--patches 64", "crop 64x64": "--patches 64", "crop:64x48": "crop:64x48+0+0", "divide 255": "calc:",
		"resize 30x20 fit=cover": "fill=30x20", "resize:30x20,fit=contain": "canvas=30x20", "resize:30x20,fit=outside": "fill=30x20",
		"tile:64": "--patches 64", "composite:logo.png": "at=bottom-right", "--type float32": "cast:type=float32",
		"pad:40x30": "canvas=40x30", "pad:40x30,value=red": "canvas=40x30", "--delay 20": "--fps 100/20", "resize:4:3": "ratio=4:3",
		"border:4,color=red": "value?", "trim:fuzz=3": "tolerance?",
	} {
		line := strings.Fields("halorun convert a b " + typed)
		_, err := checkTyped(newApp(), line)
		if err == nil {
			var o runOptions
			o.Ops = line[4:]
			err = o.checkOps()
		}
		if !testfacts.States(err, fact) {
			t.Errorf("%s: %v, want %s", typed, err, fact)
		}
	}

	// Mistakes in Halorun's own words keep their errors.
	for _, typed := range []string{"blur 0x3", "rotate:angle=x", "sharpen:x=1", "resize:0x0"} {
		var o runOptions
		o.Ops = strings.Fields(typed)
		if _, want := kernels.Parse(o.Ops); o.checkOps().Error() != want.Error() {
			t.Errorf("%s: %v, want %v", typed, o.checkOps(), want)
		}
	}

	for query, fact := range map[string]string{
		"--density": "--dpi", "skip existing": "--update", "80x60>": "thumbnail:80x60", "workers": "--np", "sharpness": "laplacian",
		"pad to square": "canvas=", "aspect ratio": "crop:ratio", "gif speed": "--fps", "bc": "negative=clip",
		"text": "ImageMagick", "contact sheet": "montage", "shards": "tar", "limit on bytes": "jpegoptim", "avif": "avifenc", "write avif": "avifenc",
	} {
		if got, err := answer("help " + query); err != nil || !strings.Contains(got, fact) {
			t.Errorf("help %s: %v, want %s in\n%s", query, err, fact, got)
		}
	}
}
