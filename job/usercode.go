package job

import (
	"context"
	"fmt"
	"slices"

	"halorun/internal/notice"
	"halorun/internal/platform"
	"halorun/internal/recipe"
	"halorun/job/member"
	"halorun/kernels"
	"halorun/ranks/sink"
)

// loadCode sets r.code if the chain has python or exec, and finds the files to send.
func (r *run) loadCode(ctx context.Context, chain kernels.Chain) error {
	if chain.UserCode() == nil {
		return r.scanSent(ctx)
	}
	files, err := chain.CodeFiles()
	if err != nil {
		return err
	}

	dir, _ := platform.Abs(".") // without one, the code starts where its rank does
	r.code = &member.Code{Python: r.Python, Files: files, Dir: dir, Calls: chain.UserCode()}
	for _, with := range r.Read.Partners() {
		r.code.With = append(r.code.With, with.Name)
	}
	r.code.Unused = slices.DeleteFunc(slices.Clone(r.code.With), chain.NamesPartner)
	if r.OwnThreads || r.Launch.Bind {
		r.code.Threads = r.Threads
	}

	r.report.figures.code = true
	return r.scanSent(ctx)
}

// smallPartsLimit is the size up to which an upload can use the smallest parts that S3 and Azure
// allow.
const smallPartsLimit = 48 << 30

// draftSize returns storage.Options.Size and Most for OUTPUT. Before the trial call, they allow for 16 bytes a pixel,
// and for four times the assumed size. More would make the parts of a large upload needlessly large.
func (img *image) draftSize() (size, most int64) {
	o := img.Output
	if img.Untried {
		return 0, int64(min(max(smallPartsLimit, 4*float64(o.Most()), 17*float64(o.Width)*float64(img.Rows())), 1<<62))
	}
	size, _ = img.Output.Size()
	return size, img.Output.Most()
}

// followTrial describes the image again when a rank has reported the results of the trial calls.
func (j *imageJob) followTrial(results []recipe.Kind) {
	if !j.awaitsTrial || results == nil {
		return
	}
	j.awaitsTrial = false
	img := j.img
	tried, err := img.job.DescribeAgain(img.Image, results)
	if err != nil {
		return // the ranks report it
	}

	told := func(n notice.Notice) bool { return slices.Contains(img.Input.Notices, n) }
	j.notices.ofInput(slices.DeleteFunc(slices.Clone(tried.Input.Notices), told))
	j.tried.Store(tried)
	j.record.setRows(int(tried.Rows()))

	_, most := img.draftSize()
	size, _ := tried.Output.Size()
	if err := j.Store.CheckSize(j.Output, most, size); err != nil {
		j.owner.stop(&sink.Error{Name: j.Output, Err: fmt.Errorf("%w; give type and bands of python or exec, or choose Zarr", err)})
	}
}
