package folder

import "testing"

// A large image is given up only if one host keeps losing ranks.
func TestLargeImageOutlastsOtherLosses(t *testing.T) {
	for _, c := range []struct {
		epochs   string // the host that loses a rank in each, or - for a planned change
		restarts int
		guilty   bool
	}{{"aaa", 3, true}, {"aaa", 1, true}, {"ababa", 3, true}, {"abcabc", 3, false}, {"aa-aa", 3, false}, {"aaaa", 5, false}} {
		var s suspicion
		for _, host := range c.epochs {
			hosts := map[string]bool{string(host): true}
			delete(hosts, "-")
			s.strike(hosts)
		}
		if s.guilty(&Job{Patience: DefaultPatience, Restarts: c.restarts}) != c.guilty {
			t.Errorf("%+v", c)
		}
	}
}
