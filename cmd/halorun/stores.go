package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/secret"
	"halorun/internal/storage"
	"halorun/internal/storage/cloud"
	"halorun/job"
)

// storesOf returns the stores of a command that has loginFlag.
func storesOf(c *cli.Context) *cloud.Access {
	stores := cloud.New(c.String("login"), os.Getenv)
	stores.Remote.UseScratch(c.String("scratch-dir"))
	if !c.Bool("quiet") {
		stores.Remote.Client().Notify = func(text string) { fmt.Fprintln(os.Stderr, "halorun:", oneLine(text)) }
	}
	return stores
}

// admit gives the job its stores, and takes the secrets out of INPUT, OUTPUT and the table.
func (o *runOptions) admit(stores *cloud.Access) (mistake error) {
	o.Store, o.Admit = stores.Store, stores.Admit
	for _, name := range []*string{&o.Input, &o.Output, &o.Table} {
		rest, isList := strings.CutPrefix(*name, "@")
		public, err := stores.Admit(rest)
		if err != nil {
			mistake = usageError{err}
		}
		if name == &o.Input {
			o.InputQuery = cloud.HasSecret(rest, public)
		}
		*name = public
		if isList {
			*name = "@" + public
		}
	}
	return mistake
}

// openImage opens the image that an argument names, and takes the secrets out of that name.
func openImage(ctx context.Context, stores *cloud.Access, name *string) (_ job.Input, err error) {
	if *name, err = stores.Admit(*name); err != nil {
		return job.Input{}, usageError{err}
	}
	return job.Open(ctx, stores.Store, *name, os.Stdin)
}

// onlyLocal returns an error if an argument is an address.
func onlyLocal(argument, name string) error {
	if storage.IsAddress(name) {
		return usage("%s %s: this command takes only local files; download it first", argument, secret.HideName(storage.Public(name)))
	}
	return nil
}

// localFlag returns an error if the value of a flag is an address.
func localFlag(c *cli.Context, flag string) error {
	if storage.IsAddress(c.String(flag)) {
		return wrongFlag(flag, " must be a local file, not a URL")
	}
	return nil
}
