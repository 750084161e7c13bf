"""The reader gdal: any raster that GDAL opens, through osgeo or else rasterio."""

from __future__ import annotations

import os
import re
from collections.abc import Callable
from typing import Any

import numpy

os.environ.setdefault("GDAL_CACHEMAX", "256")  # MB; by default each rank would take 5 % of the memory
os.environ.setdefault("GDAL_VRT_WARP_USE_DATASET_RASTERIO", "NO")  # warped samples must not depend on the window


def check_version(name: str, version: str, least: tuple[int, int]) -> None:
    if tuple(map(int, re.findall(r"\d+", version)[:2])) < least:
        raise ImportError(f"version {version} is too old; the reader needs {name} {least[0]}.{least[1]} or later")


def is_absent(error: Exception, name: str) -> bool:
    return isinstance(error, ModuleNotFoundError) and error.name == name


try:
    from osgeo import gdal, gdal_array

    check_version("GDAL", gdal.__version__, (3, 3))  # for band_list
    gdal.UseExceptions()
except Exception as of_osgeo:  # noqa: BLE001 - a library for another NumPy may raise anything
    gdal = None
    try:
        import rasterio

        check_version("rasterio", rasterio.__version__, (1, 2))  # for rpcs
    except Exception as of_rasterio:  # noqa: BLE001
        errors = {"osgeo": of_osgeo, "rasterio": of_rasterio}
        causes = [f"{name}: {' '.join(str(error).split())}" for name, error in errors.items() if not is_absent(error, name)]
        if causes:
            raise ImportError("cannot use " + "; ".join(causes)) from None
        raise ModuleNotFoundError("No module named 'osgeo' or 'rasterio'") from None

# GDAL's flags for the mask of a band.
OF_BAND, OF_DATASET = 0, 2
OF_COLOUR = 10  # the item NODATA_VALUES


class Raster:
    """Gives NumPy's slicing to a function that reads some bands of a window."""

    def __init__(self, read: Callable[..., Any], bands: int, size: tuple[int, int], block: tuple[int, int], dtype: Any) -> None:
        self.read, self.dtype = read, dtype
        self.axes, self.shape, self.chunks = "cyx", (bands, *size), (1, *block)
        if bands == 1:
            self.axes, self.shape, self.chunks = "yx", size, block  # type: ignore[assignment]

    def __getitem__(self, box: tuple[slice, ...]) -> Any:
        c, y, x = (slice(0, 1), *box)[-3:]
        found = self.read(list(range(c.start + 1, c.stop + 1)), x.start, y.start, x.stop - x.start, y.stop - y.start)
        return found.reshape([s.stop - s.start for s in box])


def check_bands(count: int, names: list[str]) -> None:
    if not count:
        raise ValueError(f"the file has no bands of its own; name one of its {len(names)} subdatasets, such as {', '.join(names[:3])}")


def by_osgeo(name: str, level: int | None = None) -> Any:
    d = gdal.OpenEx(name, gdal.OF_RASTER | gdal.OF_VERBOSE_ERROR, open_options=[] if level is None else [f"OVERVIEW_LEVEL={level}"])
    check_bands(d.RasterCount, [inner for inner, _ in d.GetSubDatasets()])
    bands = [d.GetRasterBand(n + 1) for n in range(d.RasterCount)]
    first, size = bands[0], (d.RasterYSize, d.RasterXSize)
    signed = first.GetMetadataItem("PIXELTYPE", "IMAGE_STRUCTURE") == "SIGNEDBYTE" if gdal.VersionInfo() < "307" else False
    dtype = numpy.result_type(*{gdal_array.GDALTypeCodeToNumericTypeCode(b.DataType) for b in bands})

    def read(some: list[int], x: int, y: int, width: int, height: int) -> Any:
        into = numpy.empty((len(some), height, width), dtype)
        if d.ReadAsArray(x, y, width, height, buf_obj=into if len(some) > 1 else into[0], band_list=some) is None:
            raise OSError(gdal.GetLastErrorMsg())
        return into.view("i1") if signed else into

    r: Any = Raster(read, len(bands), size, first.GetBlockSize()[::-1], "i1" if signed else dtype)
    r.masks = [b.GetMaskFlags() for b in bands]
    if r.masks[0] in (OF_DATASET, OF_COLOUR) or r.masks == [OF_BAND]:
        r.valid = Raster(lambda _, *window: first.GetMaskBand().ReadAsArray(*window), 1, size, size, "u1")
    if level is not None:
        return r
    r.levels, r.driver = [by_osgeo(name, n) for n in range(first.GetOverviewCount())], d.GetDriver().ShortName
    r.transform, r.crs, r.files = d.GetGeoTransform(can_return_null=True), d.GetProjection(), d.GetFileList()
    r.nodata, r.channels = [b.GetNoDataValue() for b in bands], [b.GetDescription() for b in bands]
    r.scale, r.offset = [b.GetScale() or 1 for b in bands], [b.GetOffset() or 0 for b in bands]
    r.band_units, r.points = [b.GetUnitType() for b in bands], d.GetGCPCount() or d.GetMetadata("RPC")
    r.colours = [gdal.GetColorInterpretationName(b.GetColorInterpretation()).lower() for b in bands]
    r.layer_type = first.GetMetadataItem("LAYER_TYPE")
    r.legend = any(b.GetCategoryNames() or b.GetDefaultRAT() for b in bands)
    if table := first.GetColorTable():
        r.palette = [table.GetColorEntry(n) for n in range(table.GetCount())]
    return r


def by_rasterio(name: str, level: int | None = None) -> Any:
    d = rasterio.open(name) if level is None else rasterio.open(name, overview_level=level)
    check_bands(d.count, d.subdatasets)
    dtype = numpy.result_type(*set(d.dtypes))

    def read(some: list[int], x: int, y: int, width: int, height: int) -> Any:
        window = ((y, y + height), (x, x + width))
        if len(set(d.dtypes)) > 1:
            return numpy.array([d.read(n, window=window) for n in some], dtype)
        return d.read(some, window=window)

    r: Any = Raster(read, d.count, d.shape, d.block_shapes[0], dtype)
    r.masks = [sum(flags) for flags in d.mask_flag_enums]
    if r.masks[0] in (OF_DATASET, OF_COLOUR) or r.masks == [OF_BAND]:
        r.valid = Raster(lambda _, x, y, w, h: d.read_masks(1, window=((y, y + h), (x, x + w))), 1, d.shape, d.shape, "u1")
    if level is not None:
        return r
    r.levels, r.driver = [by_rasterio(name, n) for n in range(len(d.overviews(1)))], d.driver
    r.transform, r.crs, r.files = None if d.transform.is_identity else d.transform, d.crs, d.files
    r.nodata, r.channels, r.scale, r.offset = d.nodatavals, d.descriptions, d.scales, d.offsets
    r.band_units, r.points, r.colours = d.units, d.gcps[0] or d.rpcs, [c.name for c in d.colorinterp]
    r.layer_type, r.legend = d.tags(1).get("LAYER_TYPE"), False  # rasterio does not read categories
    if r.colours[0] == "palette":
        r.palette = [colour for _, colour in sorted(d.colormap(1).items())]
    return r


def with_sources(files: list[str]) -> list[str]:
    """Adds the files behind each VRT but the first, since GDAL does not list those of all nested ones."""
    found = [file for file in files if not re.match("/vsi|[^/]*:", file)]  # GDAL's own names are no paths
    known = set(map(os.path.realpath, found))
    for i, file in enumerate(found):  # it grows meanwhile
        if i == 0 or not file.lower().endswith(".vrt") or not os.path.exists(file):
            continue
        for source in (gdal.OpenEx(file).GetFileList() if gdal else rasterio.open(file).files) or []:
            if os.path.exists(source) and os.path.realpath(source) not in known:
                known.add(os.path.realpath(source))
                found.append(source)
    return found


def check_part(name: str) -> None:
    """Refuses a name such as NETCDF:"a.nc":t2m if its file opens, since GDAL then says that the file is missing."""
    found = re.match(r'\w+:"([^"]+)":(.+)', name)
    if not found or not os.path.isfile(found[1]):
        return
    d = gdal.OpenEx(found[1]) if gdal else rasterio.open(found[1])
    parts = [inner for inner, _ in d.GetSubDatasets()] if gdal else d.subdatasets
    names = [part.rsplit(":", 1)[-1] for part in parts]
    if found[2].strip('/"') not in [part.strip("/") for part in names]:
        advice = f"name one of its {len(names)}, such as {', '.join(names[:10])}" if names else "it has only one, so name the file alone"
        raise ValueError(f"cannot open the variable or subdataset {found[2]}; {advice}")


def load(name: str) -> Any:
    name = re.sub("^(s3|az)://", r"/vsi\1/", re.sub("^(?=https?://)", "/vsicurl/", name))
    try:
        r = by_osgeo(name) if gdal else by_rasterio(name)
    except (OSError, RuntimeError):
        check_part(name)
        raise
    r.rgb, r.alpha = r.colours[:3] == ["red", "green", "blue"], r.colours[1:][-1:] == ["alpha"]
    if r.driver.startswith("JP2") and not any(file.lower().endswith(".ovr") for file in r.files or []):
        for n, level in enumerate(r.levels, 1):  # a sample of a wavelet level lies on the first pixel that it replaces
            level.downsample, level.halorun_corner = 2**n, (1 - 2**n) / 2
    r.files = with_sources(r.files or [])
    r.notices = ["control points and RPCs dropped: to apply them, read the result of gdalwarp -of VRT"] if r.points else []
    if r.legend:
        r.notices.append("category names or attribute table dropped: the classes keep only their numbers")
    r.labels = r.layer_type == "thematic" and r.axes == "yx" and numpy.dtype(r.dtype).kind in "iu"
    r.halorun_corrections = ["labels of GDAL"] if r.labels else []
    if hasattr(r, "valid") and r.masks[0] != OF_DATASET:
        r.halorun_corrections.append("masks of GDAL")
    elif OF_BAND in r.masks:
        r.notices.append("the masks of single bands dropped: to keep one, read the result of gdal_translate -of VRT -b N")
    return r
