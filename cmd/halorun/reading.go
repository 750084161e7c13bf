package main

import (
	"strings"

	"github.com/urfave/cli/v2"

	"halorun/internal/recipe"
)

// parseRecipe puts the values of recipe.Settings into r, as far as the command has these flags.
func parseRecipe(c *cli.Context, r *recipe.Recipe) error {
	r.Read.MaxPixels = c.Int64("max-pixels")
	for _, s := range recipe.Settings() {
		text := c.String(s.Name)
		if !c.IsSet(s.Name) || s.Name == "page" && text == recipe.AllPages || s.Name == "format" && text == "" {
			continue
		}
		if repeated := c.StringSlice(s.Name); repeated != nil {
			text = strings.Join(repeated, ",")
		}
		if err := s.Parse(r, text); err != nil {
			return blame(s.Name, err)
		}
		if !fromVariable(c, s.Name) { // a variable is for all jobs
			r.Mean(s.Name)
		}
	}
	return nil
}
