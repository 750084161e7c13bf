//go:build posix || !linux

package platform

import (
	"time"
)

// POSIX has none of these hints, and cannot bind a process to CPUs.

func UseHugePages([]byte)              {}
func ReleaseCode()                     {}
func ResetMaxRSS()                     {}
func SetTimerSlack(time.Duration)      {}
func SetTimeSlice(time.Duration)       {}
func Cores() [][]int                   { return nil }
func (c Child) StartBound([]int) error { return c.Start() }
