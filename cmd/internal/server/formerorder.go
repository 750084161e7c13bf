package server

import (
	"context"
	"encoding/json"
	"slices"

	"halorun/job/migrations"
	"halorun/ranks/folder"
)

// UnmarshalJSON also reads the orders of 0.6.0, which have a quality even where they list it as automatic.
func (o *order) UnmarshalJSON(b []byte) error {
	type fields order
	var stored struct {
		fields
		Auto     []string `json:"auto"`
		Kept     string   `json:"keep_all"`
		Measured int      `json:"channels"`
	}
	err := json.Unmarshal(b, &stored)
	if *o = order(stored.fields); o.Schema > 0 {
		return err
	}

	if slices.Contains(stored.Auto, "quality") {
		o.Quality = 0
	}
	if o.Ops = migrations.Ops(o.Ops); stored.Measured == 0 {
		o.former = migrations.Asked(stored.Kept == "true")
	}
	return err
}

// takeFormerDefaults gives an order of 0.6.0 the meaning that it had for an image, if settings can say it.
func (o *order) takeFormerDefaults(ctx context.Context, path string) {
	if o.former == nil {
		return
	}
	e, _ := folder.NewEntry(path) // inspect reports the error
	if r := o.Recipe; migrations.Apply(ctx, &r, o.former, o.Format, &e) {
		o.Recipe = r
	}
}
