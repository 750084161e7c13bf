// Package kinds is the table of TestAllKinds in cmd/tests/cluster: a row for each kind of input and
// of output. It is a package of its own so that 'make test' can compare it with the registries.
package kinds

// Route says how an input gets to hosts, which bounds the bytes that the head may send.
type Route int

const (
	Ranges  Route = iota // each host gets its own parts of the files that it cannot open
	Copies               // each host gets one copy of the files that it cannot open
	Decoded              // the head may decode the file, wherever it lies, and send the samples
)

// Input is a kind of input.
type Input struct {
	Name string // in its registry, if it has one
	// Make is a shell command that writes the files into the working folder. It may use $PPM, $ROOT,
	// 'write NAME [OP…]', which converts $PPM, and 'draw KIND', which runs testdata/draw.py.
	Make    string
	Args    string // flags and INPUT; IN is the folder of the files, and DATA is testdata
	Op      string
	Flatten string // the flags that make one plane of it, for an output that holds no more
	Many    bool   // it is many images
	OneTile bool   // a fault can only come at the beginning; saying so saves a run
	Route   Route
	Whole   bool   // each polygon reads all of its files, as always with the route Decoded
	Needs   string // for testsample.Need
	Python  string // the variable that names its interpreter; "": Debian's
}

// Output is a kind of output.
type Output struct {
	Name    string // in its registry
	Format  string // "": Name
	Flags   string // OUT is the folder of the results
	Ops     string
	Loose   bool // OUTPUT is a folder, also for one image
	Parts   bool // each image becomes several, which are a job on many images
	Joined  bool // the head gets the samples, and encodes them
	Rereads bool // Ops read the input twice
	OneTile bool // as in Input
}

// Inputs has the formats, then the readers, and then the ways to combine files.
var Inputs = []Input{
	{Name: "png", Make: "write a.png", Args: "IN/a.png", Route: Decoded},
	{Name: "jpeg", Make: "write a.jpg", Args: "IN/a.jpg", Route: Decoded},
	{Name: "jpeg2000", Make: `opj_compress -t 64,64 -n 3 -i "$PPM" -o a.jp2`, Args: "IN/a.jp2", Needs: "opj_compress"},
	{Name: "tiff", Make: "write a.tif --block 64 --compression zstd", Args: "IN/a.tif"},
	{Name: "ome-zarr", Make: "write a.zarr --block 64", Args: "IN/a.zarr"},
	{Name: "dzi", Make: "write a.dzi --block 128 --compression png", Args: "IN/a.dzi"},
	{Name: "vrt", Make: "write a.tif --block 64 && gdal_translate a.tif a.vrt", Args: "IN/a.vrt", Needs: "gdal_translate"},
	{Name: "webp", Make: "write a.webp", Args: "IN/a.webp", Route: Decoded},
	{Name: "heic", Make: `cp "$ROOT"/cmd/halorun-codec/testdata/plain.heic .`, Args: "IN/plain.heic", Op: "resize:600%", Route: Decoded},
	{Name: "avif", Make: `cp "$ROOT"/cmd/halorun-codec/testdata/plain.avif .`, Args: "IN/plain.avif", Op: "resize:600%", Route: Decoded},
	{Name: "bmp", Make: "write a.bmp", Args: "IN/a.bmp"},
	{Name: "gif", Make: "write a.gif", Args: "IN/a.gif", Route: Decoded},
	{Name: "pnm", Make: "write a.ppm", Args: "IN/a.ppm"},
	{Name: "pam", Make: "write a.pam", Args: "IN/a.pam"},
	{Name: "pfm", Make: "write a.pfm --depth float --bands 1", Args: "--depth 8 IN/a.pfm"},
	{Name: "npy", Make: "write a.npy", Args: "IN/a.npy"},
	{Name: "nii", Make: "write a.nii", Args: "IN/a.nii"},
	{Name: "nii.gz", Make: "write a.nii.gz", Args: "IN/a.nii.gz", Whole: true},
	{Name: "raw", Make: "write a.raw", Args: "--geometry 256x1024x3 IN/a.raw"},

	{Name: "bioio", Make: "draw czi", Args: "--reader bioio IN/a.czi", OneTile: true, Route: Copies, Python: "HALORUN_TEST_BIOIO_PYTHON"},
	{Name: "dicom", Make: "draw series", Args: "--reader dicom IN/", Flatten: "--project max", Whole: true, Needs: "python:pydicom"},
	{Name: "gdal", Make: `gdal_translate -of ENVI "$PPM" a.img`, Args: "--reader gdal IN/a.img", Route: Copies, Needs: "python:osgeo"},
	{Name: "openslide", Make: "write a.tif --block 64 --compression deflate", Args: "--reader openslide IN/a.tif", Route: Copies, Needs: "python:openslide"},
	{Name: "video", Make: "draw video", Args: "--reader video IN/a.mp4", Flatten: "--project t:max", Whole: true, Needs: "python:av"},
	{Name: "companions", Make: "write a.npy && echo a.npy >a.link", Args: "--reader @DATA/companions.py IN/a.link", Route: Copies, Needs: "python:numpy"},
	{Name: "group_files", Make: "for b in 1 2 3; do write $b.npy --bands $b; done", Args: "--reader @DATA/groups.py IN/", Route: Copies, Needs: "python:numpy"},

	{Name: "stack", Make: "for b in 1 2 3; do write $b.tif --block 64 --bands $b; done", Args: "--stack z IN/", Flatten: "--project max"},
	{Name: "folder", Make: "for y in 0 1 2 3 4 5 6 7; do write $y.png crop:y=${y}00,width=256,height=128; done", Args: "IN/", Many: true, Whole: true},
	{
		Name: "partners", Make: "write a.tif --block 64 --bands 1 && write b.tif --block 64 --bands 2 && write c.zarr --format ome-zarr-0.4 --block 128 --bands 3",
		Args: "--with p=IN/b.tif --with q=IN/c.zarr IN/a.tif", Op: "calc:expr=(b1+p+q)/3 cast:type=uint8",
	},
	{
		Name: "map", Make: `gdal_translate -a_srs EPSG:3857 -a_ullr 1000 9000 2200 4200 -co TILED=YES -co BLOCKYSIZE=64 "$PPM" a.tif`,
		Args: "IN/a.tif", Needs: "gdal_translate",
	},
}

const objects = "blur:size=5 otsu components"

// Outputs has the formats, then the other values of raster.OutputKind, the operations on whole objects, and then the tables.
var Outputs = []Output{
	{Name: "png"},
	{Name: "jpeg"},
	{Name: "tiff"},
	{Name: "ome-tiff", Flags: "--block 64"},
	{Name: "cog", Flags: "--block 64"},
	{Name: "ome-zarr", Flags: "--block 64"},
	{Name: "ome-zarr-0.4", Flags: "--block 128"},
	{Name: "dzi", Flags: "--block 128"},
	{Name: "iiif", Flags: "--block 128 --base-url /iiif"},
	{Name: "xyz"},
	{Name: "webp", Joined: true, OneTile: true},
	{Name: "bmp"},
	{Name: "gif", Joined: true, OneTile: true},
	{Name: "ppm"},
	{Name: "pgm"},
	{Name: "pnm"},
	{Name: "pam"},
	{Name: "pfm", Ops: "cast:type=float32", OneTile: true},
	{Name: "npy"},
	{Name: "nii"},
	{Name: "nii.gz"},
	{Name: "raw"},
	{Name: "rgb"},
	{Name: "gray"},
	{Name: "mp4", Joined: true, OneTile: true},
	{Name: "mkv", Joined: true, OneTile: true},

	{Name: "patches", Format: "png", Flags: "--patches 128", Loose: true},
	{Name: "polygons", Format: "tiff", Flags: "--patches DATA/polygons.geojson:name --block 64", Loose: true, Parts: true},

	{Name: "distance", Format: "tiff", Ops: "gray threshold:value=170 distance"},
	{Name: "largest", Format: "tiff", Ops: objects + ":edge=drop,largest=5"},

	{Name: ".csv", Format: "tiff", Flags: "--table OUT/t.csv", Ops: objects, Rereads: true},
	{Name: ".parquet", Format: "tiff", Flags: "--table OUT/t.parquet", Ops: objects, Rereads: true},
	{Name: ".geojson", Format: "tiff", Flags: "--table OUT/t.geojson", Ops: objects, Rereads: true},
}
