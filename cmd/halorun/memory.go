package main

import (
	"math"
	"regexp"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/machine"
)

// parseResources parses --threads, --memory and --scratch-dir.
func parseResources(c *cli.Context) (r machine.Resources, err error) {
	r.Threads, r.Scratch = c.Int("threads"), c.String("scratch-dir")
	if c.IsSet("memory") {
		r.Memory, err = parseSize("memory", c.String("memory"))
	}
	return r, err
}

// Form of sizes in bytes, for messages and as a regular expression.
const (
	sizeForm    = "a number of bytes, such as 256MiB or 2GiB"
	sizePattern = `^([0-9]+)(?:([kKmMgGtT])([iI]?[bB])?|[bB])?$`
)

// parseSize parses a size in bytes: 268435456, 256MiB and 256M are the same; 256MB is 256 million.
func parseSize(flag, s string) (int64, error) {
	m := regexp.MustCompile(sizePattern).FindStringSubmatch(s)
	if m == nil {
		return 0, wrongFlag(flag, " %q: use %s", s, sizeForm)
	}
	n, err := strconv.ParseInt(m[1], 10, 64)
	unit := int64(1024)
	if len(m[3]) == 1 {
		unit = 1000
	}
	if m[2] != "" {
		for range 1 + strings.Index("kmgt", strings.ToLower(m[2])) {
			if n > math.MaxInt64/unit {
				err = strconv.ErrRange
				break
			}
			n *= unit
		}
	}
	if err != nil {
		return 0, wrongFlag(flag, " %s is too large", s)
	}
	return n, nil
}
