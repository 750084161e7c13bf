package recipe

import (
	"slices"

	"halorun/internal/codec/zarr"
	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/kernels"
)

// Findings has what was found out about one input and its output. Unlike a Recipe, they are in no key.
type Findings struct {
	// compute.Prepare finds these.

	// Measured and Chunks are those of raster.Info. They spare other processes the search.
	Measured *raster.Scale `json:"measured,omitempty"`
	Chunks   zarr.Found    `json:"chunks,omitempty"`
	// Crops has for each plane the crops that replace the operations trim.
	Crops [][]string `json:"crops,omitempty"`
	// Cutouts is nil unless the chain has crop:polygons.
	Cutouts *Cutouts `json:"cutouts,omitempty"`
	// Skips has the blocks that the mask leaves out.
	Skips *Skips `json:"skips,omitempty"`
	// Occupied says where the input stores pixels, if that spares work.
	Occupied *kernels.Occupied `json:"occupied,omitempty"`
	// OfTrim and OfMask are notices. Both may include some about polygons.
	OfTrim, OfMask notice.List `json:"-"`

	// Results has what user code has returned in the trial calls of compute.TryAll.
	Results []Kind `json:"results,omitempty"`
	// Lean says that the memory suffices only for the stages of kernels.Stage.Lean.
	Lean bool `json:"lean,omitempty"`
	// Parent is nil unless OUTPUT lies among the labels of an OME-Zarr.
	Parent *metadata.Parent `json:"parent,omitempty"`
	// PatchName is the name within OUTPUT after which patches are named, unless Request.Output is.
	PatchName string `json:"patch_name,omitempty"`
	// PageFiles is nil unless the job continues a stack of version 1327e39.
	PageFiles *PageFiles `json:"page_files,omitempty"`
}

// OpsOf returns the operations for a plane, in which its crops replace the operations trim.
func (q Request) OpsOf(plane int) []string {
	if q.Crops == nil {
		return q.Ops
	}
	ops, crops := slices.Clone(q.Ops), q.Crops[plane]
	for i, op := range ops {
		if len(crops) > 0 && kernels.NewRemains(op) != nil {
			ops[i], crops = crops[0], crops[1:]
		}
	}
	return ops
}
