package main

import (
	"halorun/internal/recipe"
	"halorun/job"
)

// settingsOf returns the settings (job.Request.Settings) of a job that was started with the given
// flags. Halorun 4260c46 stored only the flags.
func settingsOf(flags map[string][]string) map[string]string {
	o := job.Request{Many: new(job.Many)}
	for name, values := range flags {
		for _, value := range values {
			switch s := recipe.SettingNamed(name); {
			case name == "output-name":
				o.Many.Name = value
			case name == "page" && value == recipe.AllPages:
				o.Many.Pages = true
			case s != nil:
				_ = s.Parse(&o.Recipe, value) // it was valid when the job started
			}
		}
	}
	return o.Settings()
}
