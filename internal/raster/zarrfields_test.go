package raster

import (
	"testing"

	"halorun/internal/testutil/testfacts"
)

func TestUnknownFieldsOfZarr(t *testing.T) {
	t.Parallel()
	for field, opens := range map[string]bool{
		`"consolidated_metadata": null`: true, `"storage_transformers": []`: true, `"offset": []`: true,
		`"consolidated_metadata": {"kind": "inline", "must_understand": false, "metadata": {}}`: true,
		`"offset": {"must_understand": false}`:                                                  true,
		`"offset": {"must_understand": true}`:                                                   false, `"offset": {"by": 1}`: false, `"offset": 1`: false,
	} {
		array := `{"zarr_format": 3, "node_type": "array", "shape": [1, 1], "data_type": "uint8", "fill_value": 0, "codecs": ["bytes"],
			"chunk_grid": {"name": "regular", "configuration": {"chunk_shape": [1, 1]}}, "chunk_key_encoding": "default"`
		group := `{"zarr_format": 3, "node_type": "group", "attributes": {"multiscales": [{"datasets": [{"path": "0"}]}]}`
		for _, ends := range [][2]string{{"," + field + "}", "}"}, {"}", "," + field + "}"}} {
			s := &linkedFiles{files: map[string][]byte{"z/zarr.json": []byte(group + ends[0]), "z/0/zarr.json": []byte(array + ends[1])}}
			if _, _, err := s.read("z", Options{}); opens && err != nil || !opens && !testfacts.States(err, "zarr.json", "offset") {
				t.Errorf("%s: %v", field, err)
			}
		}
	}
}
