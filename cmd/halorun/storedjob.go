package main

import (
	"maps"
	"slices"
	"strings"

	"halorun/ranks"
)

// Whoever can write to a store can change a job in it. So only flags that run no command, contact no host and write
// no other file are stored there, and taken from there. The settings of ranks.Settings are among them.
var storedFlags = []string{
	"np", "oversubscribe", "threads", "tile-rows", "overwrite", "fsync", "timeout", "max-pixels", "memory", "page", "output-name",
	"update", "fail-fast", "allow-failures", "null", "list-dir", "split-pixels", "checkpoint", "verify-input", "heartbeat-timeout",
	"max-restarts", "on-failure", "quiet", "verbose", "progress", "log-format", "no-history", "tag-output",
}

// flagsForStore returns the flags of a job in a store. Those that may not be there keep only their names.
func flagsForStore(flags map[string][]string) map[string][]string {
	kept := make(map[string][]string)
	for name, values := range flags {
		if kept[name] = nil; slices.Contains(storedFlags, name) || ranks.SettingNamed(name) != nil {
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
		if delete(flags, name); given[name] == nil && slices.Contains(known, name) && !(placed && slices.Contains(placementFlags, name)) {
			names = append(names, strings.Repeat("-", min(2, len(name)))+name)
		}
	}
	return flags, strings.Join(names, ", ")
}
