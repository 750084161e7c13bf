package cmdline

import (
	"flag"

	"github.com/urfave/cli/v2"

	"halorun/internal/option"
)

// decimal is the value of a flag for a whole number, in which 010 is ten.
type decimal struct{ flag.Getter }

func (d decimal) Set(text string) error { return d.Getter.Set(option.Decimal(text)) }

func (f *limitedInt) Apply(set *flag.FlagSet) error { return applyDecimal(f.IntFlag, set) }

func (f *limitedInt64) Apply(set *flag.FlagSet) error { return applyDecimal(f.Int64Flag, set) }

func applyDecimal(f cli.Flag, set *flag.FlagSet) error {
	if err := f.Apply(set); err != nil {
		return err
	}
	for _, name := range f.Names() {
		added := set.Lookup(name)
		added.Value = decimal{added.Value.(flag.Getter)}
	}
	return nil
}
