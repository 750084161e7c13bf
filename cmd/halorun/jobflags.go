package main

import (
	"slices"
	"sync"
	"time"

	"halorun/internal/option"
	"halorun/internal/recipe"
	"halorun/internal/storage/cloud"
	"halorun/job"
	"halorun/job/listing"
	"halorun/launcher"
	"halorun/launcher/engine"
	"halorun/launcher/observe/progress"
	"halorun/ranks/folder"
)

// This file declares the flags of jobs that do not change the result; internal/recipe/flags.go has the others. Job files
// have their keys in the order of jobFlags.

// jobFlags returns all flags of jobs. It must not be modified.
var jobFlags = sync.OnceValue(func() []option.Flag {
	var writing, reading, ofMeasure []option.Flag
	for _, s := range recipe.Flags() {
		if s.Parse != nil {
			s.Is |= option.Stored
		}
		switch {
		case s.Is&option.OnlyMeasure != 0:
			ofMeasure = append(ofMeasure, s.Flag)
		case s.Topic == option.Writing:
			writing = append(writing, s.Flag)
		default:
			reading = append(reading, s.Flag)
		}
	}
	return slices.Concat(placementFlags(), writing, outputFlags(), reading, workFlags(), rankFlags(), ofMeasure)
})

// Flags about hosts, about ranks, and about reports on a job have these traits.
const (
	ofHosts   = option.Jobs | option.Stats | option.Serve
	ofRanks   = option.Ranks | option.Serve
	ofReports = option.Jobs | option.OfStart | option.Unmeasured
)

// absolute is the limit of a flag for a folder that must have the same path on all hosts.
var absolute = option.Matching("an absolute path, because it is used on every host", `^/`)

func atLeast(d time.Duration) option.Limits {
	return option.Within("the time", int64(d), option.NoLimit)
}

// placementFlags say which job runs, and where.
func placementFlags() []option.Flag {
	return []option.Flag{
		{
			Name: "job", Topic: option.Plans, Is: option.Measure | option.Once | option.Unmeasured,
			Usage: "read the job from `FILE` (YAML or JSON; - is stdin); the command line wins",
		},
		{
			Name: "print-job", Value: false, Topic: option.Plans, Is: option.Measure | option.Once | option.Unmeasured,
			Usage: "only print this command line as a file for --job",
		},
		{
			Name: "np", Aliases: "n", Value: 0, Topic: option.Processes,
			Is:      ofHosts | option.Stored | option.Unmeasured | option.ForRanks | option.Placement,
			Usage:   "share the work among `N` processes, called ranks",
			Default: "one per core or slot, fewer for a small image", Limits: option.Within("the number of ranks", 1, maxRanks),
		},
		{
			Name: "hostfile", Aliases: "f machinefile", Topic: option.Hosts,
			Is:    ofHosts | option.Path | option.ForRanks | option.Placement,
			Usage: "run on the hosts listed in `FILE`, in the syntax of Open MPI or MPICH",
		},
		{
			Name: "host", Aliases: "H hosts", Topic: option.Hosts,
			Is:    ofHosts | option.ForRanks | option.Placement,
			Usage: "run on the hosts in `LIST`, such as a:2,b:2 (2 slots each) or vm[01-16]",
		},
		{
			Name: "map-by", Value: "slot", Topic: option.Hosts, Is: ofHosts | option.Placement,
			Usage: "`slot`: fill one host after another; node: give each host a rank in turn",
			Words: []string{"slot", "node"},
		},
		{
			Name: "oversubscribe", Value: false, Topic: option.Hosts,
			Is:    ofHosts | option.Stored | option.Placement,
			Usage: "allow more ranks on a host than it has slots",
		},
		{
			Name: "cluster", Topic: option.Hosts, Is: option.Jobs | option.Stats | option.OfStart | option.Placement,
			Usage: "run on the nodes or tasks that `SCHEDULER` provides: slurm, pbs, mpi, kubernetes; auto: whichever has started this command, if any; off: none",
			Words: engine.Choices(),
		},
		{
			Name: "rendezvous", Topic: option.Hosts, Is: option.Jobs | option.Stats | option.OfStart,
			Usage:   "let the tasks of --cluster meet in the shared folder `DIR`; for pods, a name without a slash is a headless Service",
			Default: "~/.local/state/halorun/tasks",
		},
		{
			Name: "threads", Value: 1, Topic: option.Processes, Is: ofRanks | option.Stored | option.ForRanks,
			Usage:  "use `T` threads in each rank",
			Limits: option.Within("the number of threads per rank", 1, maxRanks),
		},
		{
			Name: "tile-rows", Value: 0, Topic: option.Processes,
			Is:      option.Measure | option.Stats | option.Scaling | option.Stored | option.ForRanks,
			Usage:   "split the work into tiles of `R` rows",
			Default: "depends on the image", Limits: option.Within("the number of rows per tile", 1, option.NoLimit),
		},
	}
}

// outputFlags say what the job writes besides its images.
func outputFlags() []option.Flag {
	return []option.Flag{
		{
			Name: "overwrite", Value: false, Topic: option.Writing, Is: option.Stored | option.Measure,
			Usage: "replace files without a backup; a plain conversion of one file needs it to replace OUTPUT, and so does a Zarr",
		},
		{
			Name: "table", Topic: option.Writing, Is: option.Stored | option.Path,
			Usage: "write a row for each object that components or returns=labels finds, or for each patch, to `FILE`: .parquet, .geojson, or else CSV; with {stem}, one for each image",
		},
		{
			Name: "qupath", Topic: option.Writing, Is: option.Measure | option.Stored,
			Usage:   "`WHEN` a GeoJSON table has QuPath's detections with measurements: always, never, or auto: unless the image is a map",
			Default: "auto; in measure, never", Words: []string{"always", "never", "auto"},
		},
		{
			Name: "keep-times", Value: false, Topic: option.Writing, Is: option.Stored,
			Usage: "give each output the modification date of its input",
		},
		{
			Name: "fsync", Value: false, Topic: option.Writing, Is: option.Measure | option.Scaling | option.Stored,
			Usage: "wait until OUTPUT is safely on the disk",
		},
		{
			Name: "report", Topic: option.Messages, Is: option.Jobs | option.Unmeasured | option.Path,
			Usage: "write a JSON report to `FILE`, also if the job fails; -: to stdout",
		},
		{
			Name: "timeout", Value: time.Duration(0), Topic: option.Limiting,
			Is:      option.Jobs | option.Stats | option.Stored | option.Unmeasured,
			Usage:   "stop the job after `D`, such as 90s or 10m",
			Default: "none", Limits: atLeast(1),
		},
		{
			Name: "dry-run", Value: false, Topic: option.Plans, Is: option.Jobs | option.Once | option.Unmeasured,
			Usage: "only print which rank would compute which rows on which host",
		},
		{
			Name: "json", Value: false, Topic: option.Messages, Is: option.Jobs | option.Once | option.Unmeasured,
			Usage: "print the result of --dry-run as JSON",
		},
		{
			Name: "progress", Value: string(progress.Auto), Topic: option.Messages,
			Is:    option.Jobs | option.Stats | option.Stored | option.OfStart | option.Unmeasured,
			Usage: "show progress as `HOW`: bar; plain: a line every 10 s; json: all events, one per line; none; auto: bar on a terminal, else plain",
			Words: []string{string(progress.Auto), string(progress.Bar), string(progress.Text), string(progress.JSON), string(progress.Never)},
		},
		{
			Name: "login", Topic: option.Reading, Is: option.Jobs | option.Scaling | option.OfStart,
			Usage:   "get credentials for az:// and s3:// from `SOURCE`: anonymous, azure-cli, managed-identity or instance-role",
			Default: "variables and profiles", Words: cloud.Logins,
		},
		{
			Name: "metrics", Topic: option.Monitoring, Is: ofReports,
			Usage: "serve /metrics (Prometheus) and /healthz on `ADDR`; :9090: only this machine, 0.0.0.0:9090: all networks",
		},
		{
			Name: "metrics-file", Topic: option.Monitoring, Is: ofReports | option.Path,
			Usage: "write the metrics and the job's end to `FILE`, such as nightly.prom, for node_exporter's textfile collector",
		},
		{
			Name: "on-end", Topic: option.Monitoring, Is: ofReports,
			Usage: "when the job has ended, also if it failed, run `COMMAND` in a shell with the JSON report on its stdin",
		},
		{
			Name: "on-end-timeout", Value: defaultOnEndTimeout, Topic: option.Monitoring,
			Is:     ofReports,
			Usage:  "kill the command of --on-end after `D`",
			Limits: atLeast(1),
		},
		{
			Name: "log-format", Value: logText, Topic: option.Messages,
			Is:    ofHosts | option.Stored | option.OfStart | option.Unmeasured,
			Usage: "`FORMAT` of messages: text, or json with one object per line",
			Words: []string{logText, logJSON},
		},
		{
			Name: "log-file", Topic: option.Messages, Is: ofReports | option.Serve | option.Path,
			Usage: "append all messages, including verbose ones, to `FILE`",
		},
		{
			Name: "quiet", Aliases: "q", Value: false, Topic: option.Messages,
			Is:    ofHosts | option.Stored | option.OfStart | option.Unmeasured,
			Usage: "print only errors",
		},
		{
			Name: "verbose", Aliases: "v", Value: false, Topic: option.Messages,
			Is:    ofHosts | option.Stored | option.OfStart | option.Unmeasured,
			Usage: "print more messages",
		},
	}
}

// workFlags limit the work, and say how it is divided and recorded.
func workFlags() []option.Flag {
	return []option.Flag{
		{
			Name: "max-pixels", Value: int64(job.DefaultMaxPixels), Topic: option.Limiting, Is: option.Ranks | option.Stored,
			Usage:  "refuse an INPUT or a result of more than `P` pixels",
			Limits: option.Within("the number of pixels", 1, option.NoLimit),
		},
		{
			Name: "memory", Topic: option.Processes, Is: ofRanks | option.Stored | option.ForRanks,
			Usage:   "use at most `SIZE` of memory per rank, such as 256MiB, and the disk for the rest",
			Default: "half of the host's free memory for all its ranks", Limits: option.Matching(sizeForm, sizePattern),
		},
		{
			Name: "scratch-dir", Topic: option.Processes, Is: ofRanks,
			Usage:   "put data that does not fit into memory into `DIR` on each host",
			Default: "$TMPDIR or /var/tmp", Limits: absolute,
		},
		{
			Name: "output-name", Topic: option.Folders, Is: option.Stored | option.ForImages | option.ForMany,
			Usage:   "with many images: `NAME` of each, made of {stem}, {ext}, {name}, {dir}, {n}, {page}, {description}",
			Default: listing.DefaultPattern + "; with --page all: " + listing.DefaultPagePattern,
		},
		{
			Name: "update", Value: false, Topic: option.Folders, Is: option.Jobs | option.Stored | option.ForMany,
			Usage: "with many images: only those that are new or have changed since the last run with --update; also replaces outputs that are folders",
		},
		{
			Name: "fail-fast", Value: false, Topic: option.Folders, Is: option.Jobs | option.Stored | option.ForMany,
			Usage: "with many images: stop at the first that fails",
		},
		{
			Name: "allow-failures", Value: "0", Topic: option.Folders, Is: option.Jobs | option.Stored | option.ForMany,
			Usage: "with many images: exit status 0 if at most `N` or N% fail",
		},
		{
			Name: "pictures-log", Topic: option.Folders, Is: option.Jobs | option.Unmeasured | option.Path | option.ForMany,
			Usage: "with many images: write a JSON line about each to `FILE`",
		},
		{
			Name: "null", Aliases: "0", Value: false, Topic: option.Folders, Is: option.Jobs | option.Stored | option.ForMany,
			Usage: "names in a list of images end with a zero byte",
		},
		{
			Name: "list-dir", Topic: option.Folders, Is: option.Jobs | option.Stored | option.Path,
			Usage:   "relative names in a list of images start from `DIR`",
			Default: "the working folder",
		},
		{
			Name: "exclude", Value: []string{}, Topic: option.Folders, Is: option.Jobs | option.Stored,
			Usage: "leave out the files and subfolders of INPUT that match `PATTERN`, such as @eaDir or '*.png'; can be repeated",
		},
		{
			Name: "follow-links", Value: false, Topic: option.Folders, Is: option.Jobs | option.Stored,
			Usage: "in a folder or a pattern with **, follow symbolic links to folders and Zarrs",
		},
		{
			Name: "split-pixels", Value: int64(folder.DefaultLarge), Topic: option.Folders,
			Is:     option.Measure | option.Stored | option.ForMany,
			Usage:  "with many images: all ranks share an image of more than `P` pixels",
			Limits: option.Within("the number of pixels", 1, option.NoLimit),
		},
		{
			Name: "checkpoint", Value: "auto", Topic: option.Failures, Is: option.Jobs | option.Scaling | option.Stored | option.ForRanks,
			Usage: "save finished work; `MODE` auto: only cheap checkpoints; off: none; all: every tile at once; SECONDS: at that interval",
			Words: []string{"auto", "off", "all"}, Open: true,
		},
		{
			Name: "checkpoint-dir", Topic: option.Failures,
			Is:      option.Jobs | option.Scaling | option.OfStart | option.Path | option.ForRanks,
			Usage:   "keep checkpoints in `DIR`, which hosts may share; with az:// or s3://, any machine can resume the job",
			Default: "~/.local/state/halorun/jobs on each host",
		},
		{
			Name: "resume", Value: false, Topic: option.Failures, Is: option.Jobs | option.Once | option.Unmeasured | option.ForRanks,
			Usage: "continue an earlier run of the same job; do nothing if it has finished",
		},
		{
			Name: "standby", Value: false, Topic: option.Failures, Is: option.Jobs | option.Once | option.Unmeasured | option.ForRanks,
			Usage: "wait while another head runs this job or server, and take over if it is lost",
		},
		{
			Name: "verify-input", Value: "sample", Topic: option.Failures, Is: option.Jobs | option.Scaling | option.Stored,
			Usage: "check a `sample` of INPUT for changes before resuming, or full: all of it",
			Words: []string{"sample", "full"},
		},
		{
			Name: "log-db", Topic: option.Monitoring, Is: ofReports,
			Usage:   "use the job history at `URI`: postgres://…, mongodb://… or an SQLite file",
			Default: "~/.local/state/halorun/history.db",
		},
		{
			Name: "no-history", Value: false, Topic: option.Monitoring,
			Is:    ofReports | option.Stored,
			Usage: "do not record the job in the history",
		},
	}
}

// rankFlags say how ranks are reached, replaced and run.
func rankFlags() []option.Flag {
	return []option.Flag{
		{
			Name: "ssh", Value: "ssh", Topic: option.Connections, Is: ofRanks,
			Usage: "connect with `PROGRAM`, which must accept ssh's arguments",
		},
		{
			Name: "ssh-arg", Value: []string{}, Topic: option.Connections, Is: ofRanks,
			Usage: "pass `ARG` to ssh before other arguments; can be repeated",
		},
		{
			Name: "fanout", Value: 32, Topic: option.Connections, Is: ofRanks,
			Usage:  "connect to at most `N` hosts directly, and through them to the rest",
			Limits: option.Within("the number of connections", 1, option.NoLimit),
		},
		{
			Name: "launch-timeout", Value: 10 * time.Second, Topic: option.Connections, Is: ofRanks,
			Usage:  "give up on a host or rank that is silent for `D` while it starts; tasks of --cluster wait that long for each other, by default 30s, pods 5m",
			Limits: atLeast(100 * time.Millisecond),
		},
		{
			Name: "remote-path", Topic: option.Connections, Is: ofRanks,
			Usage:  "`PATH` of halorun on the hosts; by default, hosts that lack it get a copy",
			Limits: option.Matching("an absolute path without quotes, backslashes, $ or !", `^/[^"'$\x60\\!\n]*$`),
		},
		{
			Name: "port-range", Topic: option.Connections, Is: ofRanks,
			Usage:   "let ranks listen only on the ports `FIRST-LAST`",
			Default: "any free port",
		},
		{
			Name: "iface", Topic: option.Connections, Is: ofRanks,
			Usage:   "let ranks listen on `INTERFACE`: a name, an address or a network such as 10.0.0.0/24",
			Default: "the one that reaches the other hosts",
		},
		{
			Name: "no-encrypt", Value: false, Topic: option.Connections, Is: ofRanks,
			Usage: "authenticate but do not encrypt connections: attackers in the network can read and change images",
		},
		{
			Name: "grow", Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage:  "autoscaling: get `MIN:MAX` more hosts from --provider, depending on the work that waits",
			Limits: option.Matching("MIN:MAX, such as 0:20", `^[0-9]+:[0-9]+$`),
		},
		{
			Name: "grow-idle", Value: time.Minute, Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage:  "give back the hosts above MIN after `D` without work",
			Limits: atLeast(1),
		},
		{
			Name: "provider", Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage:  "create and delete the hosts of --grow with `command:SCRIPT`",
			Limits: option.Matching("command:SCRIPT, such as command:./machines", `^command:.`),
		},
		{
			Name: "provider-timeout", Value: 10 * time.Minute, Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage:  "give up a call of --provider, or a host of it that does not join, after `D`",
			Limits: atLeast(1),
		},
		{
			Name: "join-listen", Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage: "accept hosts that run 'halorun join' at `ADDRESS`, such as :7070; needs --key-file",
		},
		{
			Name: "key-file", Topic: option.Connections, Is: ofHosts | option.Unmeasured | option.Path,
			Usage: "read the secret of 'halorun join' and --join-listen, or of the pods of --cluster, from `FILE`",
		},
		{
			Name: "notice-url", Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage: "for Spot VMs: each host asks `URL` every second for interruption notices (Azure's Scheduled Events), and is drained if one names it",
		},
		{
			Name: "watch-hostfile", Value: false, Topic: option.Fleet, Is: option.Jobs | option.Serve | option.Unmeasured,
			Usage: "add and remove hosts when the file of --hostfile is edited",
		},
		{
			Name: "skip-unreachable", Value: false, Topic: option.Failures,
			Is:    ofHosts | option.Unmeasured,
			Usage: "continue without the hosts that cannot be reached",
		},
		{
			Name: "heartbeat-timeout", Value: 5 * time.Second, Topic: option.Failures, Is: ofRanks | option.Stored,
			Usage:  "give up a host or rank after `D` of silence, at least 300ms",
			Limits: atLeast(launcher.LeastHeartbeat),
		},
		{
			Name: "max-restarts", Value: 3, Topic: option.Failures, Is: ofRanks | option.Stored,
			Usage:  "replace each rank at most `N` times; 0: stop at the first loss; without this flag, only losses with no progress between them count",
			Limits: option.Within("the number of restarts", 0, option.NoLimit),
		},
		{
			Name: "on-failure", Value: "replace", Topic: option.Failures,
			Is:    option.Jobs | option.Stats | option.Stored | option.Unmeasured | option.ForRanks,
			Usage: "`replace` a lost rank, or shrink: the other ranks take over its rows",
			Words: []string{"replace", "shrink"},
		},
		{
			Name: "spare", Topic: option.Failures, Is: ofRanks | option.ForRanks | option.Placement,
			Usage: "use the hosts in `LIST` only to replace lost hosts and ranks",
		},
		{Name: "inject", Value: []string{}, Is: option.Jobs | option.Stats | option.Once | option.ForRanks},
		{Name: "resume-job", Is: option.Jobs | option.Once},
		{
			Name: "bind-to", Value: "none", Topic: option.Processes, Is: ofRanks | option.ForRanks,
			Usage: "`core`: give each rank its own cores; none: let the kernel decide",
			Words: []string{"core", "none"},
		},
		{
			Name: "x", Value: []string{}, Topic: option.Processes, Is: ofRanks | option.ForRanks,
			Usage: "set `NAME[=VALUE]` in the ranks' environment; can be repeated",
		},
		{
			Name: "wdir", Topic: option.Processes, Is: option.Ranks | option.ForRanks,
			Usage:  "run the ranks in the folder `DIR`",
			Limits: absolute,
		},
		{
			Name: "python", Value: "python3", Topic: option.UserCode, Is: option.Measure | option.Scaling | option.Code,
			Usage: "run the operation python and --reader with the interpreter `PATH` on each host; it needs NumPy",
		},
		{
			Name: "python-env", Topic: option.UserCode, Is: option.Measure | option.Scaling | option.Code | option.Path,
			Usage: "run python, exec and --reader with the packages of `FILE`: requirements.txt, pyproject.toml, a lock, or an archive of conda-pack or venv-pack; auto: those that the script names; each host gets them once",
		},
		{
			Name: "send", Value: []string{}, Topic: option.UserCode, Is: option.Measure | option.Scaling | option.Code,
			Usage: "take the file or folder `PATH`, such as a module or weights, to all hosts for python, exec and --reader; can be repeated",
		},
		{
			Name: "tag-output", Value: false, Topic: option.Messages, Is: option.Jobs | option.Stored | option.ForRanks,
			Usage: "put [rank@host] before each line that a rank prints",
		},
		{
			Name: "output-dir", Topic: option.Messages, Is: option.Jobs | option.Unmeasured | option.Path | option.ForRanks,
			Usage: "write what each rank prints to a file of its own in `DIR`",
		},
	}
}
