"""Writes zarrs.tar.gz: small Zarrs by zarr-python, TensorStore and ome-zarr, for zarrread_test.go.

    python make_zarrs.py zarrs.tar.gz [ARRAYS [LONGEST_SIDE]]

It needs zarr 3, ome-zarr and tensorstore from conda-forge. cases.json lists the Zarrs. Their samples
follow from their places, so no expected pictures are stored.
"""

import gzip
import io
import json
import random
import sys
import tarfile
import tempfile
import warnings
from pathlib import Path
from typing import Any

import numcodecs
import numpy as np
import numpy.typing as npt
import tensorstore
import zarr
from ome_zarr.format import FormatV04, FormatV05
from ome_zarr.writer import write_multiscale

Json = dict[str, Any]
TYPES = ["bool", "float16", "float32", "float64"] + [f"{u}int{n}" for u in ("", "u") for n in (8, 16, 32, 64)]
AXES = ["yx", "cyx", "yxc", "zyx", "tczyx", "czyx", "zyxc", "xyz", "ztyx"]
BLOSC = ["blosclz", "lz4", "lz4hc", "zlib", "zstd", "snappy"]
COMPRESSORS = ["none", "zstd", "gzip", "zlib", "plain lz4"] + ["blosc " + name for name in BLOSC]
FILL = 7


def samples(axes: str, sizes: dict[str, int], kind: str) -> npt.NDArray[Any]:
    """Returns what zarrSample in the tests returns. The top left quarter has only the fill value."""
    t, c, z, y, x = np.indices([sizes.get(a, 1) for a in "tczyx"])
    v = ((t * sizes.get("z", 1) + z) * 11 + c * 29 + y * 3 + x // 2) % 101
    v[(2 * y < sizes["y"]) & (2 * x < sizes["x"])] = FILL
    rest = [a for a in "tczyx" if a not in axes]
    v = v.transpose(["tczyx".index(a) for a in [*axes, *rest]]).reshape([sizes[a] for a in axes])
    return np.asarray(v % 2 if kind == "bool" else v).astype(kind)


def write_array(path: Path, number: int, rng: random.Random, side: int) -> Json:
    axes, kind, compressor = AXES[number % len(AXES)], rng.choice(TYPES), COMPRESSORS[number % len(COMPRESSORS)]
    sizes = {a: rng.randint(side // 2, side) if a in "yx" else rng.randint(2, 3) for a in axes}
    data = samples(axes, sizes, kind)
    chunks = [rng.randint(sizes[a] // 3 + 1, sizes[a] + 1) for a in axes]
    fill = True if kind == "bool" else FILL
    big, separator, shuffle = rng.random() < 0.3, rng.choice("./"), rng.randint(0, 2)
    name, _, inner = compressor.removeprefix("plain ").partition(" ")
    block = rng.choice([0, 0, 200, 512])
    if name in ("zlib", "lz4") or (inner != "snappy" and rng.random() < 0.3):
        config: Json = {"cname": inner, "shuffle": shuffle, "blocksize": block} if inner else {}
        zarr.create_array(
            str(path), shape=data.shape, dtype=data.dtype.newbyteorder(">" if big else "<"), zarr_format=2,
            chunks=tuple(chunks), fill_value=fill, order="F" if rng.random() < 0.4 else "C",
            compressors=None if name == "none" else numcodecs.get_codec({"id": name, **config}),
            chunk_key_encoding={"name": "v2", "separator": separator}, attributes={"_ARRAY_DIMENSIONS": list(axes)},
        )[:] = data
        return {"Sizes": sizes, "Type": kind}

    def transposed(shape: list[int], order: list[int]) -> tuple[list[Json], list[int]]:
        if rng.random() < 0.6:
            return [], shape
        return [{"name": "transpose", "configuration": {"order": order}}], [shape[i] for i in order]

    def plain() -> list[Json]:
        return [{"name": "bytes", "configuration": {"endian": "big" if big else "little"}}]

    def checksum(chance: float) -> list[Json]:
        return [{"name": "crc32c"}] if rng.random() < chance else []

    config = {"level": 3}
    if inner:
        words = ["noshuffle", "shuffle", "bitshuffle"]
        config = {"cname": inner, "clevel": 5, "shuffle": words[shuffle], "typesize": data.itemsize, "blocksize": block}
    packing = [] if name == "none" else [{"name": name, "configuration": config}]
    codecs = transposed(chunks, rng.sample(range(len(axes)), len(axes)))[0]
    codecs += plain() + checksum(0.1) + packing + checksum(0.2)
    if rng.random() < 0.6:
        # TensorStore fails to write transposed shards unless the order is its own inverse.
        outer, shape = transposed(chunks, list(reversed(range(len(axes)))))
        chunks = [n * rng.randint(1, 2) for n in chunks]
        codecs = [*outer, {"name": "sharding_indexed", "configuration": {
            "chunk_shape": shape, "codecs": codecs, "index_codecs": plain() + checksum(0.8),
            "index_location": rng.choice(["start", "end"]),
        }}]
    tensorstore.open({"driver": "zarr3", "kvstore": {"driver": "file", "path": str(path)}, "metadata": {
        "shape": data.shape, "data_type": kind, "fill_value": fill, "dimension_names": list(axes), "codecs": codecs,
        "chunk_grid": {"name": "regular", "configuration": {"chunk_shape": chunks}},
        "chunk_key_encoding": {"name": rng.choice(["default", "v2"]), "configuration": {"separator": separator}},
    }}, create=True).result().write(data).result()
    return {"Sizes": sizes, "Type": kind}


def write_ome(path: Path, version: int) -> Json:
    sizes = {"t": 2, "c": 2, "z": 3, "y": 12, "x": 18}
    data = samples("tczyx", sizes, "uint16")
    group = zarr.open_group(str(path), mode="w", zarr_format=2 if version == 4 else 3)
    kinds = {"t": {"type": "time", "unit": "second"}, "c": {"type": "channel"}}
    write_multiscale(
        [data, data[..., ::2, ::2]], group, fmt=FormatV04() if version == 4 else FormatV05(),
        axes=[{"name": a, **kinds.get(a, {"type": "space", "unit": "micrometer"})} for a in sizes],
        coordinate_transformations=[
            [{"type": "scale", "scale": [30, 1, 2, 0.25 * n, 0.5 * n]}, {"type": "translation", "translation": [0, 0, 5, 10, 20]}]
            for n in (1, 2)
        ],
        storage_options={"chunks": (1, 2, 2, 12, 18)},
    )
    omero = {"channels": [
        {"label": label, "color": colour, "window": {"min": 0, "max": 65535, "start": 3, "end": 90}}
        for label, colour in (("DAPI & more", "0000FF"), ("GFP", "00FF00"))
    ]}
    attributes: Json = dict(group.attrs)
    (attributes if version == 4 else attributes["ome"])["omero"] = omero
    group.attrs.update(attributes)
    return {"Sizes": sizes, "Type": "uint16"}


def main(out: str, arrays: str = "44", side: str = "30") -> None:
    warnings.simplefilter("ignore")
    rng = random.Random(35)
    with tempfile.TemporaryDirectory() as name, gzip.GzipFile(out, "wb", mtime=0) as packed:
        folder = Path(name)
        cases = {f"a{n}": write_array(folder / f"a{n}", n, rng, int(side)) for n in range(int(arrays))}
        cases |= {f"ome{n}": write_ome(folder / f"ome{n}", n) for n in (4, 5)}
        (folder / "cases.json").write_text(json.dumps(cases))
        with tarfile.open(fileobj=packed, mode="w") as tar:
            for path in sorted(p for p in folder.rglob("*") if p.is_file()):
                entry = tarfile.TarInfo(str(path.relative_to(folder)))
                entry.size = path.stat().st_size
                tar.addfile(entry, io.BytesIO(path.read_bytes()))


if __name__ == "__main__":
    main(*sys.argv[1:])
