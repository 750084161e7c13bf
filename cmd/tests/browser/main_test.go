// Package browser uses the pages of 'halorun serve' and 'halorun view' in Chromium.
package browser

import (
	"testing"

	"halorun/cmd/tests/harness"
)

func TestMain(m *testing.M) { harness.Run(m) }
