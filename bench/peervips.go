package bench

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"halorun/kernels"
)

// vipsSteps are operations of libvips, with the arguments that the program vips expects after the
// names of its input and output.
type vipsSteps struct {
	steps [][]string
	files map[string]string // contents of matrix files, by name
	notes []string
}

// forVips translates operations. canny has additional arguments for vips canny.
func forVips(calls []peerCall, canny ...string) (vipsSteps, error) {
	v := vipsSteps{files: map[string]string{}}
	for _, call := range calls {
		if err := v.add(call, canny); err != nil {
			return vipsSteps{}, err
		}
	}
	return v, nil
}

func (v *vipsSteps) step(args ...string) { v.steps = append(v.steps, args) }

// more adds arguments to the last step.
func (v *vipsSteps) more(args ...string) {
	last := &v.steps[len(v.steps)-1]
	*last = append(*last, args...)
}

func (v *vipsSteps) note(text string) {
	for _, n := range v.notes {
		if n == text {
			return
		}
	}
	v.notes = append(v.notes, text)
}

func (v *vipsSteps) gray() { v.step("colourspace", "b-w") }

// matrix adds a matrix file in vips' format, and returns its name. In rows, commas separate entries
// and semicolons rows.
func (v *vipsSteps) matrix(rows string, scale int) string {
	lines := strings.Split(rows, ";")
	name := fmt.Sprintf("vips%d.mat", len(v.files))
	v.files[name] = fmt.Sprintf("%d %d %d 0\n%s\n", strings.Count(lines[0], ",")+1, len(lines), scale,
		strings.ReplaceAll(strings.ReplaceAll(rows, ",", " "), ";", "\n"))
	return name
}

func (v *vipsSteps) convolve(rows string, divisor int) {
	v.step("conv", v.matrix(rows, divisor), "--precision", "integer")
}

func (v *vipsSteps) rank(width, height, index int) {
	v.step("rank", fmt.Sprint(width), fmt.Sprint(height), fmt.Sprint(index))
}

func (v *vipsSteps) blur(sigma float64) {
	v.step("gaussblur", number(sigma))
	v.note("vips gaussblur takes only a standard deviation, and uses a smaller window")
}

// add adds the steps for an operation. Each operation is a separate case.
func (v *vipsSteps) add(call peerCall, canny []string) error {
	a := call.Args
	switch name := call.Def.Name; name {
	case "gray":
		v.gray()
		v.note("vips colourspace uses other weights for the colours")
	case "invert":
		v.step("invert")
	case "blur":
		v.blur(sigmaOf(call))
	case "edges":
		v.step(append([]string{"canny"}, canny...)...)
		v.note("vips canny is a different, cheaper operation: it blurs and thins the gradient, without hysteresis")
	case "sharpen":
		v.blur(1.1)
		v.convolve(sharpenKernel, 1)
	case "brightness-contrast":
		v.step("linear", number(a.Float("alpha")), number(a.Float("beta")), "--uchar")
	case "red", "green", "blue":
		k := keeps(name)
		v.step("linear", fmt.Sprintf("%d %d %d", k[0], k[1], k[2]), "0 0 0", "--uchar")
	case "emboss":
		v.convolve(embossKernel, 1)
	case "conv":
		k, ok := kernelOf(call)
		if !ok {
			return needs{"conv except with whole numbers and delta=0"}
		}
		v.convolve(k.text(";"), k.divisor)
	case "box":
		n := a.Int("size")
		v.step("convsep", v.matrix(strings.TrimSuffix(strings.Repeat("1,", n), ","), n), "--precision", "integer")
	case "median":
		n := a.Int("size")
		v.rank(n, n, n*n/2)
	case "erode", "dilate", "open", "close":
		if shape := a.Text("shape"); shape != "rectangle" {
			return needs{"morphology with shape=" + shape}
		}
		width, height := rectangle(call)
		least, greatest := 0, width*height-1
		for _, index := range map[string][]int{"erode": {least}, "dilate": {greatest}, "open": {least, greatest}, "close": {greatest, least}}[name] {
			v.rank(width, height, index)
		}
	case "threshold":
		if a.Text("type") != "binary" || a.Int("max") != 255 {
			return needs{"threshold except with type=binary and max=255"}
		}
		v.gray()
		v.step("relational_const", "more", number(a.Float("value")))
	case "equalize":
		v.gray()
		v.step("hist_equal")
	case "autocontrast":
		if a.Float("cutoff") != 0 {
			return needs{"autocontrast with a cutoff"}
		}
		v.step("scale")
	case "gamma":
		v.step("gamma", "--exponent", number(a.Float("value")))
	case "sepia":
		v.step("recomb", v.matrix(sepiaMatrix, 1))
		v.step("cast", "uchar")
	default:
		return v.place(call)
	}
	return nil
}

// vipsFilters are the kernels of vips resize.
var vipsFilters = map[string]string{"linear": "linear", "cubic": "cubic", "lanczos3": "lanczos3", "nearest": "nearest", "nearest-exact": "nearest"}

// place adds the steps for an operation that moves pixels.
func (v *vipsSteps) place(call peerCall) error {
	a, width, height := call.Args, fmt.Sprint(call.out.Width), fmt.Sprint(call.out.Height)
	x, y := int(call.place[2]), int(call.place[5])
	switch call.Def.Name {
	case "resize":
		across, down := float64(call.out.Width)/float64(call.in.Width), float64(call.out.Height)/float64(call.in.Height)
		filter := vipsFilters[a.Text("filter")]
		switch {
		case a.Text("filter") == "area" && across <= 1 && down <= 1:
			v.step("shrink", exact(1/across), exact(1/down))
		case filter == "" || a.Text("light") == "linear":
			return needs{"resize with filter=lanczos4 or light=linear, and enlarges without filter=area"}
		default:
			v.step("resize", exact(across), "--vscale", exact(down), "--kernel", filter)
		}
	case "thumbnail":
		if a.Text("filter") != "lanczos3" || len(v.steps) > 0 {
			return needs{"thumbnail with another filter or after other operations"}
		}
		v.step("thumbnail", width, "--height", height)
		if a.Text("fill") != "" {
			v.more("--crop", "centre")
		}
		if a.Text("light") == "linear" {
			v.more("--linear")
		}
	case "crop":
		v.step("crop", fmt.Sprint(x), fmt.Sprint(y), width, height)
	case "border":
		extend := map[string]string{"constant": "background", "replicate": "copy", "reflect": "mirror", "wrap": "repeat"}[a.Text("type")]
		if extend == "" {
			return needs{"border with type=" + a.Text("type")}
		}
		v.step("embed", fmt.Sprint(-x), fmt.Sprint(-y), width, height, "--extend", extend, "--background", colour(call, " "))
	case "flip":
		v.step("flip", map[string]string{"x": "horizontal", "y": "vertical"}[a.Text("axis")])
	case "transpose":
		v.step("rot", "d90")
		v.step("flip", "horizontal")
	case "rotate", "affine":
		if angle := a.Float("angle"); call.Def.Name == "rotate" && math.Mod(angle, 90) == 0 {
			v.step("rot", fmt.Sprintf("d%g", math.Mod(angle+360, 360)))
			return nil
		}
		m := inverse(call.place)
		// vips counts from the middle of the first pixel, a Placement from its corner
		x, y := m[2]+(m[0]+m[1]-1)/2, m[5]+(m[3]+m[4]-1)/2
		v.step("affine", fmt.Sprintf("%v %v %v %v", m[0], m[1], m[3], m[4]), "--odx", exact(x), "--ody", exact(y),
			"--oarea", "0 0 "+width+" "+height, "--background", colour(call, " "))
	default:
		return lacks(call)
	}
	return nil
}

// inverse returns how the input lies on the result.
func inverse(p kernels.Placement) kernels.Placement {
	d := p[0]*p[4] - p[1]*p[3]
	return kernels.Placement{
		p[4] / d, -p[1] / d, (p[1]*p[5] - p[4]*p[2]) / d,
		-p[3] / d, p[0] / d, (p[3]*p[2] - p[0]*p[5]) / d,
	}
}

// pipeline returns the command that runs all steps in one process, which keeps no image between
// them.
func (v vipsSteps) pipeline(j *peerJob, python, output string) plan {
	p := v.common(j)
	args := []string{python, "vips.py", j.input, output + j.vipsOptions()}
	for i, step := range v.steps {
		if i > 0 {
			args = append(args, ",")
		}
		args = append(args, step...)
	}
	p.commands = [][]string{args}
	return p
}

// processes returns a command of the program vips for each step. Images between them are in vips'
// own format.
func (v vipsSteps) processes(j *peerJob, output string) plan {
	p := v.common(j)
	in := j.input
	for i, step := range v.steps {
		out := fmt.Sprintf("vips%d.v", i)
		if i == len(v.steps)-1 {
			out = output + j.vipsOptions()
		}
		p.commands = append(p.commands, append([]string{"vips", step[0], in, out}, step[1:]...))
		in = out
	}
	if len(v.steps) > 1 {
		p.notes = append(p.notes, "vips runs a process for each operation, with files between them; a python3 with ctypes would run them in one")
	}
	return p
}

// thumbnailer returns the command of vipsthumbnail for a job that only makes a thumbnail.
func (j *peerJob) thumbnailer(output string) (plan, error) {
	v, err := forVips(j.calls)
	if err != nil {
		return plan{}, err
	}
	args := []string{"vipsthumbnail", j.input, "--size", fmt.Sprintf("%dx%d", j.out.Width, j.out.Height), "--output", output + j.vipsOptions()}
	if j.calls[0].Args.Text("fill") != "" {
		args = append(args, "--smartcrop", "centre")
	}
	if j.calls[0].Args.Text("light") == "linear" {
		args = append(args, "--linear")
	}
	p := v.common(j)
	p.commands = [][]string{args}
	return p, nil
}

func (v vipsSteps) common(j *peerJob) plan {
	return plan{files: maps.Clone(v.files), notes: slices.Clone(v.notes), env: []string{fmt.Sprintf("VIPS_CONCURRENCY=%d", j.ranks)}}
}

func (j *peerJob) vipsOptions() string {
	switch {
	case j.format == "jpeg":
		return fmt.Sprintf("[Q=%d,subsample_mode=on]", peerQuality)
	case j.format == "png":
		return fmt.Sprintf("[compression=%d]", peerCompression)
	case j.format == "tiff" && 3*j.outputPixels > 4e9:
		return "[bigtiff]"
	}
	return ""
}
