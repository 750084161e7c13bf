package job_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"halorun/internal/raster"
	"halorun/internal/recipe"
	"halorun/job"
	"halorun/job/member"
	"halorun/launcher"
	"halorun/launcher/roster"
	"halorun/ranks"
)

// rowsModel returns the same columns in different orders and types. With args, it returns other columns for the lower
// half or for one image.
const rowsModel = `
def f(block, info):
    if info.args == "lower" and info.y >= 64 or info.args == info.name:
        return {"other": 1}
    if info.x == 32:
        return None
    row = {"x": 1, "size": block.shape[0] if info.x else 0.5, "note": None if info.y else "a,b"}
    return [dict(reversed(row.items())) if info.y else row] * 2
`

// rows runs rowsModel, and returns its table.
func (c manyCode) rows(in, args string, change func(*job.Request)) (string, error) {
	o := job.Request{
		Input: filepath.Join(c.dir, in), Output: filepath.Join(c.dir, "t.csv"), Options: ranks.Options{Split: 5000}, Python: "/usr/bin/python3", Launch: launcher.Setup{Size: 2, Policy: roster.Policy{MaxRestarts: 1}},
		Recipe: recipe.Recipe{Ops: []string{"python:file=@" + c.dir + "/model.py,block=32,returns=rows,args=" + args}, Format: raster.NoImage},
	}
	change(&o)
	defer os.Remove(o.Output)
	_, err := job.Run(c.Context(), o)
	return c.read("t.csv"), err
}

func TestReturnedRows(t *testing.T) {
	c := newManyCode(t)
	c.write("model.py", []byte(rowsModel))
	want := make(map[string]string)
	for name, side := range map[string]int{"large.ppm": 120, "small.ppm": 20} {
		b, _ := os.ReadFile(image(t, side, side))
		c.write("in/"+name, b)
		for y := 0; y < side; y += 32 {
			for x := 0; x < side; x += 32 {
				size, note := map[bool]any{true: 0.5, false: min(32, side-y)}[x == 0], map[int]string{0: `"a,b"`}[y]
				if x != 32 {
					want[name] += strings.Repeat(fmt.Sprintf("%s,%d,%d,%v,%s\n", name, x+1, y, size, note), 2)
				}
			}
		}
	}
	const header = "x,y,size,note\n"
	got, err := c.rows("in/large.ppm", "", func(o *job.Request) {
		o.Inject = []member.Injection{{What: "kill", At: "table", Rank: 1, Epoch: 1, Stage: member.AnyStage}}
	})
	if err != nil || got != header+strings.ReplaceAll(want["large.ppm"], "large.ppm,", "") {
		t.Errorf("a picture: %v\n%s", err, got)
	}
	many := func(o *job.Request) { o.Many, o.Launch.Size = new(job.Many), 1 }
	if got, err := c.rows("in", "", many); err != nil || got != "picture,"+header+want["large.ppm"]+want["small.ppm"] {
		t.Errorf("a folder: %v\n%s", err, got)
	}
	if got, err := c.rows("in/large.ppm", "lower", func(*job.Request) {}); got != "" || !job.InUserCode(err) || !strings.Contains(err.Error(), "block at x=") {
		t.Errorf("columns that differ between ranks: %v", err)
	}
	if got, err := c.rows("in", "small.ppm", many); got != "" || err == nil || !strings.Contains(err.Error(), `image "small.ppm"`) {
		t.Errorf("columns that differ between pictures: %v", err)
	}
}
