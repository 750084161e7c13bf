package main

import (
	"slices"
	"strings"

	"halorun/cmd/halorun/cmdline"
	"halorun/internal/option"
)

// newGuide returns the first screen of each command's help, and the headings of flags.
func newGuide() *cmdline.Guide {
	all := slices.Clone(topics)
	for i := range all {
		for _, f := range jobFlags() {
			if f.Topic == all[i].Heading {
				all[i].Flags += " " + f.Name
			}
		}
	}
	return &cmdline.Guide{Intros: intros(), Topics: all, Main: strings.Fields("convert run measure resume serve info view ops")}
}

// topics complete the word "flags". The flags of jobs name their own topics, and follow those that are listed here.
var topics = []cmdline.Topic{
	{Heading: "for the description", Flags: "stats"},
	{Heading: "for the measurement", Flags: "ranks weak tiled repeat model prices out"},
	{Heading: "for the server", Flags: "listen data-dir index standby keep base-path"},
	{Heading: "for access", Flags: "token-file allow-anyone public-name tls-cert tls-key"},
	{Heading: option.Writing, Flags: "format quality subsampling compression dpi pyramid pyramid-filter block block-z table add qupath"},
	{Heading: option.Samples, Flags: "bands channels depth scale unscale pixel-size nodata keep-alpha background profile"},
	{Heading: option.Planes, Flags: "page project"},
	{Heading: option.Reading, Flags: "input-level reader geometry strict"},
	{Heading: option.Folders},
	{Heading: option.UserCode},
	{Heading: option.Plans},
	{Heading: option.Processes, Flags: "np threads memory scratch-dir"},
	{Heading: option.Limiting, Flags: "timeout max-pixels max-bytes max-ops max-time max-pictures max-stored max-queue min-free"},
	{Heading: option.Hosts},
	{Heading: option.Connections},
	{Heading: option.Fleet},
	{Heading: option.Failures, Flags: "resume"},
	{Heading: option.Messages, Flags: "quiet verbose json progress"},
	{Heading: option.Monitoring},
}

// rows makes rows of pairs of texts.
func rows(pairs ...string) (all []cmdline.Row) {
	for i := 0; i < len(pairs); i += 2 {
		all = append(all, cmdline.Row{What: pairs[i], Meaning: pairs[i+1]})
	}
	return all
}

// intro returns the first screen of a command that needs only examples.
func intro(pairs ...string) cmdline.Intro { return cmdline.Intro{Examples: rows(pairs...)} }

// intros returns the first screens. Each fits 24 lines of 80 columns.
func intros() map[string]cmdline.Intro {
	ranks := rows(
		"-n N", "use N processes (default: one per core)",
		"--hostfile FILE", "run on the hosts in FILE, over SSH")
	return map[string]cmdline.Intro{
		"": {
			Examples: rows(
				"halorun info scan.tif", "what is in a file?",
				"halorun convert scan.tif small.jpg resize:800", "change or convert it",
				"halorun view scan.tif", "look at it",
				"halorun help count cells", "how do I …?"),
			More: "Begin with 'halorun convert --help'. 'halorun ops' lists the operations.",
		},
		"run": {
			Examples: rows("halorun run -n 4 photo.jpg edges.png blur:size=5 edges", "on four ranks"),
			Usual:    ranks,
			More:     "'halorun convert --help' has more examples and flags.",
		},
		"convert": {
			Examples: rows(
				"halorun convert photo.heic small.jpg resize:800", "a photo",
				"halorun convert photos/ small/ thumbnail:400 --format webp", "a folder",
				"halorun convert slide.svs out.ome.tif --pyramid --compression jpeg", "a slide",
				"halorun convert scene.tif ndvi.tif 'calc:expr=(b8-b4)/(b8+b4)'", "map bands",
				"halorun convert dapi.tif ids.tif otsu components --table cells.csv", "labels"),
			Usual: append(rows(
				"--format FORMAT", "png, jpg, webp, tif, cog, ome-zarr, … (default: by name)",
				"--quality Q", "of a JPEG or WebP, from 1 to 100",
				"--strip", "drop EXIF and other metadata; --strip=gps: only the place",
				"--bands LIST", "use only these bands or channels: 4,3,2 or DAPI",
				"--scale auto", "stretch INPUT to 8 bits for display, before any OP",
				"--update", "in a folder, convert only new and changed images",
				"--output-name NAME", "in a folder, name the results: '{stem}_small.{ext}'"), ranks...),
			More: "'halorun ops' lists the OPs. 'halorun help WORD' explains a name, or searches.",
		},
		"measure": {
			Examples: rows(
				"halorun measure image.ome.tif cells.tif cells.csv", "each cell of a mask",
				"halorun measure images/ masks/ cells.parquet", "a folder"),
			Usual: append(rows("--bands LIST", "measure only these bands or channels", "--add median,shape", "also medians, axes, eccentricity and orientation",
				"--overlap each", "for polygons that overlap, and for points",
				"--weights area", "for polygons that cover only a few pixels"), ranks...),
		},
		"resume": {
			Examples: rows(
				"halorun resume JOB", "as it began",
				"halorun resume JOB --hostfile others.txt", "on other hosts"),
			Usual: append(rows(
				"--skip-unreachable", "continue without the hosts that are gone",
				"--checkpoint-dir DIR", "look in DIR, if the job began with this flag"), ranks...),
		},
		"serve": {
			Examples: rows(
				"halorun serve", "then open http://127.0.0.1:8080",
				"curl --data-binary @a.jpg 'localhost:8080/v1/convert?op=edges' > b.jpg", "use"),
			Usual: append(rows(
				"--listen ADDR", "answer requests at ADDR (default: 127.0.0.1:8080)",
				"--token-file FILE", "let in only the clients in FILE",
				"--data-dir DIR", "keep images and results in DIR"), ranks...),
		},
		"index": {
			Examples: rows("halorun index photos/ photos.index", "then 'halorun find'"),
			Usual:    append(rows("--update", "read only new and changed images"), ranks...),
		},
		"info": {
			Examples: rows(
				"halorun info slide.svs", "size, bands, levels",
				"halorun info --stats dem.tif", "also the range of the values",
				"halorun info --stats --table images.csv train/", "a whole data set"),
			Usual: rows(
				"--stats", "also measure the samples of each band",
				"--json", "print JSON"),
		},
		"bench scaling": {
			Examples: rows(
				"halorun bench scaling synthetic:8000x8000 blur", "on this machine",
				"halorun bench scaling --job job.yaml", "any job of --print-job"),
			Usual: rows(
				"--ranks LIST", "the numbers of ranks to try, such as 1,2,4,8",
				"--hostfile FILE", "run on the hosts in FILE, over SSH",
				"--out DIR", "write the report to DIR (default: scaling)"),
		},
		"jobs":          intro("halorun jobs --state resumable", "what can be continued"),
		"jobs show":     intro("halorun jobs show JOB", "its command, hosts and attempts"),
		"jobs prune":    intro("halorun jobs prune --older-than 30d", "keep a month"),
		"logs":          intro("halorun logs --follow JOB", "until the job ends"),
		"top":           intro("halorun top", "the running job"),
		"find":          intro("halorun find photos.index query.jpg", "similar images", "halorun find --duplicates photos.index", "groups of copies"),
		"label":         intro("halorun label photos.index labels.tsv", "classify the other images"),
		"view":          intro("halorun view slide.svs", "then open the URL that it prints"),
		"ops":           intro("halorun ops", "all operations", "halorun ops resize", "one in full", "halorun ops ndvi", "search"),
		"hosts":         intro("halorun hosts check --hostfile hosts.txt", "before the first job"),
		"hosts show":    intro("halorun hosts show --host a:2,b:2", "four ranks on two hosts"),
		"hosts check":   intro("halorun hosts check --hostfile hosts.txt", "before the first job"),
		"hosts add":     intro("halorun hosts add JOB vm5:2", "two more ranks"),
		"hosts remove":  intro("halorun hosts remove JOB vm5", "no work is lost"),
		"join":          intro("halorun join --key-file secret head:7070", "for --join-listen :7070"),
		"bench":         intro("halorun bench kernels --op blur", "one operation"),
		"bench kernels": intro("halorun bench kernels --op blur", "one operation"),
		"bench comm":    intro("halorun bench comm --host a,b", "between two hosts"),
		"bench peers":   intro("halorun bench peers photo.jpg blur", "with the installed programs"),
		"bench figures": intro("halorun bench figures --out new.json", "then 'halorun bench diff'"),
		"bench diff":    intro("halorun bench diff --fail-over 1.1 old.json new.json", "allow 10 %"),
		"schema":        intro("halorun schema > job.schema.json", "for editors"),
		"completion":    intro("source <(halorun completion bash)", "in this shell"),
		"man":           intro("halorun man | man -l -", "read it"),
	}
}
