package metadata

import (
	"strings"
	"testing"
)

const (
	albers1 = `PROJCS["unknown",` + wgs84 + `,PROJECTION["Albers_Conic_Equal_Area"],PARAMETER["latitude_of_center",23],` +
		`PARAMETER["longitude_of_center",-96],PARAMETER["standard_parallel_1",29.5],PARAMETER["standard_parallel_2",45.5],UNIT["metre",1]]`
	albers2 = `PROJCRS["a",BASEGEOGCRS["b",DATUM["c",ELLIPSOID["WGS 84",6378137,298.257223563]],PRIMEM["Greenwich",0]],` +
		`CONVERSION["d",METHOD["Albers Equal Area",ID["EPSG",9822]],PARAMETER["Latitude of false origin",23],` +
		`PARAMETER["Longitude of false origin",-96],PARAMETER["Latitude of 1st standard parallel",29.5],` +
		`PARAMETER["Latitude of 2nd standard parallel",45.5],PARAMETER["Easting at false origin",0]],AXIS["(E)",east,LENGTHUNIT["metre",1]]]`
)

func TestSameCRS(t *testing.T) {
	if !SameCRS(albers1, albers2) || !SameCRS("EPSG:4326", wgs84) || SameCRS("EPSG:32633", "EPSG:32733") || SameCRS("", "EPSG:4326") {
		t.Error("dialects or codes are compared wrongly")
	}
	for old, other := range map[string]string{"-96": "-95", "45.5": "45", `"metre",1`: `"foot",0.3048`, "Albers": "Lambert", "6378137": "6378206"} {
		if SameCRS(albers1, strings.Replace(albers2, old, other, 1)) {
			t.Errorf("%s instead of %s makes no difference", other, old)
		}
	}
}

func FuzzSameCRS(f *testing.F) {
	f.Add(albers1, albers2)
	f.Fuzz(func(t *testing.T, a, b string) {
		if SameCRS(a, b); !SameCRS(a, a) {
			t.Errorf("%q differs from itself", a)
		}
	})
}
