package main

import (
	"fmt"
	"math"
	"strings"

	"github.com/urfave/cli/v2"

	measure "halorun/bench"
	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/raster"
)

func benchDiffCommand() *cli.Command {
	return &cli.Command{
		Name:      "diff",
		Usage:     "compare two benchmark results, allowing for noise",
		ArgsUsage: "OLD NEW",
		Description: "OLD and NEW are written by 'bench figures', 'bench kernels --json' or 'bench scaling' (scaling.json). A difference counts if " +
			"the Mann-Whitney U test finds it significant; a ~ marks all other results. The exit status is 1 if a result is worse than --fail-over allows.",
		Flags: cmdline.Declare([]option.Flag{
			{
				Name: "fail-over", Value: 0.0, Usage: "fail if a result is significantly worse by more than the factor `RATIO`, such as 1.1",
				Default: "never fail",
			},
			{Name: "alpha", Value: 0.05, Usage: "ignore differences that are due to chance with a probability of `P` or more"},
			jsonFlag(),
		}),
		Action: benchDiff,
	}
}

func benchDiff(c *cli.Context) error {
	if c.NArg() != 2 {
		return usage("bench diff takes two files: halorun bench diff OLD NEW")
	}
	failOver, alpha := c.Float64("fail-over"), c.Float64("alpha")
	if c.IsSet("fail-over") && !(failOver >= 1 && failOver <= math.MaxFloat64) {
		return wrongFlag("fail-over", " %v: use a ratio of at least 1, such as 1.1", failOver)
	}
	if !(alpha > 0 && alpha < 1) {
		return wrongFlag("alpha", " %v: use a probability between 0 and 1, such as 0.05", alpha)
	}
	from, err := measure.ReadFigures(c.Args().Get(0))
	if err != nil {
		return err
	}
	to, err := measure.ReadFigures(c.Args().Get(1))
	if err != nil {
		return err
	}
	d, err := measure.Compare(from, to, alpha, failOver)
	if err != nil {
		return &raster.InputError{Name: c.Args().Get(1), Err: err}
	}
	d.Old.Path, d.New.Path = c.Args().Get(0), c.Args().Get(1)
	log := newCommandLog(false, false)
	for _, w := range d.Warnings {
		log.Warn("warning: " + w)
	}
	if c.Bool("json") {
		err = printJSON(c.App.Writer, d)
	} else {
		err = d.Print(c.App.Writer)
	}
	if n := len(d.Failed); err == nil && n > 0 {
		more := ""
		if n > 5 {
			more = fmt.Sprintf(" and %d more", n-5)
		}
		err = fmt.Errorf("significantly worse, by a factor of more than %g: %s%s", failOver, strings.Join(d.Failed[:min(n, 5)], ", "), more)
	}
	return err
}
