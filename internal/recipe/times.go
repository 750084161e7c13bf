package recipe

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"halorun/internal/lazy"
	"halorun/internal/option"
)

var clockTime = lazy.Regexp(`^(?:(\d+):)?(\d+):([0-5]\d(?:\.\d+)?)$`)

// parseDuration reads 1m30s, 5min, 10d or 1:30. The result is negative for any other text.
func parseDuration(s string) time.Duration {
	s = strings.Replace(strings.TrimSpace(s), "min", "m", 1)
	s = clockTime().ReplaceAllString(s, "0${1}h${2}m${3}s")
	if days, err := strconv.ParseFloat(strings.TrimSuffix(s, "d"), 64); err == nil && strings.HasSuffix(s, "d") {
		s = fmt.Sprintf("%fs", days*24*60*60)
	}
	d, err := time.ParseDuration(s)
	if err != nil {
		return -1
	}
	return d
}

func parseEvery(r *Recipe, s string) error {
	c := &r.Read.Times
	c.Every, _ = strconv.Atoi(strings.TrimSpace(s)) // 0 for a duration
	c.Interval = max(0, parseDuration(s))
	if c.Interval == 0 && (c.Every < 1 || c.Every > maxPlanes) {
		return option.Errorf("every", " %.20q: use a number of frames such as 5, or a duration such as 0.5s, 2m, 1h or 7d", s)
	}
	return nil
}

func everyText(r *Recipe) string {
	switch c := r.Read.Times; {
	case c.Every > 0:
		return strconv.Itoa(c.Every)
	case c.Interval > 0:
		return c.Interval.String()
	}
	return ""
}

func parseTime(r *Recipe, s string) error {
	c := &r.Read.Times
	from, to, isRange := strings.Cut(s, "-")
	c.From, c.To = parseDuration(cmp.Or(from, "0")), parseDuration(cmp.Or(to, "0"))
	switch {
	case !isRange || from+to == "" || min(c.From, c.To) < 0:
		return option.Errorf("time", " %.40q: use FROM-TO since the first frame, with units, such as 10s-1m30s, 1:30-2:00 or 10m-", s)
	case to != "" && c.To <= c.From:
		return option.Errorf("time", " %.40q: the range must end after it begins", s)
	}
	return nil
}

func timeText(r *Recipe) string {
	switch c := r.Read.Times; {
	case c.To > 0:
		return fmt.Sprintf("%v-%v", c.From, c.To)
	case c.From > 0:
		return fmt.Sprintf("%v-", c.From)
	}
	return ""
}

func parseRate(s string) (float64, error) {
	above, below, isFraction := strings.Cut(strings.TrimSpace(s), "/")
	rate, _ := strconv.ParseFloat(above, 64)
	if isFraction {
		seconds, _ := strconv.ParseFloat(below, 64)
		rate /= seconds
	}
	if !(rate >= 0.01 && rate <= 1000) {
		return 0, option.Errorf("fps", " %.20q: use 0.01 to 1000 frames a second, such as 30, 12.5 or 30000/1001", s)
	}
	return rate, nil
}
