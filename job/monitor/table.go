package monitor

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mattn/go-runewidth"

	"halorun/internal/readable"
	"halorun/launcher/observe"
	"halorun/launcher/observe/progress"
	"halorun/launcher/roster"
)

// Lines returns the snapshot as text that fits the given columns and rows: the details of a single
// job, or a list of several.
func (s *Snapshot) Lines(columns, rows int) []string {
	var lines []string
	switch len(s.Jobs) {
	case 0:
		lines = []string{"no job is running"}
	case 1:
		lines = s.Jobs[0].lines(columns, rows)
	default:
		lines = s.list(columns)
	}
	lines = lines[:min(len(lines), max(rows, 0))]
	for i, line := range lines {
		lines[i] = runewidth.Truncate(line, columns, "")
	}
	return lines
}

// printable replaces control characters, since names may contain commands for the terminal.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r >= 0x7f && r < 0xa0 {
			return '?'
		}
		return r
	}, s)
}

// list returns a table with a row for each job, followed by their operations and last events.
func (s *Snapshot) list(columns int) []string {
	t := table{rows: [][]string{{"JOB", "STATE", "DONE", "TIME", "LEFT", "RANKS", "INPUT"}}, cut: 6}
	var notes []string
	for _, j := range s.Jobs {
		st := &j.standing
		done, left := "", ""
		if st.Fraction >= 0 {
			done = fmt.Sprintf("%d %%", progress.Percent(st.Fraction))
		}
		if st.Left >= 0 {
			left = clock(st.Left)
		}
		notes = append(notes, wrap(j.ID+": "+strings.Join(j.Ops, " "), columns)...)
		if changes := st.Changes(); changes != "" {
			notes = append(notes, wrap(j.ID+": "+changes, columns)...)
		}
		if j.Waiting != "" {
			notes = append(notes, wrap(j.ID+": "+j.Waiting, columns)...)
		} else if j.Last != nil {
			notes = append(notes, wrap(j.ID+": "+eventText(j.Last), columns)...)
		}
		t.rows = append(t.rows, []string{j.ID, j.State, done, clock(st.Elapsed), left, fmt.Sprint(j.Size), filepath.Base(j.Input)})
	}
	return slices.Concat(t.lines(columns), []string{""}, notes)
}

// clock formats a duration for a column of a table: minutes:seconds or hours:minutes:seconds.
func clock(d time.Duration) string {
	s := int(d.Round(time.Second) / time.Second)
	if s < 3600 {
		return fmt.Sprintf("%d:%02d", s/60, s%60)
	}
	return fmt.Sprintf("%d:%02d:%02d", s/3600, s/60%60, s%60)
}

// eventText returns the time and the text of an event.
func eventText(e *roster.Event) string {
	return e.Time.Local().Format(time.TimeOnly) + " " + e.String()
}

func (j *Job) lines(columns, rows int) []string {
	st := &j.standing
	lines := slices.Concat(
		wrap(fmt.Sprintf("job %s, %s for %s, %s, halorun %s", j.ID, j.State, progress.Duration(st.Elapsed), readable.Count(j.Size, "rank"), j.Version), columns),
		wrap(fmt.Sprintf("%s -> %s, %s", j.Input, j.Output, strings.Join(j.Ops, " ")), columns),
		[]string{st.Bar(columns)},
	)
	if changes := st.Changes(); changes != "" {
		lines = append(lines, wrap(changes, columns)...)
	}
	epoch := uint32(0)
	for _, r := range st.Ranks {
		epoch = max(epoch, r.Epoch)
	}
	event := fmt.Sprintf("epoch %d, %s", epoch, readable.Count(j.Events, "event"))
	if j.Waiting != "" {
		event += "; " + j.Waiting
	} else if j.Last != nil {
		event += "; last: " + eventText(j.Last)
	}
	lines = append(append(lines, wrap(event, columns)...), "")
	return append(lines, ranksTable(st, j.Left).fit(columns, rows-len(lines))...)
}

// ranksTable returns a table with a row for each rank, and one with their sums. The sum of the
// work includes the ranks that have left.
func ranksTable(st *progress.Standing, left []observe.Rank) table {
	work, rate := "TILES", "MP/S" // megapixels a second
	if st.Images != nil {
		work, rate = "DONE", "DONE/S"
	}
	t := table{rows: [][]string{{"RANK", "HOST", "STATE", work, rate, "CPU", "MEMORY", "SENT/S", "RECEIVED/S"}}, cut: 1}
	var sum progress.Rates
	var all, resident int64
	for i := range st.Ranks {
		r := &st.Ranks[i]
		n, done := r.Rates.Megapixels, r.Tiles
		if st.Images != nil {
			n, done = r.Rates.Images, r.Part.Images
		}
		t.rows = append(t.rows, row(roster.RankName(r.Rank.Rank), r.Host, state(r, st.Fleet), done, n, &r.Rates, r.ResidentBytes))
		sum.Add(r.Rates)
		all += done
		resident += r.ResidentBytes
	}
	for _, r := range left {
		if st.Images != nil {
			all += r.Part.Images
		} else {
			all += r.Part.Tiles
		}
	}
	if len(st.Ranks)+len(left) > 1 {
		n := sum.Megapixels
		if st.Images != nil {
			n = sum.Images
		}
		t.rows = append(t.rows, row("all", readable.Count(len(st.Hosts), "host"), "", all, n, &sum, resident))
	}
	return t
}

func row(rank, host, state string, done int64, rate float64, r *progress.Rates, resident int64) []string {
	return []string{
		rank, host, state, fmt.Sprint(done), readable.Number(rate), fmt.Sprintf("%.0f %%", 100*r.CPU), memoryText(float64(resident)),
		readable.Bytes(r.Sent), readable.Bytes(r.Received),
	}
}

// state returns whether a rank runs, arrives, drains, is silent or is lost.
func state(r *progress.Rank, hosts []observe.Host) string {
	switch {
	case r.Gone:
		return "lost"
	case r.Silent > 2*time.Second:
		return "silent " + clock(r.Silent)
	}
	for _, h := range hosts {
		if h.State != roster.StateWorking && slices.Contains(h.Ranks, r.Rank.Rank) {
			return string(h.State)
		}
	}
	return observe.Running
}

// table is text in columns. The first row has the headings.
type table struct {
	rows [][]string
	cut  int // the column that is cut if the table is too wide
}

// leastCut is the least width of the column that is cut.
const leastCut = 6

// lines returns the table, at most columns wide if its cells allow that.
func (t table) lines(columns int) []string {
	widths := make([]int, len(t.rows[0]))
	for _, row := range t.rows {
		for i, cell := range row {
			widths[i] = max(widths[i], runewidth.StringWidth(printable(cell)))
		}
	}
	width := 2 * (len(widths) - 1) // gaps
	for _, w := range widths {
		width += w
	}
	widths[t.cut] -= min(max(0, width-columns), max(0, widths[t.cut]-leastCut))
	var lines []string
	for _, row := range t.rows {
		var b strings.Builder
		for i, cell := range row {
			b.WriteString(runewidth.FillRight(runewidth.Truncate(printable(cell), widths[i], "~"), widths[i]) + "  ")
		}
		lines = append(lines, strings.TrimRight(b.String(), " "))
	}
	return lines
}

// fit returns the table in at most rows lines: it leaves out ranks before the last line.
func (t table) fit(columns, rows int) []string {
	lines := t.lines(columns)
	if len(lines) <= rows || rows < 4 {
		return lines
	}
	cut := len(lines) - rows + 1
	kept := append([]string{}, lines[:rows-2]...)
	return append(kept, fmt.Sprintf("      and %d more", cut), lines[len(lines)-1])
}

// wrap breaks a text into lines at blanks, and within words that are longer than a line.
func wrap(text string, columns int) []string {
	columns = max(columns, 2) // the widest character
	var lines []string
	line, width := "", 0
	for _, word := range strings.Fields(printable(text)) {
		w := runewidth.StringWidth(word)
		if width > 0 && width+1+w <= columns {
			line, width = line+" "+word, width+1+w
			continue
		}
		if width > 0 {
			lines = append(lines, line)
		}
		for w > columns {
			part := runewidth.Truncate(word, columns, "")
			lines = append(lines, part)
			word = word[len(part):]
			w = runewidth.StringWidth(word)
		}
		line, width = word, w
	}
	return append(lines, line)
}

// memoryText shows that some systems do not report the memory.
func memoryText(bytes float64) string {
	if bytes == 0 {
		return "-"
	}
	return readable.Bytes(bytes)
}
