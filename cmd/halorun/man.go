package main

import (
	"os"
	"runtime/debug"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/cmd/halorun/cmdline"
	"halorun/cmd/halorun/rulebook"
	"halorun/internal/option"
	"halorun/internal/platform"
	"halorun/kernels"
	"halorun/kernels/simd"
)

func manCommand() *cli.Command {
	return &cli.Command{
		Name: "man", Usage: "print the man page (roff)",
		Flags: cmdline.Declare([]option.Flag{{Name: "markdown", Value: false, Usage: "print Markdown"}}),
		Action: withoutArguments("man", func(c *cli.Context) error {
			if c.Bool("markdown") {
				return manPage(c.App).Markdown(c.App.Writer)
			}
			return manPage(c.App).Roff(c.App.Writer)
		}),
	}
}

func manPage(app *cli.App) *cmdline.Page {
	var resume []string
	for _, flag := range namesWith(option.OfStart) {
		resume = append(resume, cmdline.Variable(flag))
	}
	return &cmdline.Page{
		App: app, Guide: *newGuide(), Date: buildDate(),
		Description: "Halorun applies operations such as filters to images, with many processes on one or many machines. It starts identical processes, called ranks as in MPI, splits the image's " +
			"rows among them, lets them exchange rows over TCP, and writes one file. That file has the same bytes for any number of ranks. " +
			"All messages go to stderr. With --quiet, only a failed job prints a message, of one line; index also names the images that it skips.",
		Operations: operationRows(), Formats: formatRows(), Rules: rulebook.All(), Resume: resume,
		Environment: []cmdline.Row{
			{What: simd.Variable, Meaning: "forces an instruction set: go, neon, avx2 or avx512"},
			{What: "TMPDIR", Meaning: "folder for temporary copies of pipes, and for data that does not fit into memory"},
			{What: "XDG_STATE_HOME, XDG_CACHE_HOME", Meaning: "replace the folders ~/.local/state and ~/.cache in the list of files below"},
			{What: "NO_COLOR", Meaning: "if not empty, output has no colours"},
		},
		Exit: exitStatuses(),
		Files: []cmdline.Row{
			{What: "~/.local/state/halorun/jobs", Meaning: "resumable jobs"},
			{What: "~/.local/state/halorun/finished", Meaning: "receipts of finished jobs, for run --resume"},
			{What: "~/.local/state/halorun/history.db", Meaning: "the history of all jobs"},
			{What: "~/.local/state/halorun/spool", Meaning: "entries that are not in the history yet"},
			{What: "~/.local/state/halorun/run", Meaning: "sockets of running jobs and servers, for halorun top, jobs and hosts"},
			{What: "~/.local/state/halorun/tasks", Meaning: "with --cluster: where task 0 leaves its address for the other tasks"},
			{What: "~/.cache/halorun", Meaning: "on other hosts: the copy of halorun"},
			{What: "~/.cache/halorun/sent", Meaning: "the files of --send, and the environments of --python-env"},
			{What: "~/.cache/halorun/memo", Meaning: "the compressed program, and checksums of sent files; may be deleted at any time"},
			{What: "~/.cache/halorun/codec", Meaning: "compiled code for HEIC, AVIF and WebP; may be deleted at any time"},
			{What: ".NAME.halorun-*", Meaning: "next to OUTPUT: the unfinished image"},
			{What: "OUTPUT/failed.tsv", Meaning: "with many images: those that failed, and why"},
		},
		Examples: howTos(),
		SeeAlso:  "ssh(1), mpirun(1), srun(1); 'halorun ops' for the operations; README.md and docs/ in the source for the manual.",
	}
}

func operationRows() (rows []cmdline.Row) {
	for _, d := range kernels.AllDefinitions() {
		meaning := d.Doc + "; border: " + d.Border.String()
		if len(d.Aliases) > 0 {
			meaning += "; also called " + strings.Join(d.Aliases, ", ")
		}
		meaning += when(d.Short != "", "; short: "+d.Short)
		var values []string
		for _, p := range d.Params {
			values = append(values, p.Name+"="+p.DefaultText())
			meaning += ". " + p.Name + ": " + p.Describe()
		}
		what := d.Name
		if len(values) > 0 {
			what += ":" + strings.Join(values, ",")
		}
		rows = append(rows, cmdline.Row{What: what, Meaning: meaning})
	}
	return rows
}

// buildDate returns the date of the commit that this program was built from, or else of the
// program's file.
func buildDate() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			if s.Key == "vcs.time" && len(s.Value) >= len("2006-01-02") {
				return s.Value[:len("2006-01-02")]
			}
		}
	}
	st, err := os.Stat(platform.Self)
	if err != nil {
		return ""
	}
	return st.ModTime().UTC().Format("2006-01-02")
}
