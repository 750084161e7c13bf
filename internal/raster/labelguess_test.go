package raster

import (
	"testing"

	"halorun/kernels/dtype"
)

func TestLabelsAreRecognisedByTheirSamples(t *testing.T) {
	const disguised = "labels with a scale, -1 or a mask"
	const noise = "0 9 30 4 70 12 50 21 80 33 60 2 90 41 25 99 17 64"
	const blocks = "0 0 9 9 30 30 4 4 70 70 12 12 50 50 21 21 80 80 33 33 60 60 2 2 90 90 41 41 25 25 99 99 17 17 64 64"
	const slope = "0 0 1 1 2 2 3 3 4 4 5 5 6 6 7 7 8 8 9 9 10 10 11 11 12 12 13 13 14 14 15 15 16 16 17 17"
	twice := func(plane string) string { return plane + " | " + plane }
	checkReadings(t, tinyFiles{
		"few.nii":      tinyScan{samples: twice("0 1 5")},
		"noise.nii":    tinyScan{samples: twice(noise)},
		"blocks.nii":   tinyScan{samples: twice(blocks)},
		"slope.nii":    tinyScan{samples: twice(slope)},
		"late.nii":     tinyScan{samples: "0 1 5 | 0 1 0.5", kind: dtype.Float32},
		"nan.nii":      tinyScan{samples: twice("0 1 nan"), kind: dtype.Float32},
		"void.nii":     tinyScan{samples: twice("nan nan nan"), kind: dtype.Float32},
		"minus.nii":    tinyScan{samples: twice("0 -1 5"), kind: dtype.Int16},
		"negative.nii": tinyScan{samples: twice("0 -2 5"), kind: dtype.Int16},
		"scaled.nii":   tinyScan{samples: twice("0 127 255"), scale: 1. / 128},
		"small.nii":    tinyScan{samples: twice("0 127 128"), scale: 1. / 128},
		"marked.nii":   tinyScan{samples: twice("0 1 5"), labels: true},
		"rgb.nii":      tinyScan{samples: twice("0,0,0 1,1,1")},
		"two.tif":      tinyTIFF{samples: twice("0,0 1,1")},
		"alpha.tif":    tinyTIFF{samples: twice("-5,0 1,9"), kind: dtype.Int16, alpha: true},
	}, []readingCase{
		{of: "voxels few.nii", want: twice("0 1 5"), states: "labels=true", faults: true},
		{of: "voxels noise.nii", want: twice(noise), states: "labels=false"},
		{of: "voxels blocks.nii", want: twice(blocks), states: "labels=true"},
		{of: "voxels slope.nii", want: twice(slope), states: "labels=false"},
		{of: "voxels late.nii", want: "0 1 5 | 0 1 0.5", states: "labels=false"},
		{of: "voxels nan.nii", want: twice("0 1 _"), states: "labels=true", corrections: disguised},
		{of: "voxels void.nii", want: twice("_ _ _"), states: "labels=false"},
		{of: "voxels minus.nii", want: twice("0 -1 5"), states: "labels=true", corrections: disguised},
		{of: "voxels negative.nii", want: twice("0 -2 5"), states: "labels=false"},
		{of: "voxels negative.nii nodata=-2", want: twice("0 _ 5"), states: "labels=true", corrections: disguised},
		{of: "voxels negative.nii nodata=5", want: twice("0 -2 _"), states: "labels=false"},
		{of: "voxels scaled.nii", want: twice("0 127 255"), states: "labels=true", corrections: disguised},
		{of: "voxels scaled.nii unscale", want: twice("0 0.9921875 1.9921875"), states: "labels=true", corrections: disguised},
		{of: "voxels small.nii", want: twice("0 127 128"), states: "labels=false"},
		{of: "voxels marked.nii", want: twice("0 1 5"), states: "labels=false"},
		{of: "voxels rgb.nii", want: twice("0,0,0 1,1,1"), states: "labels=false"},
		{of: "voxels two.tif", want: twice("0,0 1,1"), states: "labels=false"},
		{of: "voxels alpha.tif", want: twice("_ 1"), states: "labels=true", corrections: disguised},
		{of: "voxels late.nii with=few.nii", want: "0+0 1+1 5+5 | 0+0 1+1 0.5+5", states: "labels=false partner-labels=true", faults: true},
		{of: "voxels few.nii with=late.nii", want: "0+0 1+1 5+5 | 0+0 1+1 5+0.5", states: "labels=true partner-labels=false"},
	})
}
