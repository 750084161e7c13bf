package main

import (
	"maps"
	"os"
	"slices"
	"strings"

	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/internal/readable"
	"halorun/kernels"
	"halorun/launcher/jobs"
)

// flagsForStore returns the flags of a job in a store. Those that may not be there keep only their names.
// checkStoredTable limits where the table may lie.
func flagsForStore(flags map[string][]string) map[string][]string {
	kept := make(map[string][]string)
	for name, values := range flags {
		kept[name] = nil
		if is(name, option.Stored|option.Code) {
			kept[name] = values
		}
	}
	if slices.ContainsFunc([]string{"host", "hostfile", "cluster"}, func(name string) bool { _, ok := flags[name]; return ok }) {
		delete(kept, "np") // it was chosen for those hosts
	}
	return kept
}

// flagsFromStore returns the flags that a job in a store may have. omitted names the other ones among known that
// were not given again.
func flagsFromStore(stored, given map[string][]string, known []string) (flags map[string][]string, omitted string) {
	flags = flagsForStore(stored)
	placed := given["host"] != nil || given["hostfile"] != nil
	var names []string
	for _, name := range slices.Sorted(maps.Keys(flags)) {
		if len(flags[name]) > 0 {
			continue
		}
		delete(flags, name)
		if given[name] == nil && slices.Contains(known, name) && !(placed && is(name, option.Placement)) {
			names = append(names, strings.Repeat("-", min(2, len(name)))+name)
		}
	}
	return flags, strings.Join(names, ", ")
}

// prepareStoredCode enters the working directory of a job with user code. It fails if the record is shared, or if the
// code has changed; the error then has the command to type instead of args, which come from resumed.
func prepareStoredCode(j *jobs.Job, shared bool, args []string) error {
	first := len(args) - len(j.Ops)
	command := readable.Shell(slices.Concat(args[:3], args[4:first], kernels.WithoutHashes(args[first:]))...) // without --resume-job
	here, _ := platform.Abs(".")
	if _, err := os.Stat(j.Dir); err == nil && j.Dir != here {
		command = readable.Shell("cd", "--", j.Dir) + " && " + command
	}
	if shared {
		return usage("job %s runs code, which 'halorun resume' does not take from a shared checkpoint; check this command, then run it: %s", j.ID, command)
	}
	chain, err := kernels.Parse(j.OpenOps())
	if err == nil {
		_, err = chain.CodeFiles()
	}
	if err != nil && len(j.Ops) > 0 { // a job with a reader may have none
		return usage("job %s: %v; restore the file, or start again: %s", j.ID, err, command)
	}
	if j.Dir != "" {
		if err := os.Chdir(j.Dir); err != nil {
			return usage("job %s: its code ran in a directory that is unavailable: %v; repeat its 'halorun convert' command with --resume", j.ID, err)
		}
	}
	return nil
}
