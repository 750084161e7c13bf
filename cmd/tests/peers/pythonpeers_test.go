//go:build services

package peers

import (
	"cmp"
	"os"
	"testing"
)

// zarr-python, ome-zarr and TensorStore read every level of both versions as Halorun does.
func TestServiceZarr(t *testing.T) { runPeers(t, "testdata/zarrpeers.py") }

// TestFacts also holds for the Zarrs that xarray writes and reads.
func TestServiceFacts(t *testing.T) {
	checkFacts(t, cmp.Or(os.Getenv("HALORUN_TEST_PYTHON"), "python3"))
}

// xarray computes the same means and dates from an OME-Zarr as from its source, and tables have those dates.
func TestServiceXarray(t *testing.T) { runPeers(t, "testdata/xarraypeers.py") }

// pyarrow reads the same from Parquet as from CSV.
func TestServiceParquet(t *testing.T) { runPeers(t, "testdata/tablepeers.py") }

// Readers give the samples and the place of a DICOM slide, of NetCDF and of HDF5. GDAL reads Halorun's Blosc.
func TestServiceReaders(t *testing.T) {
	runWith(t, os.Getenv("HALORUN_TEST_READERS_PYTHON"), "testdata/readerpeers.py")
}

// TestDICOM also holds for the newest pydicom, with pylibjpeg.
func TestServiceDICOM(t *testing.T) {
	runWith(t, os.Getenv("HALORUN_TEST_BIOIO_PYTHON"), "testdata/dicomseries.py")
}

// Each scene of a file reaches OUTPUT through bioio.
func TestServiceBioio(t *testing.T) {
	runWith(t, os.Getenv("HALORUN_TEST_BIOIO_PYTHON"), "testdata/scenes.py")
}

func TestServiceONNXRuntime(t *testing.T) {
	runWith(t, os.Getenv("HALORUN_TEST_ONNX_PYTHON"), "testdata/pooling.py")
}

func TestServicePyTorch(t *testing.T) {
	runWith(t, os.Getenv("HALORUN_TEST_TORCH_PYTHON"), "testdata/classes.py")
}

func runPeers(t *testing.T, script string) { runWith(t, os.Getenv("HALORUN_TEST_PYTHON"), script) }
