package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/platform"
	"halorun/internal/storage/cloud"
	"halorun/job"
	"halorun/launcher/grow"
	"halorun/launcher/jobs"
)

const providerKind = "command:"

func parseGrow(c *cli.Context, o *runOptions) (fleetStarter, error) {
	bounds, provider := c.String("grow"), c.String("provider")
	printed := c.Bool("print-job") // the job file may be incomplete and may run on another machine
	if bounds == "" {
		if cmdline.Typed(c)("provider") && !printed {
			return nil, wrongFlag("provider", " needs --grow MIN:MAX, such as --grow 0:20")
		}
		return nil, nil
	}
	first, second, _ := strings.Cut(bounds, ":")
	least, err1 := strconv.Atoi(first)
	most, err2 := strconv.Atoi(second)
	switch {
	case err1 != nil || err2 != nil || least > most || most > maxRanks:
		return nil, wrongFlag("grow", " %s: MIN must be at most MAX, and MAX at most %d", bounds, maxRanks)
	case printed:
		return nil, nil
	case provider == "":
		return nil, wrongFlag("grow", " needs option provider command:SCRIPT, which creates and deletes the machines")
	}
	script, err := findScript(provider)
	if err != nil {
		return nil, wrongFlag("provider", " %s: %w; name an executable file without arguments, such as command:./machines", provider, err)
	}
	dir, _ := platform.Abs(".")
	config := grow.Config{
		Min: least, Max: most, Idle: c.Duration("grow-idle"),
		Script: grow.Script{Path: script, Dir: dir, Timeout: c.Duration("provider-timeout")},
	}
	o.grows = true
	return func(_ context.Context, owner *fleetOwner) (func(), error) {
		root, err := jobs.Root()
		if err != nil {
			return nil, wrongFlag("grow", ": no folder is known for the note of requested machines; set XDG_STATE_HOME")
		}
		config.Notes = filepath.Join(filepath.Dir(root), "machines")
		config.Fleet, config.Pixels, config.Log = owner.fleet, owner.pixels, owner.log
		head := owner.head
		if head != nil {
			config.Inherited = head.Inherited
			config.Succession = []string{c.String("login"), head.Place.Root, head.Key, head.Run}
		}
		stop, err := grow.Start(config)
		if err != nil {
			return nil, startError{fmt.Errorf("--grow: %w", err)}
		}
		return func() {
			end := job.Ending(&o.Request, "", owner.failure)
			if head != nil && end.Outcome == nil && !end.MayPass && head.HasStandby() {
				head.End(end) // now, so that the successor keeps the machines
			}
			stop()
		}, nil
	}, nil
}

// inheritedAfterDeath returns grow.Config.Inherited for the process that outlives a head.
func inheritedAfterDeath(succession []string) func() (bool, error) {
	if len(succession) != 4 {
		return nil
	}
	stores := cloud.New(succession[0], os.Getenv)
	root, _ := stores.Admit(succession[1]) // the head has done the same
	head := jobs.Candidate{Place: job.Place(root, stores.Store), Key: succession[2], Run: succession[3]}
	return head.Dead().Inherited
}

// findScript returns the absolute path of the script in a value of --provider.
func findScript(provider string) (string, error) {
	path, err := exec.LookPath(strings.TrimPrefix(provider, providerKind))
	if err != nil {
		return "", errors.Unwrap(err)
	}
	return platform.Abs(path)
}

// absoluteProvider returns a value of --provider that holds in any working directory.
func absoluteProvider(provider string) string {
	if path, err := findScript(provider); err == nil {
		return providerKind + path
	}
	return provider
}
