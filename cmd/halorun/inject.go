package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"halorun/job/member"
)

// parseInjections parses the values of --inject: WHAT:key=value,key=value.
func parseInjections(texts []string) ([]member.Injection, error) {
	var all []member.Injection
	for _, text := range texts {
		in := member.Injection{Rank: member.AnyRank, Epoch: 1, Stage: member.AnyStage}
		what, rest, _ := strings.Cut(text, ":")
		in.What = what
		if !slices.Contains([]string{"kill", "stop", "cut", "diskfull", "eio", "corrupt", member.Slow}, what) {
			return nil, wrongFlag("inject", " %q: use kill, stop, cut, diskfull, eio, corrupt or slow", text)
		}
		if member.DiskErrors[what] != 0 {
			in.At = "checkpoint"
		}
		for _, pair := range strings.Split(rest, ",") {
			if pair == "" {
				continue
			}
			key, value, _ := strings.Cut(pair, "=")
			number, err := strconv.Atoi(value)
			switch key {
			case "at":
				in.At, err = value, nil
			case "picture": // every rank that computes this image, each time
				in.At, in.Epoch, err = "picture "+value, member.AnyEpoch, nil
			case "rank":
				in.Rank = number
			case "epoch":
				in.Epoch = number
			case "stage":
				in.Stage = number
			case "tile":
				in.Tile = number
			default:
				err = fmt.Errorf("unknown key")
			}
			if err != nil {
				return nil, wrongFlag("inject", " %q: %q: %v", text, pair, err)
			}
		}
		if in.What == "corrupt" {
			in.At = "record"
		} else if !slices.Contains(member.InjectSteps, in.At) && !strings.HasPrefix(in.At, "picture ") {
			return nil, wrongFlag("inject", " %q: use one of these values of at: %s", text, strings.Join(member.InjectSteps, ", "))
		}
		all = append(all, in)
	}
	return all, nil
}
