//go:build services

package main

import (
	"os"
	"testing"
)

// The script for video also holds for the newest PyAV.
func TestServiceNewestPyAV(t *testing.T) {
	runScripts(t, "videosegments", os.Getenv("HALORUN_TEST_BIOIO_PYTHON"))
}
