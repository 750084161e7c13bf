package bench

import (
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"halorun/kernels"
)

// peerPrograms are programs as a Python user would write them.
//
//go:embed peers/*.py
var peerPrograms embed.FS

// pythonOp is an operation in job.json, which the programs in peers read.
type pythonOp struct {
	Name string         `json:"name"`
	Args map[string]any `json:"args"`
	Halo int            `json:"halo"` // rows that it reads above and below a row
	Size [2]int         `json:"size"` // width and height of the result
}

// writePythonPeers writes the programs and their job.json into the folder.
func (j *peerJob) writePythonPeers(dir string) error {
	entries, err := peerPrograms.ReadDir("peers")
	if err != nil {
		return err
	}
	for _, e := range entries {
		text, err := peerPrograms.ReadFile("peers/" + e.Name())
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, e.Name()), text, 0o644); err != nil {
			return err
		}
	}
	ops := make([]pythonOp, len(j.calls))
	for i, call := range j.calls {
		ops[i] = pythonOp{call.Def.Name, argumentsOf(call.Call), call.halo, [2]int{call.out.Width, call.out.Height}}
	}
	job, err := json.Marshal(map[string]any{"ops": ops, "threads": j.ranks, "channels": j.shape.Channels, "quality": peerQuality, "compression": peerCompression})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "job.json"), job, 0o644)
}

// argumentsOf returns a call's parameters with their JSON types.
func argumentsOf(call kernels.Call) map[string]any {
	args := map[string]any{}
	for _, p := range call.Def.Params {
		switch p.Kind {
		case kernels.KindInt:
			args[p.Name] = call.Args.Int(p.Name)
		case kernels.KindFloat:
			args[p.Name] = call.Args.Float(p.Name)
		case kernels.KindBool:
			args[p.Name] = call.Args.Bool(p.Name)
		default:
			args[p.Name] = call.Args.Text(p.Name)
		}
	}
	return args
}

// openCVHas returns an error if OpenCV lacks an operation. peers/operations.py has the others.
func openCVHas(chain kernels.Chain) error {
	for _, call := range chain {
		if call.Def.Name == "autocontrast" && call.Args.Float("cutoff") != 0 {
			return needs{"autocontrast with a cutoff"}
		}
		if call.Def.Name == "keypoints" {
			return needs{"keypoints like Halorun's"} // its ORB finds other corners
		}
	}
	return nil
}

func (j *peerJob) planOpenCV(python, output string) (plan, error) {
	return plan{commands: [][]string{{python, "opencv.py", "job.json", j.input, output}}, env: []string{imageLimit}}, openCVHas(j.chain)
}

// imageLimit raises OpenCV's limit of 2^30 pixels.
const imageLimit = "OPENCV_IO_MAX_IMAGE_PIXELS=1099511627776"

func (j *peerJob) planMPI(python string, mpirun []string, output string) (plan, error) {
	notes := []string{}
	for _, call := range j.calls {
		switch {
		case call.halo < 0:
			return plan{}, fmt.Errorf("works band by band, but %s moves rows", call.Def.Name)
		case call.Def.Name == "edges":
			if j.ranks > 1 {
				notes = append(notes, "mpi4py + OpenCV finds edges band by band, so that an edge may end at the border of a rank's rows")
			}
		case call.Def.Global:
			return plan{}, fmt.Errorf("works band by band, but %s needs the whole image", call.Def.Name)
		}
	}
	command := append(append([]string{}, mpirun...), python, "mpi4py_cv.py", "job.json", j.input, output, fmt.Sprint(j.ranks))
	return plan{commands: [][]string{command}, notes: notes, env: []string{imageLimit,
		"OMPI_ALLOW_RUN_AS_ROOT=1", "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1"}}, openCVHas(j.chain)
}
