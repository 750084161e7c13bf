"""Checks that each fact of a file reaches OUTPUT, or that a notice names it.

facts.py PROGRAM has GDAL, tifffile, nibabel and PyAV write the inputs and read the results.
facts.py PROGRAM PYTHON uses xarray of that interpreter for Zarr.
Both work in the current folder, and print the matrix.
"""

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple
from xml.etree import ElementTree

import av
import nibabel
import numpy as np
import tifffile
from osgeo import gdal, gdal_array, osr

gdal.UseExceptions()
gdal.PushErrorHandler("CPLQuietErrorHandler")
gdal.SetConfigOption("GDAL_TIFF_INTERNAL_MASK", "YES")
gdal.SetConfigOption("GTIFF_REPORT_COMPD_CS", "YES")  # GeoJP2 has the keys of GeoTIFF 1.0

Facts = dict[str, Any]

# Every notice about a fact has one of these words.
GEO = "georeferencing|GeoTIFF|aux.xml"
WORDS = {
    "place": GEO + "|geotransform|bbox|coordinates",
    "crs": GEO + "|CRS",
    "points": GEO + "|control points",
    "nodata": "nodata|missing",
    "mask": "mask|alpha|NODATA_VALUES",
    "scale": "scale|calibration",
    "unit": "unit|calibration|aux.xml",
    "names": "names|aux.xml",
    "items": "item|aux.xml",
    "palette": "palette",
    "labels": "labels",
    "classes": "categor|aux.xml|flag_meanings",
    "range": "valid_",
    "colours": "colours",
    "pixel": "axes|pixel size|resolution",
    "origin": "axes|position|origin",
    "z": "axes|along",
    "t": "axes|along|frame rate",
    "affine": "affine",
    "note": "descrip",
    "title": "title|tags",
}

# The ending of each format, and the facts for which a notice is not enough.
OF_MAPS = "place crs nodata mask scale unit names labels "
OF_MICROSCOPES = "colours pixel origin z t "
FORMATS = {
    "tiff": ("tif", OF_MAPS + "items points palette pixel z t"),
    "cog": ("tif", OF_MAPS + "points palette pixel"),
    "ome-tiff": ("ome.tif", OF_MAPS + OF_MICROSCOPES + "points"),
    "ome-zarr-0.4": ("zarr", OF_MAPS + OF_MICROSCOPES),
    "ome-zarr": ("zarr", OF_MAPS + OF_MICROSCOPES),
    "png": ("png", "mask palette labels"),
    "npy": ("npy", ""),
    "jpeg": ("jpg", ""),
    "webp": ("webp", ""),
    "gif": ("gif", ""),
    "bmp": ("bmp", ""),
    "nii": ("nii", "affine labels pixel z t"),
    "pnm": ("pnm", ""),
    "pam": ("pam", ""),
    "dzi": ("dzi", ""),
    "mp4": ("mp4", ""),
}
FOR_DISPLAY = ("png", "jpeg", "webp", "gif", "bmp", "pnm", "pam", "dzi", "mp4")

GRID = [400000, 10, 0, 5000000, 0, -10]
DEGREES = [10, 0.001, 0, 0.016, 0, -0.001]
MAP = {"place": GRID, "crs": "EPSG:32633"}
MAPS: dict[str, Facts] = {
    "heights": MAP | {"nodata": 7, "scale": [[0.5, -3]], "unit": ["ft"], "names": ["height"],
                      "items": ["up", "665"]},
    "bands": MAP | {"scale": [[2, 1], [3, 0]], "unit": ["K", "°C"], "names": ["a&b", "grün"]},
    "compound": {"place": GRID, "crs": "EPSG:26910+6360"},
    "feet": {"place": [400000, 10, 0, 200000, 0, 10], "crs": "EPSG:2263"},
    "km": {"place": [40, 8, 6, 50, 6, -8], "crs": "+proj=laea +lat_0=52 +ellps=GRS80 +units=km"},
    "mars": {"place": DEGREES, "crs": "+proj=longlat +R=3396190"},
    "masked": MAP | {"mask": 32},
    "cover": MAP | {"palette": [9, 8, 7], "labels": True},
    "legend": {"classes": ["water", "wood"]},
    "scan": {"points": 3},
}


class Source(NamedTuple):
    """An input with the facts that it states. Those in unused need only be named."""

    path: str
    facts: Facts
    unused: str = ""
    flags: str = ""


def ramp(*shape: int) -> Any:
    return np.broadcast_to(np.arange(32, dtype="u1"), (*shape, 32, 32)).copy()


def reference(crs: str) -> Any:
    made = osr.SpatialReference()
    made.SetFromUserInput(crs)
    made.SetAxisMappingStrategy(osr.OAMS_TRADITIONAL_GIS_ORDER)
    return made


def dataset(facts: Facts) -> Any:
    samples = ramp(len(facts.get("names", [""])))
    made = gdal.GetDriverByName("MEM").CreateCopy("", gdal_array.OpenArray(samples))
    first = made.GetRasterBand(1)
    if "place" in facts:
        made.SetGeoTransform(facts["place"])
        made.SetSpatialRef(reference(facts["crs"]))
    for i, name in enumerate(facts.get("names", [])):
        band = made.GetRasterBand(i + 1)
        band.SetDescription(name)
        band.SetScale(facts["scale"][i][0])
        band.SetOffset(facts["scale"][i][1])
        band.SetUnitType(facts["unit"][i])
    if "items" in facts:
        made.SetMetadataItem("ORBIT", facts["items"][0])
        first.SetMetadataItem("WAVELENGTH", facts["items"][1])
    if "nodata" in facts:
        first.SetNoDataValue(facts["nodata"])
    if "mask" in facts:
        made.CreateMaskBand(gdal.GMF_PER_DATASET)
        first.GetMaskBand().WriteArray((samples[0] != 3) * 255)
    if "palette" in facts:
        table = gdal.ColorTable()
        table.CreateColorRamp(0, tuple(facts["palette"]), 255, (255, 0, 99))
        first.SetColorTable(table)
        first.SetColorInterpretation(gdal.GCI_PaletteIndex)
        first.SetMetadataItem("LAYER_TYPE", "thematic")
    if "classes" in facts:
        first.SetCategoryNames(facts["classes"])
    if "points" in facts:
        points = [gdal.GCP(x, -y, 0, x, y) for x, y in [(0, 0), (9, 0), (0, 9)]]
        made.SetGCPs(points, reference("EPSG:4326"))
    return made


def written_by_gdal() -> Iterator[Source]:
    for name, facts in MAPS.items():
        gdal.GetDriverByName("GTiff").CreateCopy(f"{name}.tif", dataset(facts))
        yield Source(f"{name}.tif", facts)
        gdal.Translate(f"{name}.vrt", f"{name}.tif")
        yield Source(f"{name}.vrt", facts, "points")
        if name != "masked":
            gdal.Translate(f"{name}.jp2", f"{name}.tif", options="-co REVERSIBLE=YES -co QUALITY=100")
            yield Source(f"{name}.jp2", {k: facts[k] for k in facts.keys() & kept(f"{name}.jp2", facts)})
        if name in ("heights", "compound", "feet", "mars"):
            gdal.Translate(f"{name}.zarr", f"{name}.tif", format="Zarr")
            yield Source(f"{name}.zarr", {k: facts[k] for k in facts if k not in ("names", "unit", "items")})
        if name in ("heights", "legend", "scan"):
            for path in (f"{name}.png", f"{name}.jpg"):  # most facts are in the .aux.xml
                gdal.Translate(path, f"{name}.tif")
                yield Source(path, {k: facts[k] for k in kept(path, facts)}, OF_MAPS + "items points")
        if name in ("bands", "compound", "cover", "legend"):
            yield Source(f"{name}.tif", facts, flags="--reader gdal")
    gdal.Translate("beside.tif", "heights.tif", options="-co PROFILE=BASELINE")
    yield Source("beside.tif", MAPS["heights"], OF_MAPS + "items")
    for day in "12":
        gdal.Translate(f"day{day}.tif", "heights.tif")
    for pattern, flags in [("day{c}.tif", "--bands 2"), ("day{t}.tif", "--project mean")]:
        yield Source(pattern, {k: v for k, v in MAPS["heights"].items() if k != "names"}, flags=flags)


def kept(path: str, facts: Facts) -> set[str]:
    found = read_by_gdal(path)
    return {fact for fact in facts if same(fact, facts[fact], found.get(fact))}


def written_by_tifffile() -> Iterator[Source]:
    plane = {"pixel": [0.5, 0.25], "names": ["DAPI", "GFP"], "colours": ["0000FF", "00FF00"]}
    plane["origin"] = [30, 40]
    luts = [np.outer(rgb, np.arange(256)).astype("u1") for rgb in [(0, 0, 1), (0, 1, 0)]]
    for name, shape, facts in [("plane", (1, 1, 2), plane), ("stack", (2, 3, 2), plane | {"z": 2, "t": 90})]:
        count = int(np.prod(shape))
        ome = {
            "axes": "TZCYX",
            "PhysicalSizeX": 500, "PhysicalSizeXUnit": "nm", "PhysicalSizeY": 0.25, "PhysicalSizeZ": 2,
            "TimeIncrement": 1.5, "TimeIncrementUnit": "min",
            "Channel": {"Name": plane["names"], "Color": [0xFFFF, 0xFF00FF]},
            "Plane": {"PositionX": [30] * count, "PositionXUnit": ["µm"] * count,
                      "PositionY": [40] * count, "PositionYUnit": ["µm"] * count},
        }
        tifffile.imwrite(f"{name}.ome.tif", ramp(*shape), metadata=ome)
        yield Source(f"{name}.ome.tif", facts)
        imagej = {
            "axes": "TZCYX", "unit": "\\u00B5m", "spacing": 2, "finterval": 1.5, "tunit": "min",
            "xorigin": -60, "yorigin": -160, "cf": 0, "c0": -3, "c1": 0.5, "vunit": "K",
            "mode": "composite", "LUTs": luts, "Labels": plane["names"] * (count // 2),
        }
        tifffile.imwrite(f"{name}.tif", ramp(*shape), imagej=True, resolution=(2, 4), metadata=imagej)
        yield Source(f"{name}.tif", facts | {"scale": [[0.5, -3]] * 2, "unit": ["K"] * 2})


def written_by_nibabel() -> Iterator[Source]:
    affine = [[-0.5, 0, 0, 30], [0, 0.25, 0, 40], [0, 0, 2, 50], [0, 0, 0, 1]]
    plane = {"affine": affine, "pixel": [500, 250], "scale": [[0.5, -3]], "note": "T1"}
    for name, shape, facts in [("slice", (), plane), ("volumes", (2, 3), plane | {"z": 2000, "t": 1})]:
        image = nibabel.Nifti1Image(ramp(*shape).T, np.array(affine))
        image.header.set_xyzt_units("mm", "sec")
        image.header.set_slope_inter(0.5, -3)
        image.header["descrip"] = facts["note"]
        nibabel.save(image, f"{name}.nii")
        yield Source(f"{name}.nii", facts)


def written_by_av() -> Source:
    with av.open("film.mkv", "w") as film:
        film.metadata["title"] = "Film"
        stream = film.add_stream("ffv1", rate=4, width=32, height=32, pix_fmt="gray")
        for frame in [*(av.VideoFrame.from_ndarray(plane, "gray") for plane in ramp(3)), None]:
            film.mux(stream.encode(frame))
    return Source("film.mkv", {"t": 0.25, "title": "Film"}, flags="--reader video")


def read_by_nibabel(path: str) -> Facts:
    image = nibabel.load(path)
    length, time = image.header.get_xyzt_units()
    steps = [round(measure(step, length), 3) for step in image.header["pixdim"][1:4]]
    return {
        "affine": image.affine, "pixel": steps[:2], "z": steps[2], "t": measure(image.header["pixdim"][4], time),
        "origin": [round(measure(place, length), 3) for place in image.affine[:2, 3]],
        "scale": [[image.dataobj.slope, image.dataobj.inter]] * image.header["dim"][5],
        "note": image.header["descrip"].item().decode(), "labels": image.header.get_intent()[0] == "label",
    }


def read_by_gdal(path: str, channels: int = 1) -> Facts:
    d = gdal.Open(path)
    bands = [d.GetRasterBand(i + 1) for i in range(d.RasterCount)]
    if len(bands) < channels and d.GetSubDatasets():  # the second channel is a page
        page = gdal.Open(d.GetSubDatasets()[1][0])
        bands.append(page.GetRasterBand(1))
    first, table = bands[0], bands[0].GetColorTable()
    return {
        "place": d.GetGeoTransform(), "crs": d.GetProjection(), "points": d.GetGCPCount(),
        "nodata": first.GetNoDataValue(), "mask": (first.GetMaskBand().ReadAsArray() == 0).sum(),
        "scale": [[b.GetScale() or 1, b.GetOffset() or 0] for b in bands],
        "unit": [b.GetUnitType() for b in bands], "names": [b.GetDescription() for b in bands],
        "items": [d.GetMetadataItem("ORBIT"), first.GetMetadataItem("WAVELENGTH")],
        "palette": table and table.GetColorEntry(0)[:3], "classes": first.GetCategoryNames(),
        "labels": "thematic" in (first.GetMetadataItem("LAYER_TYPE"), d.GetMetadataItem("LAYER_TYPE")),
    }


def measure(number: Any, unit: str | None) -> float:
    """Returns micrometres or seconds."""
    factors = {"nm": 1e-3, "nanometer": 1e-3, "mm": 1e3, "millimeter": 1e3, "min": 60, "minute": 60}
    factors |= dict.fromkeys(["µm", "\\u00B5m", "micron", "micrometer", "s", "sec", "second"], 1)
    return float(number or 0) * factors.get(unit or "", 0)


def read_ome(xml: str) -> Facts:
    pixels = ElementTree.fromstring(xml).find(".//{*}Pixels")
    channels = pixels.findall("{*}Channel")

    def get(element: Any, name: str, unit: str = "µm") -> float:
        return measure(element.get(name), element.get(name + "Unit", unit))

    times = [get(plane, "DeltaT", "s") for plane in pixels.findall("{*}Plane")]
    return {
        "pixel": [get(pixels, "PhysicalSize" + a) for a in "XY"],
        "z": get(pixels, "PhysicalSizeZ"), "t": get(pixels, "TimeIncrement", "s") or max(times[:2], default=0),
        "origin": [get(p, "Position" + a, "") for p in pixels.findall("{*}Plane")[:1] for a in "XY"],
        "names": [c.get("Name") for c in channels],
        "colours": [f"{int(c.get('Color', -1)) >> 8 & 0xFFFFFF:06X}" for c in channels],
    }


def read_by_tifffile(path: str) -> Iterator[Facts]:
    with tifffile.TiffFile(path) as f:
        tags = f.pages[0].tags
        if f.is_ome:
            yield read_ome(f.ome_metadata)
        if m := f.imagej_metadata:
            sides = [tags[a + "Resolution"].value for a in "XY"]
            pixel = [measure(d / n, m.get("unit")) for n, d in sides]
            yield {
                "pixel": pixel, "origin": [-m.get(a + "origin", 0) * p for a, p in zip("xy", pixel)],
                "z": measure(m.get("spacing"), m.get("unit")),
                "t": measure(m.get("finterval"), m.get("tunit", "s")),
                "scale": [[m.get("c1", 1), m.get("c0", 0)]] * 2, "unit": [m.get("vunit")] * 2,
                "names": m.get("Labels", [])[:2],
                "colours": [bytes(lut[:, -1]).hex().upper() for lut in m.get("LUTs", [])],
            }


def read_ome_zarr(path: str) -> Facts:
    root = json.loads(next(f for f in (Path(path, ".zattrs"), Path(path, "zarr.json")) if f.exists()).read_text())
    root = root.get("attributes", root)
    ome = root.get("ome", root)
    image, channels = ome["multiscales"][0], ome.get("omero", {}).get("channels", [])
    along = {
        (t["type"], axis["name"]): measure(number, axis.get("unit"))
        for t in image["datasets"][0]["coordinateTransformations"]
        for axis, number in zip(image["axes"], t[t["type"]])
    }
    return {
        "pixel": [along["scale", a] for a in "xy"], "origin": [along.get(("translation", a), 0) for a in "xy"],
        "z": along.get(("scale", "z")), "t": along.get(("scale", "t")), "labels": "image-label" in ome,
        "names": [c["label"] for c in channels], "colours": [c["color"] for c in channels],
    }


def readings(path: str) -> Iterator[Facts]:
    if path.endswith(".zarr"):
        yield read_ome_zarr(path)
    elif path.endswith(".nii"):
        yield read_by_nibabel(path)
    elif not path.endswith((".npy", ".pam", ".dzi", ".mp4")):  # a notice must name each fact
        yield from (read_by_gdal(path, channels) for channels in (1, 2))
    if path.endswith(".tif"):
        yield from read_by_tifffile(path)
    elif Path(path).is_file() and (in_exif := re.search(b"<OME .*</OME>", Path(path).read_bytes())):
        yield read_ome(in_exif[0].decode())


def same(fact: str, want: Any, got: Any) -> bool:
    if fact == "crs":
        return bool(got) and reference(want).ExportToProj4() == reference(got).ExportToProj4()
    if got is None or np.shape(want) != np.shape(got):
        return False
    return want == got if np.array(want).dtype.kind == "U" else np.allclose(want, got, rtol=1e-9)


def by_xarray(*args: str) -> Any:
    script = Path(__file__).with_name("factsxarray.py")
    return json.loads(subprocess.check_output([sys.argv[2], "-W", "ignore", script, *args]))


def jobs() -> Iterator[tuple[Source, str]]:
    """Yields the inputs with the formats of their results."""
    with_xarray = len(sys.argv) > 2
    for source in [*written_by_gdal(), *written_by_tifffile(), *written_by_nibabel(), written_by_av()]:
        for name in FORMATS:
            if ("zarr" in name) == with_xarray:
                yield source, name
    for fields in by_xarray() if with_xarray else []:
        for name in FORMATS:
            yield Source(*fields), name


def convert(sources: list[Source], name: str, output: str) -> Iterator[tuple[Source, str, str]]:
    """Runs one job for sources with the same flags. Yields each with its result and its notices."""
    ending = FORMATS[name][0]
    files = [sources[0].path, f"{output}.{ending}"]
    if len(sources) > 1:
        Path("list").write_text("\n".join(source.path for source in sources))
        files = ["--pictures-log", f"{output}.log", "--output-name", "{n}." + ending, "@list", output]
    command = [sys.argv[1], "convert", "-n", "1", "--python", sys.executable, "--format", name]
    command += [*sources[0].flags.split(), *files]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"{command}: {done.stderr}")

    if len(sources) == 1:
        yield sources[0], files[1], done.stderr
        return
    rows = {row["input"]: row for row in map(json.loads, Path(f"{output}.log").read_text().splitlines())}
    for source in sources:
        row = rows[str(Path(source.path).absolute())]
        yield source, f"{output}/{row['output']}", "\n".join(row.get("notices") or [])


def main() -> None:
    batches: dict[tuple[str, str], list[Source]] = {}
    for source, name in jobs():
        is_stack = source.facts.keys() & {"z", "t"} or source.path.startswith("variable")
        if is_stack and name in ("cog", *FOR_DISPLAY):  # they hold no stacks
            continue
        if len(source.facts.get("names", [])) == 2 and name in FOR_DISPLAY:
            continue
        batches.setdefault((name, source.flags), []).append(source)
    results = {
        path: (source, name, notices.replace(source.path, "INPUT"))
        for i, ((name, _), sources) in enumerate(batches.items())
        for source, path, notices in convert(sources, name, str(i))
    }
    zarrs = [path for path in results if Path(path, "zarr.json").exists() or Path(path, "0/.zattrs").exists()]
    of_xarray = by_xarray(*zarrs) if zarrs else {}
    faults = []
    for path, (source, name, notices) in results.items():
        found, row = [*readings(path), of_xarray.get(path, {})], f"{source.path} {source.flags} to {name}"
        for fact, want in source.facts.items():
            cell = "named" if re.search(WORDS[fact], notices) else "lost silently"
            if any(same(fact, want, one.get(fact)) for one in found):
                cell = "kept"
            elif cell != "named" or fact in FORMATS[name][1].split() and fact not in source.unused.split():
                faults.append(f"{row}: {fact} is {cell}: {[one.get(fact) for one in found]}; {notices!r}")
            print(row, fact, cell, sep="\t")
    sys.exit("\n".join(faults) or None)


main()
