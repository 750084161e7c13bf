package metadata

import (
	"fmt"
	"strconv"
	"strings"

	"halorun/internal/lazy"
)

// epsgName matches EPSG:4326, OGC's URLs and URNs, and two codes for a CRS with heights.
var epsgName = lazy.Regexp(`(?i)EPSG(?::+|/[\d.]+/)(\d{1,5})\b(?:(?:\+|&2=.*EPSG/[\d.]+/)(\d{1,5}))?$`)

// CRSAsWKT returns what GDAL.SRS needs for a CRS that is given as WKT or by its EPSG code, and that code. Both are
// zero for other texts.
func CRSAsWKT(text string) (_ string, code uint16) {
	if text = strings.TrimSpace(text); len(text) > maxWKT {
		return "", 0
	}
	if strings.HasSuffix(text, "CRS84") {
		text = "EPSG:4326"
	}
	if found := epsgName().FindStringSubmatch(text); found != nil {
		return wktOfCodes(found[1], found[2])
	}
	w := parseWKT(text)
	unit := w.part("AXIS").part("LENGTHUNIT").values
	switch {
	case w.kind == "":
		return "", 0
	case w.kind == "PROJCRS" && w.code() != 0 && len(unit) > 0: // WKT 2 gives units no codes
		code := map[string]int{"metre": 9001, "foot": 9002, "US survey foot": 9003}[unit[0]]
		return fmt.Sprintf(`PROJCS["",UNIT["",1,%s],%s]`, authority(code), authority(w.code())), w.code()
	}
	if strings.HasPrefix(w.kind, "COMP") { // with heights
		w = w.part("PROJCS", "PROJCRS", "GEOGCS", "GEOGCRS")
	}
	return text, w.code()
}

func authority(code any) string { return fmt.Sprintf(`AUTHORITY["EPSG","%v"]`, code) }

// wktOfCodes returns only as much WKT as crsKeys reads. heights may be "".
func wktOfCodes(digits, heights string) (_ string, code uint16) {
	n, _ := strconv.Atoi(digits)
	if n == 0 || n >= userDefined {
		return "", 0
	}
	kind := "PROJCS"
	if inRanges(n, geographicCodes) {
		kind = "GEOGCS"
	}
	text := kind + `["",` + authority(n) + "]"
	if heights != "" {
		text = `COMPD_CS["",` + text + `,VERT_CS["",` + authority(heights) + "]]"
	}
	return text, uint16(n)
}

// crsText returns the CRS as OGC's URL, or else as WKT. It is "" if there is none, or none that WKT can be made of.
func (m Metadata) crsText() string {
	const url = "http://www.opengis.net/def/crs/EPSG/0/"
	code, coded := strings.CutPrefix(m.crs(), "EPSG:")
	heights := geoKey(m.geoTag(tagGeoKeys), keyVerticalCRS)
	switch {
	case coded && heights > 0 && heights < userDefined:
		return fmt.Sprintf("http://www.opengis.net/def/crs-compound?1=%s%s&2=%[1]s%[3]d", url, code, heights)
	case coded:
		return url + code
	}
	if _, text, ok := strings.Cut(string(m.geoTag(tagGeoTexts).Data), "ESRI PE String = "); ok {
		text, _, _ = strings.Cut(text, "|")
		return AnyText([]byte(text))
	}
	return m.userDefinedWKT()
}

// geographicCodes has the ranges of EPSG's codes in which no CRS is projected. GeoTIFF must say which kind a code is.
var geographicCodes = [][2]uint16{
	{3819, 3824}, {3888, 3889}, {3906, 3906}, {4001, 4025}, {4027, 4036}, {4040, 4047}, {4052, 4055}, {4074, 4081}, {4120, 4216},
	{4218, 4388}, {4463, 4466}, {4469, 4470}, {4472, 4472}, {4475, 4483}, {4490, 4490}, {4555, 4558}, {4600, 4646}, {4657, 4765},
	{4801, 4811}, {4813, 4821}, {4823, 4824}, {4883, 5013}, {5132, 5132}, {5228, 5233}, {5245, 5246}, {5251, 5252}, {5263, 5264},
	{5323, 5324}, {5340, 5342}, {5353, 5354}, {5359, 5360}, {5364, 5365}, {5370, 5381}, {5392, 5393}, {5451, 5451}, {5464, 5464},
	{5467, 5467}, {5488, 5489}, {5524, 5527}, {5545, 5546}, {5560, 5561}, {5592, 5593}, {5681, 5681}, {5830, 5830}, {5885, 5886},
	{6134, 6135}, {6207, 6207}, {6310, 6311}, {6318, 6325}, {6364, 6365}, {6667, 6668}, {6705, 6706}, {6782, 6783}, {6881, 6883},
	{6892, 6894}, {6979, 6983}, {6986, 6990}, {7034, 7042}, {7072, 7073}, {7084, 7088}, {7133, 7139}, {7372, 7373}, {7657, 7686},
	{7797, 7798}, {7816, 7816}, {7843, 7844}, {7880, 7881}, {7885, 7886}, {7900, 7931}, {8042, 8043}, {8085, 8086}, {8231, 8255},
	{8351, 8351}, {8399, 8431}, {8449, 8449}, {8542, 8545}, {8684, 8685}, {8694, 8818}, {8860, 8902}, {8906, 8907}, {8916, 8949},
	{8972, 9019}, {9053, 9140}, {9147, 9148}, {9152, 9153}, {9183, 9184}, {9248, 9248}, {9251, 9251}, {9253, 9253}, {9267, 9267},
	{9293, 9294}, {9299, 9299}, {9308, 9309}, {9332, 9333}, {9364, 9364}, {9372, 9372}, {9379, 9384}, {9403, 9403}, {9453, 9453},
	{9469, 9470}, {9474, 9475}, {9546, 9547}, {9695, 9696}, {9701, 9702}, {9739, 9739}, {9754, 9758}, {9763, 9763}, {9776, 9784},
	{9866, 9866}, {9871, 9871}, {9893, 9893}, {9939, 9939}, {9964, 9964}, {9969, 9969}, {9974, 9974}, {9989, 10158},
	{10175, 10178}, {10185, 10185}, {10191, 10191}, {10196, 10196}, {10204, 10204}, {10209, 10209}, {10214, 10214},
	{10219, 10219}, {10224, 10224}, {10229, 10229}, {10237, 10237}, {10249, 10249}, {10252, 10252}, {10256, 10256},
	{10260, 10260}, {10265, 10265}, {10268, 10268}, {10272, 10272}, {10277, 10277}, {10283, 10284}, {10298, 10305},
	{10307, 10312}, {10327, 10328}, {10345, 10414}, {10468, 10468}, {10474, 10475}, {10570, 10571}, {10605, 10606},
	{10623, 10623}, {10628, 10628}, {10635, 10639}, {10670, 10673}, {10689, 10690}, {10724, 10725}, {10735, 10739},
	{10758, 10758}, {10761, 10762}, {10780, 10785}, {10790, 10791}, {10799, 10800}, {10806, 10807}, {10830, 10831},
	{10849, 10849}, {10860, 10860}, {10874, 10898}, {10909, 10910}, {10940, 10941}, {10951, 10968}, {11042, 11043},
	{20033, 20041}, {20045, 20046},
}
