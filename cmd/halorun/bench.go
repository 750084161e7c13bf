package main

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	measure "halorun/bench"
	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
	"halorun/kernels"
	"halorun/kernels/dtype"
	"halorun/kernels/simd"
)

func benchCommand() *cli.Command {
	return &cli.Command{
		Name:  "bench",
		Usage: "measure the speed of this machine",
		Subcommands: []*cli.Command{
			benchKernelsCommand(), benchCommCommand(), benchScalingCommand(), benchPeersCommand(), benchFiguresCommand(), benchDiffCommand(),
		},
		Action: func(c *cli.Context) error {
			if c.Args().Present() {
				return usage("unknown command bench %q; 'halorun bench --help' lists all commands", c.Args().First())
			}
			return cli.ShowSubcommandHelp(c)
		},
	}
}

func benchKernelsCommand() *cli.Command {
	return &cli.Command{
		Name:  "kernels",
		Usage: "time operations on an image in memory",
		Flags: cmdline.Declare([]option.Flag{
			{Name: "op", Value: []string{}, Usage: "time `OP`, or a chain such as 'blur edges'; can be repeated (default: all operations)"},
			{Name: "size", Value: "4096x4096", Usage: "`WIDTHxHEIGHT` of the image"},
			{Name: "gray", Value: false, Usage: "use a grey image instead of an RGB one"},
			{
				Name: "type", Value: "u8", Usage: "`TYPE` of the samples: u8, u16, i16 or f32",
				Words: []string{"u8", "u16", "i16", "f32"},
			},
			{Name: "threads", Value: 1, Usage: "use `T` threads", Limits: option.Within("the number of threads", 1, 1024)},
			{
				Name: "repeat", Value: 7, Usage: "take the median of `N` runs, after a warm-up run",
				Limits: option.Within("the number of runs", 1, 10000),
			},
			{Name: "save", Usage: "write the image to `FILE` (PPM; for other types than u8 the bare RGB samples), to measure other programs with it"},
			jsonFlag(),
		}),
		Description: "Operations run tile by tile, as in a rank. The environment variable " + simd.Variable + " forces an instruction set: go, neon, avx2 or avx512.",
		Action:      benchKernels,
	}
}

// benchTypes are the values of --type.
var benchTypes = map[string]dtype.Type{"u8": dtype.Uint8, "u16": dtype.Uint16, "i16": dtype.Int16, "f32": dtype.Float32}

func benchKernels(c *cli.Context) error {
	if c.Args().Present() {
		return usage("bench kernels takes no arguments, not %q; select operations with --op", c.Args().First())
	}
	if err := kernels.PathError(); err != nil {
		return usage("%v", err)
	}
	width, height, err := imageSize(c.String("size"))
	if err != nil {
		return err
	}
	kind, ok := benchTypes[c.String("type")]
	if !ok {
		return wrongFlag("type", " %q: use u8, u16, i16 or f32", c.String("type"))
	}
	threads, repeat := c.Int("threads"), c.Int("repeat")
	subjects, err := subjectsOf(c.StringSlice("op"))
	if err != nil {
		return err
	}
	image, err := measure.Photo(width, height)
	if err != nil {
		return err
	}
	file := c.String("save")
	if c.IsSet("save") {
		if err := saveImage(file, image, kind); err != nil {
			return fmt.Errorf("--save: %w", err)
		}
	}
	channels, colours := 3, "RGB"
	if c.Bool("gray") {
		image, channels, colours = measure.Gray(image), 1, "grey"
	}
	if kind != dtype.Uint8 {
		colours += " of " + kind.String()
	}
	if !c.IsSet("op") {
		subjects = slices.DeleteFunc(subjects, func(s measure.Subject) bool {
			_, err := s.Chain.StagesOf(kernels.Shape{Width: width, Height: height, Channels: channels * kind.Bytes()}, kernels.Pixel{Type: kind})
			if err != nil {
				newCommandLog(false, false).Warn("left out: " + err.Error())
			}
			return err != nil
		})
	}
	if image, err = measure.Deepened(image, kind); err != nil {
		return err
	}
	results, err := measure.Kernels(subjects, image, kind, channels, threads, repeat)
	if err != nil {
		return usage("%v", err)
	}
	if c.Bool("json") {
		return printJSON(c.App.Writer, results)
	}
	w := tabwriter.NewWriter(c.App.Writer, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintf(c.App.Writer, "%d×%d %s, threads: %d, %s, median of %d\n", width, height, colours, threads, kernels.Path(), repeat)
	fmt.Fprintln(w, "ms\tMpixel/s\t operation")
	for _, r := range results {
		fmt.Fprintf(w, "%.1f\t%.0f\t %s\n", r.MedianMS, r.MPixelPerS, r.Op)
	}
	return w.Flush()
}

// imageSize parses --size.
func imageSize(size string) (width, height int, err error) {
	var rest string
	if n, _ := fmt.Sscanf(size+" ", "%dx%d%s", &width, &height, &rest); n != 2 || min(width, height) < 1 || width > 1<<24 || height > 1<<31/width {
		return 0, 0, wrongFlag("size", " %s: use WIDTHxHEIGHT, such as 4096x4096, with at most 2^31 pixels", size)
	}
	return width, height, nil
}

func subjectsOf(ops []string) (subjects []measure.Subject, err error) {
	if len(ops) == 0 {
		return measure.Operations()
	}
	for _, op := range ops {
		chain, err := benchChain(kernels.SplitChain(op))
		if err != nil {
			return nil, wrongFlag("op", ": %v", err)
		}
		subjects = append(subjects, measure.Subject{Name: op, Chain: chain})
	}
	return subjects, nil
}

// benchChain parses the operations of a benchmark.
func benchChain(ops []string) (kernels.Chain, error) {
	if kernels.RunsCode(ops) {
		return nil, errors.New("this benchmark runs no user code; measure python and exec with 'halorun bench scaling'")
	}
	return kernels.Parse(ops)
}

func saveImage(name string, image [][]byte, t dtype.Type) error {
	f, err := os.Create(name)
	if err != nil {
		return err
	}
	if t == dtype.Uint8 {
		return errors.Join(measure.WritePPM(f, image), f.Close())
	}
	image, err = measure.Deepened(image, t)
	for _, row := range image {
		if _, err = f.Write(row); err != nil {
			break
		}
	}
	return errors.Join(err, f.Close())
}

// timeoutFlag returns the flag that limits one step of a command to 10 minutes by default.
func timeoutFlag(usage string) option.Flag {
	return option.Flag{Name: "timeout", Value: 10 * time.Minute, Usage: usage, Limits: atLeast(1)}
}

// benchRanksFlag returns the flag for the ranks of a benchmark on this machine.
func benchRanksFlag(usage string) option.Flag {
	return option.Flag{Name: "ranks", Aliases: "np n", Value: 0, Usage: usage, Default: "the number of CPUs", Limits: declaration("np").Limits}
}
