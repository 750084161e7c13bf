package main

import (
	"cmp"
	"fmt"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync"

	"halorun/hostfiles"
	"halorun/launcher"
)

// coresVariable replaces the number of each host's cores, so that tests see the same notices on any machine.
const coresVariable = "HALORUN_TEST_CORES"

// idleCores returns a notice if most cores stay idle because hosts have no number of slots, or "".
func (o *hostOptions) idleCores(hosts []launcher.HostResult, threads int) string {
	if o.np != 0 { // the user has chosen the number of ranks
		return ""
	}
	machines := make(map[string][]launcher.HostResult)
	var order []string
	for _, h := range hosts {
		if h.Err != nil || h.Slots == 0 || h.Origin == "--spare" {
			continue
		}
		if machines[h.Machine] == nil {
			order = append(order, h.Machine)
		}
		machines[h.Machine] = append(machines[h.Machine], h)
	}

	forTests, _ := strconv.Atoi(os.Getenv(coresVariable))
	var all, idle int
	var example hostfiles.Host
	for _, machine := range order {
		names := machines[machine]
		h, cores := names[0].Host, cmp.Or(forTests, names[0].Cores)
		all += cores
		more := cores / threads
		for _, name := range names {
			more -= name.Slots
		}
		if h.MaxSlots > 0 {
			more = min(more, h.MaxSlots-h.Slots)
		}
		if more > 0 && o.parser.LacksSlots(h) {
			idle += more * threads
			h.Slots += more
			example = cmp.Or(example, h)
		}
	}
	if 2*idle <= all {
		return ""
	}

	line := example.Line()
	if o.flag == "host" {
		if strings.Contains(example.Name, ":") {
			example.Name = "[" + example.Name + "]"
		}
		line = fmt.Sprintf("%s:%d", example, example.Slots)
	}
	return fmt.Sprintf("%d of the hosts' %d cores stay idle, because a host without a number of slots runs one rank; "+
		"give each host its number, such as '%s' in %s", idle, all, line, example.Origin)
}

// noticeIdleCores returns a launcher.Watchers.Started that prints the notice of idleCores once.
func (o *hostOptions) noticeIdleCores(log *slog.Logger, threads int) func([]launcher.HostResult) {
	var once sync.Once
	return func(hosts []launcher.HostResult) {
		if text := o.idleCores(hosts, max(1, threads)); text != "" {
			once.Do(func() { log.Info(oneLine(text)) })
		}
	}
}
