"""Reads a DICOM slide through OpenSlide 4, NetCDF through GDAL, and HDF5, and compares with the samples that were stored."""

import json
import subprocess
import sys

import h5py
import numpy
import pydicom
import rasterio
import rasterio.shutil
from pydicom.uid import (
    ExplicitVRLittleEndian,
    VLWholeSlideMicroscopyImageStorage,
    generate_uid,
)

rng = numpy.random.default_rng(1)


def halorun(command, *args):
    done = subprocess.run([sys.argv[1], command, "--python", sys.executable, *args], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


def dataset(**values):
    d = pydicom.Dataset()
    d.update(values)
    return d


def slide():
    tile, pixels = 64, rng.integers(0, 256, (192, 128, 3), "u1")
    d = dataset(
        SOPClassUID=VLWholeSlideMicroscopyImageStorage, SOPInstanceUID=generate_uid(), SeriesInstanceUID=generate_uid(),
        ImageType=["ORIGINAL", "PRIMARY", "VOLUME", "NONE"], DimensionOrganizationType="TILED_FULL", NumberOfFrames=6,
        Rows=tile, Columns=tile, TotalPixelMatrixRows=192, TotalPixelMatrixColumns=128, TotalPixelMatrixFocalPlanes=1,
        SamplesPerPixel=3, PhotometricInterpretation="RGB", PlanarConfiguration=0, PixelRepresentation=0,
        BitsAllocated=8, BitsStored=8, HighBit=7,
        SharedFunctionalGroupsSequence=[dataset(PixelMeasuresSequence=[dataset(PixelSpacing=["0.0005", "0.0005"])])],
        PixelData=pixels.reshape(3, tile, 2, tile, 3).swapaxes(1, 2).tobytes(),
    )
    d.file_meta = pydicom.dataset.FileMetaDataset(dataset(TransferSyntaxUID=ExplicitVRLittleEndian))
    d.save_as("slide.dcm", enforce_file_format=True)
    halorun("run", "--reader", "openslide", "slide.dcm", "slide.tif")
    with rasterio.open("slide.tif") as result:
        assert numpy.array_equal(result.read().transpose(1, 2, 0), pixels)
    size = json.loads(halorun("info", "--json", "slide.tif"))[0]["pixel_size"]
    assert abs(size["x"] - 0.5) < 1e-6, size


def netcdf():
    values, place = rng.integers(0, 9, (90, 70), "i2"), rasterio.Affine(10, 0, 500000, 0, -10, 4000000)
    with rasterio.open("a.tif", "w", "GTiff", 70, 90, 1, "EPSG:32633", place, "int16", nodata=7) as d:
        d.write(values, 1)
    rasterio.shutil.copy("a.tif", "a.nc", driver="netCDF")
    halorun("run", "--reader", "gdal", "--format", "cog", 'NETCDF:"a.nc":Band1', "map.tif")
    with rasterio.open("map.tif") as d:
        assert numpy.array_equal(d.read(1), values)
        assert (d.transform, d.crs.to_epsg(), d.nodata) == (place, 32633, 7)


def hdf5():
    volume = rng.integers(0, 60000, (5, 150, 90)).astype(">u2")
    with h5py.File("scan.h5", "w") as f:
        f.create_dataset("volume", data=volume, chunks=(2, 32, 32), compression="gzip")
    with open("reader.py", "w") as f:
        f.write('import h5py\ndef load(name):\n    d = h5py.File(name)["volume"]\n    d.axes = "zyx"\n    return d\n')
    halorun("run", "-n", "2", "--oversubscribe", "--reader", "@reader.py", "scan.h5", "volume.npy", "invert")
    assert numpy.array_equal(numpy.load("volume.npy"), 65535 - volume)


def blosc() -> None:
    """GDAL reads the chunks of OME-Zarr 0.4, whether they are shuffled, plain or stored."""
    shape = 300, 600
    light, ramp = rng.normal(900, 30, shape), numpy.indices(shape).sum(0)
    for want in light.astype("u2"), light.astype("f4"), ramp.astype("u4"), rng.integers(0, 1 << 16, shape, "u2"):
        numpy.save("plane.npy", want)
        halorun("run", "--overwrite", "--format", "ome-zarr-0.4", "--compression", "blosc", "plane.npy", "blosc.zarr")
        with rasterio.open("blosc.zarr/0") as level:
            assert numpy.array_equal(level.read(1), want)


slide()
netcdf()
hdf5()
blosc()
