package main

import (
	"bytes"
	"cmp"
	"os"

	"github.com/urfave/cli/v2"

	measure "halorun/bench"
	"halorun/cmd/halorun/cmdline"
	"halorun/internal/files"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/table"
	"halorun/internal/version"
	"halorun/kernels"
	"halorun/launcher/observe/progress"
	"halorun/launcher/signals"
	"halorun/ranks/sink"
)

func benchFiguresCommand() *cli.Command {
	return &cli.Command{
		Name:  "figures",
		Usage: "time operations and jobs for 'halorun bench diff'",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "out", Usage: "write the results (JSON) to `FILE`", Default: "stdout"},
			{
				Name: "repeat", Value: 10, Usage: "run `N` rounds; 'bench diff' needs at least 4 to find a difference",
				Limits: option.Within("the number of rounds", 1, 10000),
			},
			benchRanksFlag("run whole jobs with `N` ranks"),
			{Name: "size", Value: "2048x2048", Usage: "`WIDTHxHEIGHT` of the image; whole jobs use one with three times the pixels"},
			timeoutFlag("stop a job that takes longer than `D`"),
			{Name: "dir", Usage: "put temporary files into `DIR`", Default: "$TMPDIR or /tmp"},
			{Name: "verbose", Aliases: "v", Value: false, Usage: "print a line about each round"},
		}),
		Action: benchFigures,
	}
}

func benchFigures(c *cli.Context) error {
	if c.Args().Present() {
		return usage("bench figures takes no arguments, not %q; set the output file with --out", c.Args().First())
	}
	if err := kernels.PathError(); err != nil {
		return usage("%v", err)
	}
	log := newCommandLog(false, c.Bool("verbose"))
	f := measure.FiguresConfig{Rounds: c.Int("repeat"), Ranks: c.Int("ranks"), Timeout: c.Duration("timeout"), Dir: c.String("dir"), Version: version.Build(),
		Progress: func(text string) { log.Debug(text) }}
	if !c.IsSet("ranks") {
		f.Ranks = cores()
	}
	var err error
	if f.Width, f.Height, err = imageSize(c.String("size")); err != nil {
		return err
	}
	if c.IsSet("out") {
		if c.String("out") == "" {
			return wrongFlag("out", " must not be empty")
		}
		if err := cmp.Or(checkFolder("--out", c.String("out")), checkReplaceable("--out", c.String("out"), table.FormatCSV)); err != nil {
			return blame("out", err)
		}
	}
	f.Halorun = platform.Executable()
	ctx, watcher, stop := signals.Watch(c.Context, 0, log, progress.NewConsole(os.Stderr))
	defer stop()
	f.Suspend = watcher.Suspend
	var figures *measure.Figures
	run := func() { figures, err = measure.MeasureFigures(ctx, f) }
	if !c.IsSet("out") {
		watcher.RunSuspendable(ctx, run)
		if err != nil {
			return err
		}
		return figures.Write(c.App.Writer)
	}
	// Create the file first, so that an error does not waste minutes of measuring.
	out, err := files.NewPending(c.String("out"))
	if err != nil {
		return &sink.Error{Name: c.String("out"), Err: err}
	}
	watcher.RunSuspendable(ctx, run)
	if err != nil {
		out.Abort()
		return err
	}
	var b bytes.Buffer
	if err = figures.Write(&b); err == nil {
		err = out.PutStream(ctx, b.Bytes())
	}
	if err != nil {
		return &sink.Error{Name: c.String("out"), Err: err}
	}
	return nil
}
