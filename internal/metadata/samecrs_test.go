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

func TestURNsOfGDAL(t *testing.T) {
	usa := strings.NewReplacer("298.257223563", "298.257222101", `false origin",23`, `false origin",37.5`).Replace(albers2)
	for _, c := range []struct {
		name, crs string
		same      bool
	}{
		{"urn:ogc:def:crs,crs:EPSG::6539,crs:EPSG::6360", "EPSG:6539", true},
		{"urn:ogc:def:crs,crs:EPSG::6539,crs:EPSG::6360", "EPSG:6360", false},
		{"urn:ogc:def:crs,crs:EPSG:9.1:4326,crs:EPSG:9.1:5773", "EPSG:4326", true},
		{"urn:ogc:def:crs:EPSG:6.6:32633", "EPSG:32633", true},
		{"urn:ogc:def:crs:ESRI::102003", usa, true},
		{"ESRI:102003", usa, true},
		{"urn:ogc:def:crs:ESRI::102008", usa, false},
		{"urn:ogc:def:crs:ESRI::10200", usa, false},
	} {
		if SameCRS(c.name, c.crs) != c.same {
			t.Errorf("%s and %.20s: want %v", c.name, c.crs, c.same)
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

func TestIsMercator(t *testing.T) {
	projected := func(method string) string { return `PROJCS["",GEOGCS[""],PROJECTION["` + method + `"],UNIT["",1]]` }
	for crs, want := range map[string]bool{
		"EPSG:3857": true, "EPSG:3395": true, "EPSG:3001": true, projected("Mercator_2SP"): true, projected("Mercator_Auxiliary_Sphere"): true,
		"": false, "EPSG:4326": false, "EPSG:32633": false, projected("Transverse_Mercator"): false, projected("Hotine_Oblique_Mercator"): false,
	} {
		if IsMercator(crs) != want {
			t.Errorf("%s: want %v", crs, want)
		}
	}
}
