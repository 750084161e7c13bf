package kernels

import (
	"fmt"
	"strings"
	"testing"
)

// cropped returns the area of a crop, after the normalised form in which ranks get it.
func cropped(params string, in Shape) (Area, error) {
	chain, err := Parse([]string{"crop:" + params})
	if err != nil {
		return Area{}, err
	}
	if _, err := chain.Reduced(4, in); err != nil {
		return Area{}, err
	}
	return MustParse(chain.Open()...)[0].Args.cropArea(in)
}

func TestCropPercentagesAdjoin(t *testing.T) {
	for width := 10; width < 60; width++ {
		end := 0
		for x := 0; x < 100; x += 10 {
			area, err := cropped(fmt.Sprintf("x=%d%%,width=10%%", x), Shape{width, 1, 1})
			if err != nil || area.Columns.Lo != end {
				t.Fatalf("%d %% of %d: %v, %v; want a start at %d", x, width, area, err, end)
			}
			end = area.Columns.Hi
		}
		if end != width {
			t.Errorf("the parts cover %d of %d columns", end, width)
		}
	}
}

func TestCropAreas(t *testing.T) {
	for params, want := range map[string]string{
		"1:1":                                 "300x300+50+0",
		"16:9,gravity=south":                  "401x226+0+74",
		"ratio=0.5:1,gravity=right":           "150x300+251+0",
		"9999:1":                              "401x1+0+149",
		"1:1,width=100":                       "100x100+150+100",
		"200x100+0+0,ratio=1:1":               "100x100+50+0",
		"width=100,height=50%,gravity=centre": "100x150+150+75",
		"x=10%,y=-10%,width=-10%":             "321x30+40+270",
		"0.01%x100%+99.99%+0":                 "1x300+400+0",
		"x=60%,width=50%":                     "width=50% is too much",
		"x=100%":                              "outside",
		"width=-100%":                         "leaves nothing",
		"width=101%":                          "to 100%",
		"1:0":                                 "positive",
		"nan:1":                               "positive",
		"gravity=top":                         "needs ratio",
		"1:1,x=0.5%,gravity=top":              "either gravity",
		"1:1,bbox=1 2 3 4":                    "either bbox",
	} {
		a, err := cropped(params, Shape{401, 300, 1})
		got := fmt.Sprintf("%dx%d+%d+%d", a.Columns.Len(), a.Rows.Len(), a.Columns.Lo, a.Rows.Lo)
		if got != want && !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %s, %v; want %s", params, got, err, want)
		}
	}
}
