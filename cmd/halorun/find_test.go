package main

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"halorun/cmd/tests/harness"
	"halorun/internal/testutil/testscene"
	"halorun/ranks/find"
	"halorun/ranks/find/index/indextest"
)

// album is a folder with the index x of the images photos/KIND-N.ppm, and of oddCopy.
type album string

// oddCopy is a changed copy of photos/0-0.ppm.
const oddCopy = "photos/<script>\"&\t\x1b.ppm"

func (a album) put(t *testing.T, name string, content []byte) {
	t.Helper()
	path := filepath.Join(string(a), name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o777), os.WriteFile(path, content, 0o666)); err != nil {
		t.Fatal(err)
	}
}

// ask runs a command in the folder, and checks its exit status and the facts on stderr.
func (a album) ask(t *testing.T, line, stdin string, status int, facts ...string) string {
	t.Helper()
	c := harness.Command(t, strings.Fields(line)...)
	c.Dir, c.Stdin = string(a), strings.NewReader(stdin)
	out, err := c.Output()
	said := fmt.Sprint(c.Stderr)
	if c.ProcessState.ExitCode() != status || slices.ContainsFunc(facts, func(fact string) bool { return !strings.Contains(said, fact) }) {
		t.Fatalf("%s: %v, want status %d and %q", line, err, status, facts)
	}
	return string(out)
}

func askList[T any](t *testing.T, a album, line, stdin string, facts ...string) (list []T) {
	t.Helper()
	if err := json.Unmarshal([]byte(a.ask(t, line+" --json", stdin, 0, facts...)), &list); err != nil || list == nil {
		t.Fatalf("%s: no list: %v", line, err)
	}
	return list
}

func TestFindAndLabel(t *testing.T) {
	t.Parallel()
	a := album(t.TempDir())
	for i := range 18 {
		a.put(t, fmt.Sprintf("photos/%d-%d.ppm", i/6, i%6), testscene.New(i/6, i%6).PPM())
	}
	a.put(t, oddCopy, testscene.New(0, 0).Changed(1.1, 0.2).PPM())
	indextest.Write(t, string(a)+"/photos", string(a)+"/x")
	t.Run("matches", a.testMatches)
	t.Run("duplicates", a.testDuplicates)
	t.Run("labels", a.testLabels)
	t.Run("mistakes", a.testMistakes)
	t.Run("sheets", a.testSheets) // last, since it deletes an image
}

func (a album) testMatches(t *testing.T) {
	query := string(testscene.New(0, 0).PPM())
	found := askList[foundImage](t, a, "find --top 4 x -", query)
	if len(found) != 4 || found[0].Image != "photos/0-0.ppm" || found[1].Image != oddCopy || found[1].Score <= find.CopyScore {
		t.Fatal(found)
	}
	text := a.ask(t, "find x photos/0-0.ppm --min-score "+formatShare(found[1].Score), "", 0)
	if strings.Count(text, "\n") != 2 || strings.Count(text, "\t") != 2 || strings.Contains(text, "\x1b") {
		t.Errorf("%q", text)
	}
	elsewhere := askList[foundImage](t, album(t.TempDir()), "find "+string(a)+"/x -", query)
	if _, err := os.Stat(elsewhere[0].Image); err != nil {
		t.Error(err)
	}
	const blank = "P5 1 1 255\nx"
	if found := askList[foundImage](t, a, "find x -", blank, "--min-score"); len(found) != 0 {
		t.Error(found)
	}
	if found := askList[foundImage](t, a, "find --min-score 0 --top 999999999999 x -", blank); len(found) != 19 {
		t.Error(found)
	}
}

func (a album) testDuplicates(t *testing.T) {
	if groups := askList[[]string](t, a, "find --duplicates x", ""); len(groups) != 1 || !slices.Equal(groups[0], []string{"photos/0-0.ppm", oddCopy}) {
		t.Errorf("%q", groups)
	}
	if text := a.ask(t, "find --duplicates x", "", 0); strings.Count(text, "\n") != 2 {
		t.Errorf("%q", text)
	}
}

func (a album) testLabels(t *testing.T) {
	table := "picture,kind\ngone.ppm,0\n"
	for i := range 9 {
		table += fmt.Sprintf("../photos/%d-%d.ppm,%[1]d\n", i/3, i%3)
	}
	a.put(t, "tables/some.csv", []byte(table))
	guesses := askList[guessedKind](t, a, "label x tables/some.csv", "", "some.csv", "line 2", "gone.ppm")
	if len(guesses) != 10 || slices.ContainsFunc(guesses, func(g guessedKind) bool {
		return g.Image != oddCopy && !strings.HasPrefix(g.Image, "photos/"+g.Kind) || g.Sure <= 0 || g.Sure > 1
	}) {
		t.Error(guesses)
	}
	if rest := askList[guessedKind](t, a, "label x -", a.ask(t, "label x tables/some.csv", "", 0)); len(rest) != 9 {
		t.Error(rest)
	}
}

func (a album) testMistakes(t *testing.T) {
	for line, fact := range map[string]string{
		"find x": "QUERY", "find --duplicates x -": "QUERY", "find --duplicates --top 3 x": "--top", "find --top 0 x -": "--top",
		"find --min-score NaN x -": "--min-score", "find --json --html x -": "--html", "label x": "LABELS",
	} {
		a.ask(t, line, "", exitUsage, fact)
	}
	for line, fact := range map[string]string{
		"find gone -": "gone", "find photos/0-0.ppm x": "0-0.ppm", "find x -": "stdin", "find x photos": "photos",
		"find --max-pixels 9 x photos/0-0.ppm": "--max-pixels", "label x gone": "gone", "label x -": "stdin",
	} {
		a.ask(t, line, "0-0.ppm\tonly\n", exitInput, fact)
	}
}

func thumbnailsOfSheet(t *testing.T, page string) (sizes []image.Point) {
	t.Helper()
	if strings.Contains(page, "<script") {
		t.Error("a name became HTML")
	}
	for _, m := range regexp.MustCompile(`src="(?:data:image/jpeg;base64,)?([^"]*)"`).FindAllStringSubmatch(page, -1) {
		image, err := jpeg.Decode(base64.NewDecoder(base64.StdEncoding, strings.NewReader(m[1])))
		if err != nil {
			t.Fatal(err)
		}
		sizes = append(sizes, image.Bounds().Size())
	}
	return sizes
}

// orientation6 begins a JPEG that must be turned.
const orientation6 = "\xff\xd8\xff\xe1\x00\x22Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"

func (a album) testSheets(t *testing.T) {
	var wide bytes.Buffer
	if err := jpeg.Encode(&wide, image.NewGray(image.Rect(0, 0, 512, 256)), nil); err != nil {
		t.Fatal(err)
	}
	sizes := thumbnailsOfSheet(t, a.ask(t, "find --html --min-score 0 x -", orientation6+wide.String()[2:], 0))
	if len(sizes) != 20 || sizes[0] != image.Pt(128, 256) {
		t.Error(sizes)
	}
	const thumbnails = "find --html --min-score 0 x photos/0-0.ppm"
	plain := a.ask(t, thumbnails, "", 0)
	if last := plain[strings.LastIndex(plain, "<img"):strings.LastIndex(plain, "<figcaption")]; !strings.Contains(a.ask(t, thumbnails+" --bands 1", "", 0), last) {
		t.Error("a flag for QUERY changes the thumbnail of an indexed picture")
	}
	if err := os.Remove(string(a) + "/photos/0-0.ppm"); err != nil {
		t.Fatal(err)
	}
	if page := a.ask(t, "find --html --duplicates x", "", 0, "0-0.ppm"); len(thumbnailsOfSheet(t, page)) != 1 || !strings.Contains(page, "0-0.ppm") {
		t.Error("the page must name both pictures and show one")
	}
}

func TestFindLinksAndHints(t *testing.T) {
	t.Parallel()
	l := harness.NewFolder(t, 2)
	a := album(l.Dir)
	l.Draw("photos/copy.ppm", 0)
	l.Check(os.Symlink("0.ppm", l.Path("photos/0-link.ppm")))
	l.Check(os.Symlink("1.ppm", l.Path("photos/link.ppm")))
	indextest.Write(t, l.Path("photos"), l.Path("x"))
	if got := a.ask(t, "find --duplicates x", "", 0); got != "photos/0.ppm\nphotos/copy.ppm\n" {
		t.Errorf("%q", got)
	}
	l.Check(os.Rename(l.Path("photos"), l.Path("moved")))
	a.ask(t, "find x moved/1.ppm", "", 0, "--update")
	a.ask(t, "find --duplicates x", "", 0, "--update")
	b := l.Read("x")
	b[len(b)-1]++
	l.Write("x", b)
	a.ask(t, "find x moved/1.ppm", "", exitInput, "--update")
}

// Ranks keep alpha for an index, so that white icons differ.
func TestFindWhiteIcons(t *testing.T) {
	t.Parallel()
	a := album(t.TempDir())
	for name, stripe := range map[string]int{"a": 4, "b": 256, "c": 4} {
		icon := []byte("P7\nWIDTH 32\nHEIGHT 32\nDEPTH 2\nMAXVAL 255\nTUPLTYPE GRAYSCALE_ALPHA\nENDHDR\n")
		for i := range 32 * 32 {
			icon = append(icon, 255, byte(i/stripe%2*255))
		}
		a.put(t, "icons/"+name+".pam", icon)
	}
	a.ask(t, "index -n 1 icons x", "", 0)
	if got := fmt.Sprint(askList[[]string](t, a, "find --duplicates x", "")); got != "[[icons/a.pam icons/c.pam]]" {
		t.Error(got)
	}
}
