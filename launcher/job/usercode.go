package job

import (
	"os"
	"slices"

	"halorun/kernels"
	"halorun/launcher/member"
	"halorun/ranks/worker"
)

// loadCode sets r.code if the operations have python or exec.
func (r *run) loadCode(ops []string) error {
	if len(ops) == 0 {
		return nil
	}
	chain, err := kernels.Parse(ops)
	if err != nil || chain.UserCode() == nil {
		return err
	}
	files := make(map[string][]byte)
	for _, code := range slices.DeleteFunc(chain.UserCode(), func(u kernels.UserCode) bool { return u.Path == "" }) {
		if files[code.Sum], err = os.ReadFile(code.Path); err != nil {
			return err
		}
	}
	r.code = &member.Code{Config: worker.Config{Python: r.Python, Files: files}}
	if r.OwnThreads || r.Launch.Bind {
		r.code.Threads = r.Threads
	}
	return nil
}
