package monitor

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"halorun/internal/rankstats"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
)

// The metrics are written by hand, in version 0.0.4 of Prometheus' text format. Prometheus' library
// would double the time that each process of a job takes to start. A test checks the metrics with
// that library's parser and linter.

// family is a metric with its samples.
type family struct {
	name, kind, help string
	samples          []sample
}

type sample struct {
	labels []string // names and values, alternating
	value  float64
}

func one(x float64, labels ...string) []sample { return []sample{{labels, x}} }

// Kinds of metrics.
const (
	gauge   = "gauge"
	counter = "counter"
)

// writeMetrics writes the metrics of a job.
func writeMetrics(w io.Writer, s *observe.Status, st *progress.Standing) error {
	return writeFamilies(w, append(jobFamilies(s, st), rankFamilies(s, st)...))
}

// writeFamilies writes metrics, and adds the common labels to each sample.
func writeFamilies(w io.Writer, all []family, common ...string) error {
	for _, f := range all {
		if len(f.samples) == 0 {
			continue
		}
		var b strings.Builder
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %s %s\n", f.name, f.help, f.name, f.kind)
		for _, x := range f.samples {
			b.WriteString(f.name)
			var labels []string
			for pair := range slices.Chunk(slices.Concat(x.labels, common), 2) {
				labels = append(labels, pair[0]+`="`+escape(pair[1])+`"`)
			}
			if len(labels) > 0 {
				b.WriteString("{" + strings.Join(labels, ",") + "}")
			}
			b.WriteString(" " + strconv.FormatFloat(x.value, 'g', -1, 64) + "\n")
		}
		if _, err := io.WriteString(w, b.String()); err != nil {
			return err
		}
	}
	return nil
}

// escape escapes the value of a label.
func escape(s string) string {
	return strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(strings.ToValidUTF8(s, "\uFFFD"))
}

func jobFamilies(s *observe.Status, st *progress.Standing) []family {
	state := family{"halorun_job_state", gauge, "1 for the current state of the job, 0 for all other states.", nil}
	for _, name := range observe.States() {
		x := 0.0
		if name == s.State {
			x = 1
		}
		state.samples = append(state.samples, sample{[]string{"state", name}, x})
	}
	all := []family{
		{"halorun_job_info", gauge, "Description of the job in its labels; the value is always 1.", one(1, "job_id", s.ID, "run", s.Run, "version", s.Version, "input", s.Input, "output", s.Output, "ops", strings.Join(s.Ops, " "))},
		state,
		{"halorun_job_start_time_seconds", gauge, "Start time of the job, in seconds since 1970.", one(seconds(s.Began))},
		{"halorun_job_ranks", gauge, "Number of ranks.", one(float64(s.Size))},
		{"halorun_job_events_total", counter, "Events such as lost ranks, changes of hosts and suspensions.", one(float64(s.Events))},
		{"halorun_job_input_pixels", gauge, "Pixels of INPUT; 0 for a batch of images.", one(float64(s.Image.Width) * float64(s.Image.Height))},
	}
	all = append(all, hostFamilies(s.Fleet)...)
	if st.Fraction >= 0 {
		all = append(all, family{"halorun_job_progress_ratio", gauge, "Finished part of the job, from 0 to 1.", one(st.Fraction)})
	}
	if p := s.Images; p != nil {
		all = append(all,
			family{"halorun_pictures_total", counter, "Finished images by outcome; resumed ones were done by an earlier attempt.", []sample{
				{[]string{"outcome", "done"}, float64(p.Done)}, {[]string{"outcome", "failed"}, float64(p.Failed)}, {[]string{"outcome", "resumed"}, float64(p.Resumed)},
			}},
			family{"halorun_pictures_listed", gauge, "Images found so far.", one(float64(p.All))})
	}
	epoch := uint32(0)
	for _, r := range st.Ranks {
		epoch = max(epoch, r.Epoch)
	}
	return append(all, family{"halorun_job_epoch", gauge, "Epoch of the ranks; it rises when a rank is lost, joins or leaves.", one(float64(epoch))})
}

// hostFamilies returns the metrics of hosts.
func hostFamilies(hosts []observe.Host) []family {
	if len(hosts) == 0 {
		return nil
	}
	counts := family{"halorun_job_hosts", gauge, "Number of hosts in each state.", nil}
	states := family{"halorun_host_state", gauge, "1 for the current state of the host.", nil}
	for _, state := range roster.HostStates() {
		var names []string
		for _, h := range hosts {
			if h.State == state {
				names = append(names, h.Name)
			}
		}
		counts.samples = append(counts.samples, one(float64(len(names)), "state", string(state))...)
		slices.Sort(names)
		for _, name := range slices.Compact(names) { // hosts may differ only in user or port
			states.samples = append(states.samples, one(1, "host", name, "state", string(state))...)
		}
	}
	return []family{counts, states}
}

// steps returns the names of rankstats.Seconds.Steps.
func steps() []string {
	return []string{"start", "read", "scatter", "halo", "compute", "checkpoint", "gather", "write"}
}

// rankFamilies returns the metrics of ranks. Counters are sums over all members that had the rank,
// so that they never fall.
func rankFamilies(s *observe.Status, st *progress.Standing) []family {
	sums := make(map[int]rankstats.Part)
	restarts := make(map[int]int)
	add := func(rank int, p rankstats.Part) {
		sum := sums[rank]
		sum.Add(&p.Report)
		sum.Computed += p.Computed
		sum.Images += p.Images
		sum.CPUSeconds += p.CPUSeconds
		sums[rank] = sum
	}
	for i := range s.Lost {
		add(s.Lost[i].Rank, s.Lost[i].Part)
		restarts[s.Lost[i].Rank]++
	}
	for _, r := range st.Ranks {
		add(r.Rank.Rank, r.Part)
	}
	f := []family{
		{"halorun_rank_tiles_total", counter, "Tiles computed by the rank.", nil},
		{"halorun_rank_tiles_restored_total", counter, "Tiles restored from a checkpoint instead of computed.", nil},
		{"halorun_rank_rows_total", counter, "Rows computed by the rank, in all stages.", nil},
		{"halorun_rank_pictures_total", counter, "Images of a batch that the rank has finished.", nil},
		{"halorun_rank_sent_bytes_total", counter, "Bytes sent to other ranks.", nil},
		{"halorun_rank_received_bytes_total", counter, "Bytes received from other ranks.", nil},
		{"halorun_rank_cpu_seconds_total", counter, "Processor time used by the rank.", nil},
		{"halorun_rank_restarts_total", counter, "Times that a new process has replaced the rank.", nil},
		{"halorun_rank_resident_memory_bytes", gauge, "Resident memory of the rank.", nil},
		{"halorun_rank_silent_seconds", gauge, "Time since the last report of the rank.", nil},
		{"halorun_rank_step_seconds_total", counter, "Time that the rank spent in each step, including waits, summed over its threads.", nil},
	}
	for _, r := range st.Ranks {
		if r.Gone {
			continue
		}
		sum := sums[r.Rank.Rank]
		labels := []string{"rank", roster.RankName(r.Rank.Rank), "host", r.Host}
		for i, x := range []float64{
			float64(sum.Tiles), float64(sum.TilesRestored), float64(sum.Computed), float64(sum.Images), float64(sum.BytesSent), float64(sum.BytesReceived),
			sum.CPUSeconds, float64(restarts[r.Rank.Rank]), float64(r.ResidentBytes), r.Silent.Seconds(),
		} {
			f[i].samples = append(f[i].samples, sample{labels, x})
		}
		last := &f[len(f)-1]
		for i, step := range steps() {
			last.samples = append(last.samples, sample{append([]string{"step", step}, labels...), *sum.Seconds.Steps()[i]})
		}
	}
	return f
}

func seconds(t time.Time) float64 { return float64(t.UnixMilli()) / 1000 }
