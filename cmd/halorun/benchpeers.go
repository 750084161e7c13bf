package main

import (
	"os"

	"github.com/urfave/cli/v2"

	measure "halorun/bench"
	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/version"
	"halorun/launcher/observe/progress"
	"halorun/launcher/signals"
)

func benchPeersCommand() *cli.Command {
	return &cli.Command{
		Name:      "peers",
		Usage:     "compare speed and results with libvips, OpenCV and others",
		ArgsUsage: "INPUT OP [OP...]",
		Description: "Runs the same job with Halorun, libvips, GraphicsMagick, OpenCV, and mpi4py with OpenCV. INPUT is a PNG, JPEG, TIFF or PNM, or synthetic:WIDTHxHEIGHT for a generated image. The programs run in turn, " +
			"after a warm-up round. The result names the programs that are not installed or lack an operation.",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "repeat", Value: 5, Usage: "take the medians of `N` rounds", Limits: option.Within("the number of rounds", 1, 1000)},
			benchRanksFlag("give each program `N` processes or threads"),
			{
				Name: "format", Usage: "`FORMAT` of outputs and of a generated INPUT: png, jpg, tif or ppm",
				Default: "that of INPUT, or PNM",
			},
			timeoutFlag("stop a program that takes longer than `D` for a run"),
			{Name: "dir", Usage: "put temporary files into `DIR`", Default: "$TMPDIR or /tmp"},
			jsonFlag(),
			{Name: "verbose", Aliases: "v", Value: false, Usage: "print a line about each run"},
		}),
		HideHelpCommand: true, // an INPUT may be a file named help
		Action:          benchPeers,
	}
}

func benchPeers(c *cli.Context) error {
	if c.NArg() < 2 {
		return usage("%s is missing: halorun bench peers [flags] INPUT OP [OP...]", []string{"INPUT", "OP"}[c.NArg()])
	}
	if err := onlyLocal("INPUT", c.Args().First()); err != nil {
		return err
	}
	p := measure.PeersConfig{Input: c.Args().First(), Ops: c.Args().Tail(), Ranks: c.Int("ranks"), Repeat: c.Int("repeat"), Timeout: c.Duration("timeout"),
		Dir: c.String("dir"), Version: version.Build()}
	if _, err := benchChain(p.Ops); err != nil {
		return usageError{err}
	}
	if _, _, err := measure.ParseSynthetic(p.Input); err != nil {
		return usageError{err}
	}
	if !c.IsSet("ranks") {
		p.Ranks, p.Decides = cores(), true
	}
	if p.Input == "" {
		return usage("INPUT must not be empty")
	}
	if c.IsSet("format") {
		var err error
		if p.Format, err = peerFormat(c.String("format")); err != nil {
			return err
		}
	}
	log := newCommandLog(false, c.Bool("verbose"))
	p.Progress = func(text string) { log.Debug(text) }
	var err error
	p.Halorun = platform.Executable()
	ctx, watcher, stop := signals.Watch(c.Context, 0, log, progress.NewConsole(os.Stderr))
	defer stop()
	p.Suspend = watcher.Suspend
	var report *measure.PeersReport
	watcher.RunSuspendable(ctx, func() { report, err = measure.Peers(ctx, p) })
	switch {
	case err != nil:
		return err
	case c.Bool("json"):
		return printJSON(c.App.Writer, report)
	}
	return report.Print(c.App.Writer)
}

// peerFormat returns a format that all compared programs write in the same way.
func peerFormat(name string) (string, error) {
	format, err := raster.FormatOf("x." + name)
	switch {
	case err == nil && (format == "png" || format == "jpeg" || format == "tiff"):
		return format, nil
	case err == nil && (format == "ppm" || format == "pgm" || format == "pnm"):
		return "pnm", nil
	}
	return "", wrongFlag("format", " %s: use png, jpg, tif or ppm", name)
}
