package main

import (
	"bufio"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/readable"
	"halorun/internal/storage"
	"halorun/ranks/find"
	"halorun/ranks/find/labels"
)

func labelCommand() *cli.Command {
	return &cli.Command{
		Name:      "label",
		Usage:     "classify the images of an index from some labelled examples",
		ArgsUsage: "INDEX LABELS",
		Description: "Each line of LABELS has an image, a tab and its class; CSV works too, and - is stdin. Names are absolute, or relative to the " +
			"working folder, the folder of LABELS or the indexed folder. Prints each other image, its class, and a confidence from 0 to 1.",
		Flags: cmdline.Declare([]option.Flag{
			jsonFlag(),
			{Name: "quiet", Aliases: "q", Value: false, Usage: "print no warnings"},
			declaration("login"),
		}),
		Action: labelImages,
	}
}

type guessedKind struct {
	Image string  `json:"picture"`
	Kind  string  `json:"kind"`
	Sure  float64 `json:"sure"`
}

func labelImages(c *cli.Context) error {
	if c.NArg() != 2 {
		return usage("label takes an index and a table: halorun label INDEX LABELS")
	}
	x, err := openAskedIndex(c)
	if err != nil {
		return err
	}
	defer x.Close()
	in, err := x.openArgument(c, 1)
	if err != nil {
		return err
	}
	defer in.Close()
	name := in.Name
	known, err := x.readLabels(in.Image(c.Context), name)
	if err != nil {
		return &raster.InputError{Name: name, Err: err}
	}
	guesses, err := x.Label(known)
	if errors.Is(err, find.ErrOneKind) {
		return &raster.InputError{Name: name, Err: fmt.Errorf("only one kind; %w", err)}
	}
	if err != nil {
		return err
	}
	if len(guesses) == 0 {
		x.log.Info("all images are labelled already")
	}
	all := make([]guessedKind, len(guesses))
	for i, g := range guesses {
		all[i] = guessedKind{x.shown(g.N), g.Kind, roundShare(g.Sure)}
	}
	if c.Bool("json") {
		return printJSON(c.App.Writer, all)
	}
	w := bufio.NewWriter(c.App.Writer)
	for _, g := range all {
		fmt.Fprintf(w, "%s\t%s\t%s\n", labels.Cell(g.Image), labels.Cell(g.Kind), formatShare(g.Sure))
	}
	return w.Flush()
}

// readLabels returns the kinds in a table, and prints its first warnings.
func (x *askedIndex) readLabels(f storage.File, name string) (map[int]string, error) {
	const mostWarnings, mostBytes = 20, 1 << 30
	info, err := f.Stat()
	if err != nil {
		return nil, err
	} else if info.Size > mostBytes {
		return nil, fmt.Errorf("a table of labels may have at most %d GiB", mostBytes>>30)
	}
	text := make([]byte, info.Size)
	if _, err := f.ReadAt(text, 0); err != nil {
		return nil, err
	}
	table, err := labels.Parse(text, storage.Dir(name), x)
	if err != nil {
		return nil, err
	}
	warnings := table.Warnings
	if more := len(warnings) - mostWarnings; more > 0 {
		warnings = append(warnings[:mostWarnings], readable.Count(more, "more warning"))
	}
	for _, w := range warnings {
		x.log.Warn("warning: " + name + ": " + w)
	}
	return table.Kinds, nil
}
