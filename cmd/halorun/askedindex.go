package main

import (
	"cmp"
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/files"
	"halorun/internal/platform"
	"halorun/internal/raster"
	"halorun/internal/storage/cloud"
	"halorun/internal/storage/local"
	"halorun/job"
	"halorun/launcher/observe/progress"
	"halorun/ranks/find/index"
)

// askedIndex is the INDEX of halorun find and halorun label.
type askedIndex struct {
	*index.Index
	name    string // INDEX, without secrets
	stores  *cloud.Access
	log     *slog.Logger
	working []string // the working folder, with and without symbolic links
}

func openAskedIndex(c *cli.Context) (*askedIndex, error) {
	if slices.Contains(c.Args().Slice(), "") {
		return nil, usage("names of files must not be empty: %s %s", c.Command.HelpName, c.Command.ArgsUsage)
	}
	stores := storesOf(c)
	name, err := stores.Admit(c.Args().First())
	if err != nil {
		return nil, usageError{err}
	}
	opened, err := index.OpenIn(c.Context, stores.Store, name)
	if err != nil {
		return nil, err
	}
	x := &askedIndex{Index: opened, name: name, stores: stores, log: newCommandLog(c.Bool("quiet"), false)}
	if dir, err := platform.Abs("."); err == nil {
		x.working = []string{dir, cmp.Or(files.RealPath(dir), dir)}
	}
	return x, nil
}

// shown returns the path of image n: relative if it is within the working folder, else absolute.
func (x *askedIndex) shown(n int) string {
	path := x.Path(n)
	for _, dir := range x.working {
		if within, ok := strings.CutPrefix(path, dir+"/"); ok {
			if strings.IndexAny(within, `-@"=+ `) == 0 { // would be taken for a flag, a list, a quote or a formula
				return "./" + within
			}
			return within
		}
	}
	return path
}

// exists reports whether image n may still be where the index has it.
func (x *askedIndex) exists(n int) bool { return rulesOf(x.Path(n)).mayExist(x.Path(n)) }

func (x *askedIndex) warnMoved() {
	x.log.Warn(oneLine("warning: all results are missing from " + cmp.Or(x.Folder, "their folders") + "; run 'halorun index --update FOLDER INDEX' with their present folder"))
}

// warnOnWhite warns that the index must be updated to compare white shapes on a transparent ground.
func (x *askedIndex) warnOnWhite() {
	x.log.Warn("warning: this index cannot compare white shapes on a transparent ground; run 'halorun index --update FOLDER INDEX'")
}

// withoutLinks keeps one name for each file of a group, if possible not a symbolic link. A user who
// took a link for a copy might delete the only file.
func (x *askedIndex) withoutLinks(group []int) (kept []int) {
	places := make(map[string]int) // in kept, by target
	for _, n := range group {
		path := x.Path(n)
		target, err := filepath.EvalSymlinks(path)
		if err != nil {
			target = path
		}
		if i, seen := places[target]; !seen {
			places[target] = len(kept)
			kept = append(kept, n)
		} else if st, err := os.Lstat(path); err == nil && st.Mode().IsRegular() {
			kept[i] = n
		}
	}
	slices.Sort(kept)
	return kept
}

// openArgument opens the file that argument i names, or stdin for -.
func (x *askedIndex) openArgument(c *cli.Context, i int) (job.Input, error) {
	name := c.Args().Get(i)
	if name == "-" && progress.IsTerminal(os.Stdin) {
		return job.Input{}, usage("- is stdin, which is a terminal: redirect it, or name a file")
	}
	if st, err := os.Stat(local.Root(name)); name != "-" && err == nil && st.IsDir() {
		return job.Input{}, &raster.InputError{Name: name, Err: errors.New("is a folder; name a file")}
	}
	return openImage(c.Context, x.stores, &name)
}

// shareDigits is the number of decimals of scores and of how sure a guess is, in all formats.
const shareDigits = 4

func roundShare(x float64) float64 {
	return math.Round(x*math.Pow10(shareDigits)) / math.Pow10(shareDigits)
}

func formatShare(x float64) string { return strconv.FormatFloat(x, 'f', shareDigits, 64) }
