package main

import (
	"os"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/launcher/cloud"
)

func loginFlag() cli.Flag {
	return cmdline.OneOf(&cli.StringFlag{
		Name: "login", DefaultText: "variables and profiles",
		Usage: "get credentials for az:// and s3:// from `SOURCE`: anonymous, azure-cli, managed-identity or instance-role",
	}, cloud.Logins...)
}

// storesOf returns the stores of a command that has loginFlag.
func storesOf(c *cli.Context) *cloud.Access { return cloud.New(c.String("login"), os.Getenv) }

// admit gives the job its stores, and takes the secrets out of INPUT and OUTPUT.
func (o *runOptions) admit(stores *cloud.Access) (mistake error) {
	o.Store, o.Admit = stores.Store, stores.Admit
	for _, name := range []*string{&o.Input, &o.Output} {
		rest, isList := strings.CutPrefix(*name, "@")
		public, err := stores.Admit(rest)
		if err != nil {
			mistake = usageError{err}
		}
		if *name = public; isList {
			*name = "@" + public
		}
	}
	return mistake
}
