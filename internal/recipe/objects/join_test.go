package objects

import (
	"strings"
	"testing"
)

// The columns of bands stay together, whichever picture comes first.
func TestUnionOfColumns(t *testing.T) {
	grey, colour := strings.Fields("centroid_y max_1 map_x"), strings.Fields("centroid_y max_1 mean_2 max_2")
	for _, got := range [][]string{Union(Union([]string{"centroid_y"}, grey), colour), Union(Union([]string{"centroid_y"}, colour), grey)} {
		if text := strings.Join(got, " "); text != "centroid_y max_1 mean_2 max_2 map_x" {
			t.Error(text)
		}
	}
}
