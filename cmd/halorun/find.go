package main

import (
	"bufio"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/ranks/find"
	"halorun/ranks/find/index"
	"halorun/ranks/find/labels"
)

func findCommand() *cli.Command {
	return &cli.Command{
		Name:      "find",
		Usage:     "find copies of an image and similar images in an index",
		ArgsUsage: "INDEX [QUERY]",
		Description: "'halorun index' makes INDEX. QUERY is an image, or - for stdin; it is read like an INPUT of 'halorun convert'. Prints images and their scores from 0 to 1, " +
			fmt.Sprintf("the best first. Copies score above %v. If nothing is similar, there are no results and the exit status is 0.", find.CopyScore),
		Flags: cmdline.Declare([]option.Flag{
			{
				Name: "top", Value: 20, Usage: "list at most `N` images",
				Limits: option.Within("the number of images", 1, option.NoLimit),
			},
			{
				Name: "min-score", Value: 0.0, Usage: "list the images that score at least `S`, from 0 to 1",
				Default: "all, unless nothing is similar",
			},
			{Name: "duplicates", Value: false, Usage: "list the groups of near copies in INDEX; takes no QUERY"},
			jsonFlag(),
			{Name: "html", Value: false, Usage: "print a web page that contains thumbnails"},
			{Name: "page", Usage: "read page or frame `N` of QUERY, from 1", Default: "the first"},
			{Name: "quiet", Aliases: "q", Value: false, Usage: "print only results and errors"},
		}, flagsNamed("login geometry bands scale strict salvage max-pixels")),
		Action: findImages,
	}
}

func checkFind(c *cli.Context) error {
	switch least := c.Float64("min-score"); {
	case c.Bool("json") && c.Bool("html"):
		return contradiction(c, "json", "html")
	case c.String("page") == recipe.AllPages:
		return wrongFlag("page", " all: a QUERY is one page; use its number, counted from 1")
	case !(least >= 0 && least <= 1):
		return wrongFlag("min-score", " %v: use a number from 0 to 1", least)
	case c.Bool("duplicates") && c.NArg() != 1:
		return wrongFlag("duplicates", " takes an index and no QUERY: halorun find --duplicates INDEX")
	case !c.Bool("duplicates") && c.NArg() != 2:
		return usage("find takes an index and one image: halorun find INDEX QUERY, or halorun find --duplicates INDEX")
	}
	for _, flag := range []string{"top", "min-score"} {
		if c.Bool("duplicates") && forThisJob(c, flag) {
			return wrongFlag(flag, " works only with a QUERY; --duplicates lists all groups")
		}
	}
	return nil
}

// finder answers one call of halorun find.
type finder struct {
	*askedIndex
	c    *cli.Context
	read raster.Options
}

func findImages(c *cli.Context) error {
	if err := checkFind(c); err != nil {
		return err
	}
	var asked recipe.Recipe
	if err := parseRecipe(c, &asked); err != nil {
		return err
	}
	x, err := openAskedIndex(c)
	if err != nil {
		return err
	}
	defer x.Close()
	f := finder{x, c, asked.Read}
	if c.Bool("duplicates") {
		return f.printDuplicates()
	}
	return f.printMatches()
}

type foundImage struct {
	Image string  `json:"picture"`
	Score float64 `json:"score"`
}

func (f finder) printMatches() error {
	file, err := f.openArgument(f.c, 1)
	if err != nil {
		return err
	}
	in, name := file.Image(f.c.Context), file.Name
	query, err := index.Reduce(f.c.Context, in, name, f.Samples.ForQuery(in, f.read))
	if err != nil {
		return err
	}
	least := float64(find.IfSimilar)
	if f.c.IsSet("min-score") {
		least = f.c.Float64("min-score")
	}
	described, missed := f.Describe(query)
	if missed {
		f.warnOnWhite()
	}
	matches, err := f.Search(described, f.c.Int("top"), least)
	if err != nil {
		return err
	}
	if len(matches) == 0 {
		f.log.Info("nothing similar; --min-score 0 lists the nearest images")
	} else if !slices.ContainsFunc(matches, func(m find.Match) bool { return f.exists(m.N) }) {
		f.warnMoved()
	}
	if f.c.Bool("html") {
		return f.printMatchSheet(query, name, matches)
	}
	found := make([]foundImage, len(matches))
	for i, m := range matches {
		found[i] = foundImage{f.shown(m.N), m.Score}
	}
	if f.c.Bool("json") {
		return printJSON(f.c.App.Writer, found)
	}
	w := bufio.NewWriter(f.c.App.Writer)
	for _, p := range found {
		fmt.Fprintf(w, "%s\t%s\n", labels.Cell(p.Image), formatShare(p.Score))
	}
	return w.Flush()
}

func (f finder) printDuplicates() error {
	if err := f.Download(""); err != nil {
		return err
	}
	groups, missed, err := f.Duplicates(f.c.Context)
	if err != nil {
		return err
	}
	if missed {
		f.warnOnWhite()
	}
	for i := range groups {
		groups[i] = f.withoutLinks(groups[i])
	}
	groups = slices.DeleteFunc(groups, func(group []int) bool { return len(group) < 2 })
	if len(groups) == 0 {
		f.log.Info("no duplicates")
	} else if !slices.ContainsFunc(slices.Concat(groups...), f.exists) {
		f.warnMoved()
	}
	if f.c.Bool("html") {
		return f.printGroupSheet(groups)
	}
	names := make([][]string, len(groups))
	for i, group := range groups {
		for _, n := range group {
			names[i] = append(names[i], f.shown(n))
		}
	}
	if f.c.Bool("json") {
		return printJSON(f.c.App.Writer, names)
	}
	w := bufio.NewWriter(f.c.App.Writer)
	for i, group := range names {
		if i > 0 {
			fmt.Fprintln(w)
		}
		for _, name := range group {
			fmt.Fprintln(w, labels.Cell(name))
		}
	}
	return w.Flush()
}
