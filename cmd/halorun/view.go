package main

import (
	"context"
	"errors"
	"fmt"
	"os/signal"
	"runtime/debug"
	"slices"
	"syscall"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/internal/server"
	"halorun/cmd/internal/server/tiles"
	"halorun/internal/option"
	"halorun/internal/raster"
	"halorun/internal/raster/source"
	"halorun/internal/recipe"
	"halorun/internal/scratch"
	"halorun/job"
	"halorun/job/monitor"
	"halorun/launcher/signals"
	"halorun/ranks/folder"
)

func viewCommand() *cli.Command {
	return &cli.Command{
		Name: "view", Usage: "show an image of any size and its labels in a browser", ArgsUsage: "IMAGE [LABELS...]",
		Description: "Prints a URL on this machine, and shows IMAGE there until ^C. IMAGE is any image that 'halorun convert' reads, also at a URL; - is stdin. " +
			"A pyramid appears at once. Another large image is first read for an overview, which takes temporary files.\n\n" +
			"Each of LABELS is a layer of outlines or fills, aligned with IMAGE as with --with. Without LABELS, an OME-Zarr shows its own. " +
			"The page has channels with colours and ranges, and sliders for z and t. --page, --bands and --scale choose the first view; the URL keeps later ones.",
		Flags: cmdline.Declare([]option.Flag{
			{
				Name: "page", Usage: "begin with page `N` of a stack, from 1",
				Default: "the first", Limits: option.Matching("the number of a page, counted from 1", `^0*[1-9][0-9]*$`),
			},
			{
				Name: "bands", Usage: "begin with the bands in `LIST`, from 1: 2 as grey, 4,3,2 as red, green, blue, or any other number of bands in their own colours",
				Default: "the colours, or the first bands",
			},
			{
				Name: "scale", Usage: "begin with `MIN,MAX` as black and white; auto: the 0.5 and 99.5 percentiles of a small level",
				Default: "0,255 for 8 bits, else auto", Words: []string{source.ScaleAuto}, Open: true,
			},
			{
				Name: "nodata", Usage: "show samples of the value `V` as transparent: a number, nan, file for GDAL's tag or mask, alpha for transparent pixels as well, or none",
				Default: raster.NodataFile, Words: []string{raster.NodataFile, raster.NodataAlpha, raster.NodataNone, "nan"}, Open: true,
			},
			{Name: "background", Usage: "show `COLOUR` behind alpha: white, ff8000 or 255,128,0", Default: "a chequered pattern"},
		}, flagsNamed(readerFlags+"geometry axes series project strict profile max-pixels"), []option.Flag{
			{
				Name: "listen", Value: "127.0.0.1:0", Usage: "answer requests at `ADDR`; :8080: only this machine, 0.0.0.0:8080: all networks",
				Default: "a free port on this machine",
			},
		}, clientFlags(), []option.Flag{
			{
				Name: "memory", Value: "512MiB", Usage: "use about `SIZE` of memory for decoding and for decoded blocks",
				Limits: option.Matching(sizeForm, sizePattern),
			},
			reworded("scratch-dir", "put overviews into `DIR`"),
			declaration("login"),
			{Name: "quiet", Aliases: "q", Value: false, Usage: "print only the URL and errors"},
		}),
		Action: viewFile,
	}
}

const leastViewMemory = 64 << 20

// parseView parses the flags of halorun view. The Config lacks its file.
func parseView(c *cli.Context) (s *serveOptions, shown tiles.Config, err error) {
	if c.NArg() == 0 || slices.Contains(c.Args().Slice(), "") {
		return nil, shown, usage("view takes an image, and any labels for it: halorun view IMAGE [LABELS...]")
	}
	s = &serveOptions{log: newCommandLog(c.Bool("quiet"), false)}
	s.config.Limits, s.config.Log = server.DefaultLimits(), s.log
	if s.address, err = monitor.Address(c.String("listen")); err != nil {
		return nil, shown, wrongFlag("listen", " %v", err)
	}
	if err := s.parseClients(c); err != nil {
		return nil, shown, err
	}
	var r recipe.Recipe
	if err := parseRecipe(c, &r); err != nil {
		return nil, shown, err
	}
	r.Read.Spare, r.Read.Salvage = folder.SpareMemory(), true // it shows what is left, and says so
	shown = tiles.Config{Read: r.Read, Disk: s.config.Limits.Previews, Scratch: scratch.In(c.String("scratch-dir")), Log: s.log, Wording: asFlag}
	if shown.Memory, err = parseSize("memory", c.String("memory")); err == nil && shown.Memory < leastViewMemory {
		err = wrongFlag("memory", ": view needs at least %d MiB", leastViewMemory>>20)
	}
	return s, shown, err
}

// viewFile shows an image until a signal ends the program, which is then a success.
func viewFile(c *cli.Context) error {
	s, shown, err := parseView(c)
	if err != nil {
		return err
	}
	debug.SetMemoryLimit(shown.Memory)
	signals.IgnoreClosedPipes()
	ctx, stop := signal.NotifyContext(c.Context, syscall.SIGINT, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second signal ends this process at once
	err = s.show(ctx, c, shown)
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// show opens the image and its labels, and serves them until ctx ends.
func (s *serveOptions) show(ctx context.Context, c *cli.Context, shown tiles.Config) (err error) {
	release, err := openReaderEnv(c)
	if err != nil {
		return err
	}
	defer release()
	name, layers := c.Args().First(), c.Args().Tail()
	stores := storesOf(c)
	if shown.Read.Reader, err = readerOfImage(c, stores, &name); err != nil {
		return err
	}
	reader := shown.Read.Reader
	if reader != nil {
		reader.Calls = min(cores(), 4)
	}
	in, err := openImage(ctx, stores, &name)
	if errors.Is(err, job.ErrFolder) {
		return fmt.Errorf("%w; if it holds slices, join them first: halorun convert --stack z FOLDER volume.ome.zarr", err)
	}
	if err != nil {
		return err
	}
	defer in.Close()
	shown.File, shown.Name = in.Image(ctx).Object, in.Name
	if len(layers) == 0 && reader == nil {
		layers = ownLabels(in.Image(ctx), name)
	}
	if len(layers) > 0 {
		shown.Memory /= 2 // labels share the other half
	}
	image, err := tiles.Open(ctx, shown)
	if isA[tiles.RequestError](err) {
		return usageError{err}
	}
	if err != nil {
		return err
	}
	defer image.Close()
	var labels []*tiles.Labels
	for _, layer := range layers {
		l, closeFile, err := openLayer(ctx, stores, image, layer, shown.Memory/int64(min(len(layers), 4)))
		switch {
		case err == nil:
			defer closeFile()
			defer l.Close()
			labels = append(labels, l)
		case c.NArg() == 1 && ctx.Err() == nil: // the user has only asked for the image
			shown.Log.Warn("labels left out: " + message(err))
		default:
			return err
		}
	}
	listener, err := s.listen(ctx)
	if err != nil {
		return err
	}
	defer listener.Close()
	url, access := s.reach(listener.Addr().String())
	if _, err := fmt.Fprintln(c.App.Writer, url); err != nil {
		return err
	}
	s.log.Info(oneLine(fmt.Sprintf("showing %s until ^C; open %s in a browser%s", shown.Name, url, access)))
	return server.NewViewer(s.config, image, labels...).Serve(ctx, listener)
}
