// Package peers exchanges files with libraries of Python, such as GDAL, zarr and pyarrow.
package peers

import (
	"testing"

	"halorun/cmd/tests/harness"
)

func TestMain(m *testing.M) { harness.Run(m) }
