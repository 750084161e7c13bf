package worker

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/npy"
	"halorun/kernels"
	"halorun/kernels/dtype"
)

// blockWithPartners has 2×1 pixels: the block is 1 2, dark is 3 4 with nodata 4, and flat is 50 0 with alpha 9 0.
func blockWithPartners() Block {
	return Block{Height: 1, Width: 2, Bands: 1, Samples: []byte{1, 2, 3, 0, 4, 0, 50, 0, 9, 0}, With: kernels.Partners{
		{Name: "dark", Pixel: kernels.Pixel{Type: dtype.Uint16, Nodata: "4"}, Bands: 1},
		{Name: "flat", Pixel: kernels.Pixel{Alpha: true}, Bands: 1},
	}}
}

const signatures = `import functools
def mix(b, dark, flat):
    assert (dark.dtype, flat.dtype, dark.shape, flat.shape) == ("u2", "u1", b.shape, b.shape)
    return (b + 10 * dark + flat).astype("u1")
def wraps(f):
    return functools.wraps(f)(lambda *args, **kwargs: f(*args, **kwargs))
def swapped(b, flat, dark): return mix(b, dark, flat)
def info_first(b, info, dark, flat):
    about = info.partners
    assert (about["dark"].nodata, about.flat.nodata) == (4, None)
    assert about.dark.missing.tolist() == about.flat.missing.tolist() == [[False, True]]
    return mix(b, dark, flat)
def by_place(b, dark, gain=1, flat=None, info=None, /): return gain * info_first(b, info, dark, flat)
def by_keyword(b, *, flat, dark=None, other=5): return mix(b, dark, flat)
def any_name(b, **others): return mix(b, **others)
decorated = wraps(info_first)
only_args = functools.wraps(swapped)(lambda *args: swapped(*args))
unnamed = lambda *args, **kwargs: mix(*args, **kwargs)
injected = functools.wraps(mix)(lambda b, **kwargs: mix(b, kwargs["dark"], kwargs["flat"]))
partial = functools.partial(lambda model, b, dark, flat, size: mix(b, dark, flat), None, size=2)
class Model:
    def __call__(self, b, flat, dark): return mix(b, dark, flat)
model = Model()
def only_flat(b, info, flat):
    assert list(info.partners) == ["flat"]
    return b + flat
def block_is_dark(dark, **others): return dark + others.pop("flat") + len(others)
def needs_more(b, dark, flat, bias): pass
filled = wraps(needs_more)
`

func TestFunctionsTakePartnersByName(t *testing.T) {
	t.Parallel()
	p := newPool(t)
	code := python(t, p, signatures)
	for code.Function = range strings.FieldsSeq("mix swapped info_first by_place by_keyword any_name decorated only_args unnamed injected partial model") {
		if got, err := call(t, p, code, blockWithPartners()); err != nil || !bytes.Equal(got, []byte{81, 42}) {
			t.Errorf("%s: %v, %v", code.Function, got, err)
		}
	}
	for _, code.Function = range []string{"only_flat", "block_is_dark"} {
		got := make([]byte, 2)
		returned, err := p.Call(t.Context(), code, []Block{blockWithPartners()}, [][]byte{got})
		if err != nil || !bytes.Equal(got, []byte{51, 2}) || !slices.Equal(returned[0].Ignored, []string{"dark"}) {
			t.Errorf("%s: %v, %+v, %v", code.Function, got, returned, err)
		}
	}

	p.config.With = []string{"dark", "flat"}
	for _, c := range []struct{ functions, without, unused, want string }{
		{"mix", "", "dark flat", ""},
		{"filled", "", "dark flat", ""},
		{"only_flat", "", "flat", ""},
		{"only_flat any_name", "", "dark flat", ""},
		{"only_flat", "", "dark flat", "--with dark: no function"},
		{"any_name", "flat", "dark flat", "--with flat: no function"},
		{"mix needs_more", "", "flat", "model.py:needs_more: the function needs its parameter bias; add --with bias=FILE"},
		{"mix", "flat", "", "remove it from without="},
		{"mix", "fat", "", `without="fat"`},
	} {
		var all []kernels.UserCode
		for code.Function = range strings.FieldsSeq(c.functions) {
			code.Without = c.without
			all = append(all, code)
		}
		p.config.Unused = strings.Fields(c.unused)
		err := p.Start(t.Context(), all)
		if (c.want != "") != errors.As(err, new(*PartnerError)) || c.want == "" && err != nil || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestProgramsGetPartnersInOrder(t *testing.T) {
	t.Parallel()
	p, b := newPool(t), blockWithPartners()
	before := len(npy.Begin(dtype.Uint8, 1, 2, 1)) + 2 + len(npy.Begin(dtype.Uint16, 1, 2, 1)) + 4
	last := command(fmt.Sprintf(`dd bs=1 count=%d status=none >/dev/null; grep -q '"flat":{[^}]*"index":2' $HALORUN_INFO && head -c %d`,
		before, len(npy.Begin(dtype.Uint8, 1, 2, 1))+2))
	for range 3 {
		if got, err := call(t, p, last, b); err != nil || !bytes.Equal(got, []byte{50, 0}) {
			t.Fatalf("got %v, %v", got, err)
		}
	}
	_, err := call(t, p, command("cat"), b)
	wantError[*Error](t, err, "3 arrays", "--with")
}
