package raster

import (
	"testing"

	"halorun/internal/worker"
)

func TestOnlyDICOMReaderLeavesOutNIfTI(t *testing.T) {
	for _, c := range []struct {
		reader, file string
		opens        bool
	}{{"dicom", "a.nii", false}, {"dicom", "a.nii.gz", false}, {"dicom", "IM1", true}, {"@own.py", "a.nii", true}} {
		o := Options{Reader: &worker.Reader{Name: c.reader}}
		if opens := o.ReaderFor(c.file) != nil; opens != c.opens {
			t.Errorf("reader %s opens %s: %v", c.reader, c.file, opens)
		}
	}
}
