"""The reader gdal: any raster that GDAL opens, through osgeo or else rasterio."""

from __future__ import annotations

import contextlib
import functools
import html
import importlib
import math
import os
import pathlib
import re
from collections import Counter
from collections.abc import Callable
from typing import Any

import halorun_files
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

BOOKKEEPING = re.compile("LAYER_TYPE|NODATA_VALUES|TIFFTAG_(SOFTWARE|.?RESOLUTION|M..SAMPLEVALUE)|OVR_")
DOMAINS_OF_FILE = re.compile("IMAGE_STRUCTURE|(DERIVED_)?SUBDATASETS|RPC|GEOLOCATION|COLOR_PROFILE|EXIF|LocationInfo|.*vrt_sources|(xml|json):.*")

NO_LEVELS = -1  # as a level: the full size, without reduced copies and metadata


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


def domains_of(driver: str, list_all: Callable[[], Any]) -> list[str]:
    """Returns the domains whose items describe the image. Most drivers fill further ones with the structure of their files."""
    names = list_all() if driver in ("GTiff", "VRT") else ["IMAGERY"]
    return sorted({"", *(name for name in names or [] if not DOMAINS_OF_FILE.fullmatch(name))})


def items_of(r: Any, warped: bool) -> list[dict[str, Any]]:
    """Returns the items that stay true, as the type metadata.GDALItem has them."""
    found = []
    for band, domains in enumerate(r.domains):
        for domain, items in domains.items():
            for name, value in sorted((items or {}).items(), key=str):
                if not isinstance(name, str) or BOOKKEEPING.match(name):
                    continue
                of_grid = domain == "TILING_SCHEME" or re.match("STATISTICS_|AREA_OR_POINT|.*#(GeoTransform|spatial_ref|crs_wkt)$", name)
                says_nothing = name == "AREA_OR_POINT" and (value != "Point" or not r.transform)
                if not says_nothing and not (warped and of_grid):
                    text = value.decode("latin-1") if isinstance(value, bytes) else value  # osgeo gives bytes unless they are UTF-8
                    found.append({"name": name, "value": text, "domain": domain, "band": band})
    return found


def by_osgeo(name: str, level: int | None = None) -> Any:
    options = [] if level in (None, NO_LEVELS) else [f"OVERVIEW_LEVEL={level}"]
    d = gdal.OpenEx(name, gdal.OF_RASTER | gdal.OF_VERBOSE_ERROR, open_options=options)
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
    r.items, r.band_items = d.GetMetadata(), [b.GetMetadata() for b in bands]
    r.domains = [{name: o.GetMetadata(name) for name in domains_of(r.driver, o.GetMetadataDomainList)} for o in (d, *bands)]
    r.legend = any(b.GetCategoryNames() or b.GetDefaultRAT() for b in bands)
    if table := first.GetColorTable():
        r.palette = [table.GetColorEntry(n) for n in range(table.GetCount())]
    return r


def by_rasterio(name: str, level: int | None = None) -> Any:
    d = rasterio.open(name) if level in (None, NO_LEVELS) else rasterio.open(name, overview_level=level)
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
    r.items, r.band_items = d.tags(), [d.tags(n) for n in d.indexes]
    r.domains = [{name: d.tags(n, name) for name in domains_of(r.driver, functools.partial(d.tag_namespaces, n))} for n in (0, *d.indexes)]
    if r.colours[0] == "palette":
        r.palette = [colour for _, colour in sorted(d.colormap(1).items())]
    return r


def file_in(name: str, exists: Callable[[str], bool] = os.path.isfile) -> str:
    """Returns the file in a name such as a.tif, NETCDF:"a.nc":t2m or /vsizip/a.zip/b.tif, or else ""."""
    starts = [0, *(found.end() for found in re.finditer(r'^/vsi\w+/|[:"{]', name))]
    ends = [len(name), *(found.start() for found in re.finditer(r'[:"}/?]', name))]
    return next((name[start:end] for start in starts for end in ends if start < end and exists(name[start:end])), "")


def copy_of(name: str) -> str:
    name = re.sub("^/vsi(s3|az)/", r"/\1/", name)
    return halorun_files.copy_of(os.path.join(halorun_files.directory, name))


def point_at_copies() -> None:
    """Rewrites the copied VRTs whose sources have absolute names, or names in the head's working folder."""

    def moved(found: re.Match[str]) -> str:
        name = html.unescape(found[2])
        file = file_in(name, lambda part: os.path.isfile(copy_of(part)))
        if not file or (re.search("""relativeToVRT=["']1""", found[1], re.IGNORECASE) and not os.path.isabs(file)):
            return found[0]
        return found[1] + html.escape(name.replace(file, copy_of(file), 1))

    for path in list(pathlib.Path(halorun_files.copied).rglob("*.[vV][rR][tT]")):
        text = re.sub(r"(<Source(?:Filename|Dataset)\b[^>]*>)([^<]+)", moved, os.fsdecode(path.read_bytes()))
        own = path.with_suffix(f".{os.getpid()}")  # other ranks have links to the same file
        own.write_bytes(os.fsencode(text))
        own.replace(path)


def count_stems(folder: str) -> Counter[str]:
    return Counter(path.name.split(".")[0] for path in pathlib.Path(folder).glob("*"))


def files_of(name: str) -> list[str]:
    try:
        return (gdal.OpenEx(name, gdal.OF_RASTER).GetFileList() if gdal else rasterio.open(name).files) or []
    except (AttributeError, OSError, RuntimeError):  # a sidecar is not an image, and reading reports a bad source
        return []


def with_sources(files: list[str]) -> list[str]:
    """Adds the files behind each source of a VRT, which GDAL does not list: nested sources, headers, overviews and masks."""
    found = [file for file in files if not re.match("/vsi|[^/]*:", file)]  # GDAL's own names are no paths
    found += dict.fromkeys(filter(None, (file_in(name) for name in files[1:] if re.match("/vsi|[^/]*:", name))))
    known = set(map(os.path.realpath, found))
    stems_in = functools.lru_cache(None)(count_stems)
    for i, file in enumerate(found):  # it grows meanwhile
        folder, stem = os.path.dirname(file), os.path.basename(file).split(".")[0]
        has_sidecars = found[0].lower().endswith(".vrt") and stems_in(folder)[stem] > 1
        if i == 0 or not (has_sidecars or file.lower().endswith(".vrt")):
            continue
        for source in map(file_in, files_of(file)):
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


def system_of(crs: str) -> Any:
    system = gdal.osr.SpatialReference()
    system.SetFromUserInput(crs)
    system.SetAxisMappingStrategy(gdal.osr.OAMS_TRADITIONAL_GIS_ORDER)
    return system


@functools.lru_cache(16)
def transformation_of(source: str, target: str) -> Any:
    return gdal.osr.CoordinateTransformation(system_of(source), system_of(target))


def projected(source: str, target: str, points: Any) -> Any:
    """Returns a row of x and one of y in another CRS. Points without a place there become NaN."""
    if gdal:
        transformation = transformation_of(source, target)

    def move(some: Any) -> Any:
        try:
            if gdal:
                return numpy.array(transformation.TransformPoints(some.T.tolist())).T[:2]
            return numpy.array(rasterio.warp.transform(source, target, *some))
        except Exception:  # noqa: BLE001 - one point fails all, with an error that rasterio does not export
            return some * numpy.nan if some.size == 2 else numpy.hstack([move(half) for half in numpy.array_split(some, 2, 1)])

    found = move(points)
    return numpy.where(numpy.isfinite(found).all(0), found, numpy.nan)


class Grid:
    """Pixels on a map. Points are a row of x and one of y."""

    def __init__(self, crs: str, transform: Any, size: Any) -> None:
        numbers = numpy.array(transform, float).reshape(2, 3)
        self.crs, self.corner, self.steps, self.size = crs, numbers[:, :1], numbers[:, 1:], numpy.array(size)
        self.degrees = system_of(crs).IsGeographic() if gdal else rasterio.crs.CRS.from_user_input(crs).is_geographic

    def transform(self) -> list[float]:
        return numpy.hstack([self.corner, self.steps]).ravel().tolist()

    def on_map(self, pixels: Any) -> Any:
        return self.corner + self.steps @ pixels

    def in_pixels(self, points: Any) -> Any:
        return numpy.linalg.inv(self.steps) @ (points - self.corner)

    def mesh(self, across: int, down: int) -> Any:
        return numpy.reshape(numpy.meshgrid(numpy.linspace(0, self.size[0], across), numpy.linspace(0, self.size[1], down)), (2, -1))

    def find(self, crs: str, points: Any) -> Any:
        """Returns where points of a CRS lie, in pixels."""
        points = projected(crs, self.crs, points)
        if self.degrees:
            points[0] -= 360 * numpy.round((points[0] - self.on_map(self.size[:, None] / 2)[0]) / 360)
        return self.in_pixels(points)

    def has(self, pixels: Any) -> Any:
        return ((pixels >= 0) & (pixels <= self.size[:, None])).all(0)

    def cover(self, file: Grid) -> None:
        """Becomes the window of its own lattice that covers a file."""
        points = projected(file.crs, self.crs, file.on_map(numpy.hstack([file.mesh(21, 21), file.mesh(201, 2), file.mesh(2, 201)])))
        points = points[:, numpy.isfinite(points[0])]
        if not points.size:
            raise ValueError("no part of the file has a place in the CRS of the grid; check the CRS of both")
        if self.degrees:
            poles = numpy.array([[-180.0, 180, -180, 180], [90, 90, -90, -90]])
            if not file.degrees:
                points = numpy.hstack([points, poles[:, file.has(file.find(self.crs, poles))]])
            if numpy.ptp(points[0] % 360) < 180 < numpy.ptp(points[0]):  # across the antimeridian
                points[0] %= 360
        pixels = self.in_pixels(points).round(6)
        first = numpy.floor(pixels.min(1))
        size = numpy.maximum(1, numpy.ceil(pixels.max(1)) - first)
        if size.max() >= 2**31:
            raise ValueError("the file would cover over 2 billion columns or rows of the grid; crop it first")
        self.corner, self.size = self.on_map(first[:, None]), size.astype(int)


def scales_of(file: Grid, grid: Grid) -> Any:
    """Returns the grid's pixels for one of the file, along x and y. GDAL would widen its filter differently in each block."""
    pixels = file.find(grid.crs, grid.on_map(grid.mesh(21, 21)))
    span = numpy.ptp(pixels, axis=1)
    used = numpy.minimum(file.size - numpy.floor(numpy.maximum(0, pixels.min(1).round(6))), span)
    inside = numpy.ptp(pixels.clip(0, file.size[:, None]), axis=1)
    jumps = abs(numpy.diff(pixels[0].reshape(21, 21))).max() > span[0] / 2
    if not jumps and inside.prod() > (span.prod() / 2 if grid.size.max() > 100 else 0):
        scales = grid.size / used  # as in gdalwarp, which takes such a grid in one piece
    else:
        common = grid.mesh(21, 21)[:, file.has(pixels)]
        if not common.size:
            common = grid.find(file.crs, file.on_map(file.mesh(5, 5)))
        at, right, below = (file.find(grid.crs, grid.on_map(common + [[x], [y]])) for x, y in ((0, 0), (1, 0), (0, 1)))
        steps = abs(right - at) + abs(below - at)
        steps = steps[:, (steps > 0).all(0)]
        scales = 1 / numpy.median(steps, 1) if steps.size else numpy.ones(2)
    return [1 / round(1 / s) if s < 1 and abs(1 / s - round(1 / s)) < 0.05 else float(s) for s in scales]  # as GDAL rounds


def element(tag: str, *content: Any, **attributes: Any) -> str:
    given = "".join(f' {key}="{value}"' for key, value in attributes.items())
    return f"<{tag}{given}>{''.join(map(str, content))}</{tag}>"


def dataset(grid: Grid, *content: str, **attributes: str) -> str:
    place = element("GeoTransform", str(grid.transform())[1:-1])
    return element("VRTDataset", place, *content, rasterXSize=grid.size[0], rasterYSize=grid.size[1], **attributes)


def transformer_of(file: Grid, grid: Grid) -> str:
    """Returns GDAL's exact transformer as XML. As in gdalwarp, longitudes wrap, and the file's area chooses the datum shift."""
    points = file.on_map(file.mesh(21, 21))
    options = {}
    if file.degrees and numpy.ptp(points[0]) <= 360 + abs(file.steps[0, 0]):
        options["CENTER_LONG"] = f"{points[0].mean():g}"
    with contextlib.suppress(RuntimeError):  # a map of another planet has no such area
        x, y = points if file.degrees else projected(file.crs, "EPSG:4326", points)
        if abs(x).max() <= 180 and abs(y).max() <= 90:
            options["AREA_OF_INTEREST"] = f"{x.min()},{y.min()},{x.max()},{y.max()}"
    projection = element(
        "ReprojectionTransformer",
        element("SourceSRS", html.escape(file.crs)),
        element("TargetSRS", html.escape(grid.crs)),
        element("Options", *(element("Option", value, key=key) for key, value in options.items())),
    )
    ends = [element(tag, str(g.transform())[1:-1]) for tag, g in (("SrcGeoTransform", file), ("DstGeoTransform", grid))]
    return element("GenImgProjTransformer", *ends, element("ReprojectTransformer", projection))


def gdal_version() -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", gdal.__version__ if gdal else rasterio.__gdal_version__)[:2]))


def holds(dtype: Any, value: float | None) -> bool:
    if value is None or dtype.kind not in "iu":
        return value is not None
    return numpy.iinfo(dtype).min <= value <= numpy.iinfo(dtype).max and value == int(value)


def share_datum(*grids: Grid) -> bool:
    """Reports whether projected grids differ only by a formula, so that PROJ has no choice to make."""
    texts = [system_of(g.crs).ExportToWkt() if gdal else rasterio.crs.CRS.from_user_input(g.crs).to_wkt() for g in grids]
    datums = [re.findall(r'^PROJCS.*?(DATUM\["[^"]+"),SPHEROID\["[^"]*"(,[\d.]+,[\d.]+).*?(PRIMEM\["[^"]+")', text) for text in texts]
    return bool(datums[0]) and datums[0] == datums[1] and not re.search("TOWGS84|EXTENSION", "".join(texts))


class Nearest:
    """Gives the samples of GDAL's exact nearest neighbour, but projects 49 points of a block instead of all.

    A polynomial gives the other points. GDAL gets each block in which the polynomial's error could pick another pixel.
    """

    NODES, DEGREE = numpy.cos(numpy.linspace(0, math.pi, 7)), 4

    def __init__(self, file: Grid, grid: Grid, source: Any, exact: Any, nodata: list[Any]) -> None:
        self.file, self.grid, self.source, self.exact, self.nodata = file, grid, source.read, exact, nodata
        self.places = functools.lru_cache(8)(self.find_places)  # bands and mask may be read one after the other

    def find_places(self, x: int, y: int, width: int, height: int) -> Any:
        """Returns the file's column and row for each pixel of a window, or None if one is in doubt."""
        nodes = numpy.meshgrid(x + (self.NODES + 1) / 2 * width, y + (self.NODES + 1) / 2 * height)
        known = self.file.find(self.grid.crs, self.grid.on_map(numpy.reshape(nodes, (2, -1)))).reshape(numpy.shape(nodes))
        powers = numpy.vander(self.NODES, self.DEGREE + 1)
        fit = numpy.linalg.pinv(powers)
        terms = fit @ known @ fit.T
        doubt = 16 * abs(powers @ terms @ powers.T - known).max() + 1e-8
        if not doubt < 1e-4:  # also NaN
            return None

        across, down = (numpy.vander((2 * numpy.arange(n) + 1) / n - 1, self.DEGREE + 1) for n in (width, height))
        places = down @ terms @ across.T
        whole = numpy.floor(places)
        places -= whole
        return whole.astype(int) if doubt < places.min() and places.max() < 1 - doubt else None

    def block(self, bands: list[int], *window: int) -> Any:
        places = self.places(*window)
        if places is None:
            return self.exact.read(bands, *window)
        x, y = places.clip(0, self.file.size[:, None, None] - 1)
        inside = (x == places[0]) & (y == places[1])
        if bands[0] > len(self.nodata):  # the mask
            return inside[None].astype(self.exact.dtype) * 255

        left, top = int(x.min()), int(y.min())
        width, height = int(x.max()) + 1 - left, int(y.max()) + 1 - top
        found = self.source(bands, left, top, width, height).reshape(len(bands), -1).take((y - top) * width + x - left, axis=1)
        fill = numpy.array([self.nodata[n - 1] or 0 for n in bands], found.dtype)[:, None, None]
        if found.dtype.kind == "f" and (numpy.isclose(found, fill) | ~numpy.isfinite(found)).any():  # GDAL has rules for these
            return self.exact.read(bands, *window)
        return numpy.where(inside, found, fill)

    def read(self, bands: list[int], x: int, y: int, width: int, height: int) -> Any:
        side, right, bottom = self.exact.chunks[-1], x + width, y + height
        return numpy.block([
            [self.block(bands, left, top, min(side, right - left), min(side, bottom - top)) for left in range(x, right, side)]
            for top in range(y, bottom, side)
        ])


def grid_of(to: dict[str, Any]) -> Grid:
    """Returns the grid of a Warp, in the unit of its CRS."""
    crs, unit, size = to["CRS"], to.get("Unit"), (to["Width"], to["Height"])
    if not re.fullmatch(r"\w+:\w+", crs):  # the WKT of a file
        return Grid(crs, to["Transform"], size)
    degrees = projected = False
    with contextlib.suppress(RuntimeError, ValueError):
        system = system_of(crs) if gdal else rasterio.crs.CRS.from_user_input(crs)
        degrees, projected = (system.IsGeographic(), system.IsProjected()) if gdal else (system.is_geographic, system.is_projected)
    if not degrees and not projected:
        raise ValueError(f"GDAL knows no CRS of a map with the code {crs}; check --grid")
    if unit and (unit == "deg") != bool(degrees):
        raise ValueError(f"{crs} is in {'degrees' if degrees else 'lengths'}; give --grid a size such as {'0.001deg' if degrees else '30m'}")

    factor = 1.0
    if unit == "deg" and gdal:
        factor = round(math.radians(1) / system.GetAngularUnits(), 12)
    elif unit in ("m", "km"):
        factor = (1000 if unit == "km" else 1) / (system.GetLinearUnits() if gdal else system.linear_units_factor[1])
    if not crs.startswith("EPSG:"):  # Halorun knows only the codes of EPSG
        crs = system.ExportToWkt() if gdal else system.to_wkt()
    return Grid(crs, numpy.multiply(to["Transform"], factor), size)


def warp(r: Any, name: str, to: dict[str, Any]) -> None:
    """Moves an open file onto a grid, which is a Warp of reader.go. Both libraries read the same VRT, in fixed blocks."""
    if not r.crs or r.transform is None:
        raise ValueError("cannot warp a file without a CRS and a geotransform; assign them, as with gdal_translate")
    if not gdal:
        importlib.import_module("rasterio.warp")
    file = Grid(r.crs if gdal else r.crs.to_wkt(), r.transform if gdal else r.transform.to_gdal(), r.shape[:-3:-1])
    grid = grid_of(to)
    if not grid.size.all():
        grid.cover(file)
    count, dtype = len(r.nodata), numpy.dtype(r.dtype)
    if to["Nodata"]:
        r.nodata = [None if to["Nodata"] == "none" else float(to["Nodata"])] * count
    values = [value if holds(dtype, value) else None for value in r.nodata[: count - r.alpha]]
    masked = None in values and not r.alpha
    kind = "Byte" if dtype == "u1" else dtype.name
    picks = r.labels or hasattr(r, "palette")
    if dtype == "i1" and gdal_version() < (3, 7):
        kind, picks, values = "Byte", True, [value and value % 256 for value in values]  # GDAL takes them as unsigned

    scales = scales_of(file, grid)
    options = {"INIT_DEST": ",".join(str(value or 0) for value in values), "ERROR_OUT_IF_EMPTY_SOURCE_WINDOW": "NO"}
    if gdal_version() < (3, 13):  # later ones go by the shape of a pixel, not by that of the block
        options["XSCALE"], options["YSCALE"] = scales
    settings = {
        "ResampleAlg": {"linear": "Bilinear", "area": "Average"}.get("" if picks else to["Filter"], "NearestNeighbour"),
        "WorkingDataType": kind,
        "SourceDataset": html.escape(name),
        "Transformer": transformer_of(file, grid),
        "BandList": "".join(band_mapping(n, value) for n, value in enumerate(values, 1)),
    }
    if error := to.get("MaxError"):
        settings["Transformer"] = element("ApproxTransformer", element("MaxError", error), element("BaseTransformer", settings["Transformer"]))
    if r.alpha:
        settings["SrcAlphaBand"] = str(count)
    elif hasattr(r, "valid") and (r.masks[0] == OF_BAND or set(values) != {None}):  # GDAL would ignore the mask
        settings["SourceDataset"], settings["SrcAlphaBand"] = html.escape(with_mask_band(name, file, kind, count)), str(count + 1)
    if r.alpha or masked:
        settings["DstAlphaBand"] = str(count + masked)
    longest = 2 ** int(numpy.clip(math.log2(4096 * min(scales)), 5, 10))  # GDAL holds all pixels of the file under a block
    side = min(longest, 256)
    text = dataset(
        grid,
        element("VRTRasterBand", dataType=kind, subClass="VRTWarpedRasterBand") * (count + masked),
        element("BlockXSize", longest if error else side),  # each row of a block needs three exact points
        element("BlockYSize", side),
        element("GDALWarpOptions", *(element("Option", v, name=k) for k, v in options.items()), *(element(*s) for s in settings.items())),
        subClass="VRTWarpedDataset",
    )
    warped = by_osgeo(text, NO_LEVELS) if gdal else by_rasterio(text, NO_LEVELS)
    size = warped.shape[-2:]
    plain_samples = dtype.name not in ("int8", "int64", "uint64") and dtype.kind in "iuf"
    plain_holes = not r.alpha and not hasattr(r, "valid") and len(set(map(str, values))) == 1
    if settings["ResampleAlg"] == "NearestNeighbour" and plain_samples and plain_holes and not error and share_datum(file, grid):
        warped = Nearest(file, grid, r, warped, values)
    vars(r).update(vars(Raster(lambda *window: warped.read(*window).view(dtype), count, size, (side, side), dtype)))
    r.valid = Raster(lambda _, *window: warped.read([count + 1], *window), 1, size, size, dtype) if masked else None
    r.transform, r.crs, r.levels = grid.transform(), grid.crs, []


def band_mapping(band: int, nodata: float | None) -> str:
    values = [element(tag, nodata) for tag in ("SrcNoDataReal", "DstNoDataReal") if nodata is not None]
    return element("BandMapping", *values, src=band, dst=band)


def with_mask_band(name: str, file: Grid, kind: str, count: int) -> str:
    """Returns a VRT that has the bands of a file, and then its mask."""

    def band(source: int | str, kind: str) -> str:
        parts = element("SourceFilename", html.escape(name)), element("SourceBand", source)
        return element("VRTRasterBand", element("SimpleSource", *parts), dataType=kind)

    return dataset(file, *(band(n + 1, kind) for n in range(count)), band("mask,1", "Byte"))


def read_times(r: Any) -> None:
    """Gives the raster the dates of its bands, which NetCDF has as a dimension."""
    for key in r.band_items[0]:
        name = key[len("NETCDF_DIM_") :]
        unit = r.items.get(f"{name}#units", "")
        if key.startswith("NETCDF_DIM_") and " since " in unit:
            r.times, r.time_unit, r.calendar = [items[key] for items in r.band_items], unit, r.items.get(f"{name}#calendar")


def load(name: str, grid: dict[str, Any] | None = None) -> Any:
    name = re.sub("^(s3|az)://", r"/vsi\1/", re.sub("^(?=https?://)", "/vsicurl/", name))
    if halorun_files.copied:
        point_at_copies()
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
    read_times(r)
    r.halorun_items = items_of(r, bool(grid))
    r.labels = r.layer_type == "thematic" and r.axes == "yx" and numpy.dtype(r.dtype).kind in "iu"
    r.halorun_corrections = ["labels of GDAL"] if r.labels else []
    if r.halorun_items:
        r.halorun_corrections.append("items of GDAL")
    if hasattr(r, "valid") and r.masks[0] != OF_DATASET:
        r.halorun_corrections.append("masks of GDAL")
    elif OF_BAND in r.masks:
        r.notices.append("the masks of single bands dropped: to keep one, read the result of gdal_translate -of VRT -b N")
    if grid:
        warp(r, name, grid)
    return r
