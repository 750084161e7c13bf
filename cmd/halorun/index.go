package main

import (
	"strings"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"

	"github.com/urfave/cli/v2"
)

// indexCommand writes no images, and must read them as queries are read. So it has few flags for those.
func indexCommand() *cli.Command {
	flags := withOwn(flagsWith(option.Index),
		reworded("update", "read only new and changed images, and drop missing ones from INDEX"),
		option.Flag{Name: "allow-failures", Value: "100%", Usage: "exit status 0 if at most `N` or N% of the images fail"},
		reworded("quiet", "print only errors and skipped images"),
		reworded("dry-run", "only print the hosts, and the images that would be read"),
	)
	return &cli.Command{
		Name: "index", Usage: "make or update an index in which images can be found", ArgsUsage: "INPUT INDEX",
		Description: "INPUT is a folder, a quoted pattern such as 'photos/*.jpg', @FILE for a list of names, or @- for a list on stdin. " +
			"INPUT, the names in a list and INDEX may be URLs such as az://CONTAINER/PATH or s3://BUCKET/KEY. " +
			"The file INDEX appears or is replaced only when it is complete; 'halorun find' and 'halorun label' read it. " +
			"An image that cannot be read is named and skipped. Hosts, progress and 'halorun resume' work as with 'halorun convert'.",
		Flags:  cmdline.Declare(flags),
		Action: runJob,
	}
}

// checkIndexArgs returns an error if the arguments of halorun index are wrong.
func (o *runOptions) checkIndexArgs(c *cli.Context) error {
	switch {
	case o.args < 2:
		return usage("%s is missing: halorun index [flags] INPUT INDEX", []string{"INPUT", "INDEX"}[o.args])
	case len(o.Ops) > 0:
		return usage("too many arguments: halorun index [flags] INPUT INDEX; if the shell has expanded a pattern, quote the pattern")
	case o.Input == "" || o.Output == "":
		return usage("INPUT and INDEX must not be empty")
	case o.Output == "-" || strings.HasSuffix(o.Output, "/"):
		return usage("INDEX %s is not a file; name one, such as photos.index", o.Output)
	}
	if err := o.checkInput(); err != nil {
		return err
	}
	if many, err := o.manyImages(c); err != nil {
		return err
	} else if !many {
		return usage("INPUT %s is a single file; name a folder, a quoted pattern such as '*.jpg', or @FILE for a list", o.Input)
	}
	return rulesOf(o.Output).checkIndex(o.Output)
}
