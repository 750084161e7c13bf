package recipe

import (
	"slices"
	"strings"
	"testing"

	"halorun/internal/codec/metadata"
	"halorun/internal/codec/pyramid"
	"halorun/internal/codec/samples"
	"halorun/internal/raster"
	"halorun/kernels"
)

// switches are what readers got before the policy.
type switches struct {
	keeps, respects, heeds, keepsAll, floats, flags, objects, picks, measures, indexes, classes bool
	refuses, clear, mayKeepAlpha, holdsAlpha, alphaByDefault                                    bool
	mask                                                                                        samples.MaskRule
	leastBands                                                                                  int
}

func formerSwitches(r Recipe, chain kernels.Chain) (s switches) {
	o, format := r.Read, r.alphaHolder()
	before, objects := chain.BeforeLabels()
	masks := objects && len(before.UserCode()) == 0
	s.keepsAll, s.objects, s.classes = r.keepsAll(chain), objects, objects && before.KeepsIndexes()
	s.holdsAlpha = format == "" || raster.HoldsAlpha(format)
	s.mayKeepAlpha = s.holdsAlpha || r.flattensLast(chain) != nil || masks && o.Background == nil
	switch {
	case s.keepsAll:
		s.heeds = true
	case objects:
		s.heeds = masks
	case r.Format == "":
		s.heeds = r.Asked() && r.holder() == ""
	default:
		s.heeds = r.InChunks() && raster.Named(format).Writes.AnyBands
	}
	planes, _ := r.planes(chain)
	holds := raster.Named(r.holder()).Writes
	onlyBytes := r.holder() != "" && holds.Types == nil
	s.keeps = s.heeds && !onlyBytes || o.Nodata != "" || o.Project != "" || chain.KeepsDepth()
	keepsIndexes := chain.KeepsIndexes() && (holds.Palette || r.Format == "npy" || holds.AnyBands && s.keepsAll)
	s.indexes = s.classes || (s.keeps || o.Depth == raster.DepthKeep || planes != "") && keepsIndexes
	calc := slices.IndexFunc(chain, func(c kernels.Call) bool { return c.Def.Name == "calc" })
	s.picks, s.floats, s.flags = chain.KeepsIndexes() || s.classes, calc == 0, chain.TakesBits()
	s.respects = s.heeds || (calc >= 0 || o.Scale != nil) && !o.SRGB

	switch chosen := len(o.Bands) > 0; {
	case s.keepsAll, r.namesBands(chain), chosen && o.PagesText() == "":
		s.leastBands = raster.AllChannels
	case chosen, calc < 0, effectOf(chain[:calc], false) == metadata.Mixes:
	default:
		_, did, _ := chain[:calc].On(kernels.Canvas{Colours: 1})
		if needs := chain[calc:].NeedsOf(nil, r.partnerNames()...); did.Coloured == "" && len(needs) > 0 && slices.Max(needs) > 1 {
			s.leastBands = slices.Max(needs)
		}
	}

	code, rest := len(chain) > 0 && chain[0].Def.RunsCode, chain
	if code {
		rest = chain[1:]
	}
	sees := slices.ContainsFunc(rest, func(c kernels.Call) bool { return c.Def.Name == "calc" }) || rest.SeesHidden()
	switch {
	case (s.keepsAll && sees || chain.DecidesMissing()) && !o.SRGB && o.Alpha == "" && o.Background == nil:
		s.mask = samples.MaskAsValue
	case code && s.keepsAll && !chain.UserCode()[0].MayFill():
		s.mask = samples.MaskAsAlpha
	}
	if r.Measures() {
		s.keeps, s.measures, s.classes, s.indexes, s.mask = true, true, true, true, samples.MaskAsAlpha
	}
	s.refuses = s.indexes && r.Filter == pyramid.Average && !s.classes
	s.clear = s.indexes && (format == "png" || s.classes) && !s.refuses
	s.alphaByDefault = s.heeds && s.mayKeepAlpha && o.Alpha == ""
	return s
}

func TestPolicyAgreesWithFormerSwitches(t *testing.T) {
	flags := strings.Fields(`keep-all=true keep-all=false block=32 pyramid=true pyramid-filter=average compression=jpeg depth=keep depth=8
		nodata=file nodata=0 scale=0,9 bands=1 bands=DAPI page=2 project=max profile=srgb keep-alpha=true background=white unscale=true axes=zyx`)
	chains := []string{"", "flip", "blur", "median", "edges", "slope", "calc:expr=b3", "blur calc:expr=b2", "gray calc:expr=b2", "calc:expr=bit(b1,1)",
		"calc:expr=DAPI", "components", "threshold components", "calc:expr=b1 components", "exec:command=cat", "exec:command=cat components",
		"exec:command=cat,missing=function median", "exec:command=cat,missing=keep", "rotate:angle=30", "cast:type=uint16"}
	formats := []string{"", raster.NoPicture}
	for _, f := range raster.Formats() {
		formats = append(formats, f.Name)
	}
	compared := 0
	for _, ops := range chains {
		chain, err := kernels.Parse(strings.Fields(ops))
		if err != nil && ops != "" {
			t.Fatal(err)
		}
		for i := range len(flags) * len(flags) * len(flags) {
			a, b, c := i%len(flags), i/len(flags)%len(flags), i/len(flags)/len(flags)
			if a > b || b > c {
				continue
			}
			r := Recipe{Ops: strings.Fields(ops)}
			for _, flag := range []string{flags[a], flags[b], flags[c]} {
				name, text, _ := strings.Cut(flag, "=")
				if err := SettingNamed(name).Parse(&r, text); err != nil {
					t.Fatal(err)
				}
			}
			for _, r.Format = range formats {
				if _, err := r.output(); err != nil && r.Format != "" {
					continue
				}
				p := r.policy(chain)
				got := switches{
					keeps: p.Depth >= samples.KeepDepth, respects: p.Missing >= samples.HeedNodata, heeds: p.Missing == samples.HeedAll,
					keepsAll: p.KeepsAll, floats: p.Use == samples.ToFloats, flags: p.Bits, objects: p.FindsObjects(), picks: p.Use == samples.Picks,
					measures: p.Depth == samples.StoredValue, indexes: p.Palette != samples.Colours, classes: p.Meaning == samples.Classes,
					refuses: p.Palette == samples.RefuseIndexes, clear: p.Palette == samples.KeepClearIndexes,
					mayKeepAlpha: p.Alpha != samples.NoAlpha, holdsAlpha: p.Alpha == samples.DropAlpha || p.Alpha == samples.KeepAlpha,
					alphaByDefault: p.Alpha >= samples.KeepAlpha && r.Read.Alpha == "", mask: p.Mask, leastBands: p.LeastBands,
				}
				if want := formerSwitches(r, chain); got != want {
					t.Fatalf("%s %s %s, %q as %q:\n%+v\n%+v", flags[a], flags[b], flags[c], ops, r.Format, got, want)
				}
				compared++
			}
		}
	}
	t.Log(compared, "combinations")
}
