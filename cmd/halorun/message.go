package main

import (
	"strings"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/notice"
	"halorun/job"
)

// asFlag is the notice.Wording of the command line.
func asFlag(name string, hasValue bool) string {
	if declaration(name).Name == "" {
		return notice.Neutral(name, hasValue)
	}
	if name == "strip" && hasValue { // a switch takes no next word
		return "--strip="
	}
	return cmdline.Dashed(name) + when(hasValue, " ")
}

// message returns the line that is printed for err. The traceback of user code follows it.
func message(err error) string {
	return strings.TrimSuffix(job.Message(err).In(asFlag)+"\n"+job.Traceback(err), "\n")
}
