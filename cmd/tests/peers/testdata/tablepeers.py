"""Checks that pyarrow reads the same table from Halorun's Parquet as from its CSV: tablepeers.py HALORUN

It writes its files to the working folder.
"""
import os
import subprocess
import sys

import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet
import tifffile


def run(table: str, *ops: str) -> None:
    flags = ["--quiet", "--overwrite", "--checkpoint", "off", "--table", table]
    subprocess.run([sys.argv[1], "run", *flags, "in", "out", "calc:expr=b1>0.7", *ops], check=True)


os.mkdir("in")
rng = np.random.default_rng(1)
tifffile.imwrite("in/floats.tif", rng.random((40, 50, 3), "f4"), photometric="rgb")
tifffile.imwrite('in/whole, "quoted".tif', rng.integers(0, 2, (30, 20), "u1"))
for components in ["components", "components:min-area=10000"]:
    run("t.csv", components)
    run("t.parquet", components)
    got = pyarrow.parquet.read_table("t.parquet")
    assert got.schema.types == [pa.string()] + 6 * [pa.int64()] + 11 * [pa.float64()], got.schema
    want = pyarrow.csv.read_csv("t.csv", convert_options=pyarrow.csv.ConvertOptions(column_types=got.schema))
    assert got.equals(want), (got, want)
