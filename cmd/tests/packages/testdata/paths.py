"""Checks that ".." after a symbolic link means the same to the package as to open and import."""

import importlib
import os
import sys
from pathlib import Path

import halorun
import numpy

for folder, value in (("disk", 3), (".", 100)):
    Path(folder, "code").mkdir(parents=True)
    Path(folder, "code/helper.py").write_text(f"def add(block): return block + {value}")
    numpy.save(f"{folder}/in.npy", numpy.full((4, 4), value, "u1"))
os.symlink("disk/code", "link")
link = os.path.abspath("link")
sys.path.append(link + "/../code")
helper = importlib.import_module("helper")

assert (halorun.read("link/../in.npy") == 3).all()

os.chdir(link)
os.environ["PWD"] = link
halorun.run("../in.npy", "../out.npy", halorun.blocks(helper.add), np=1)
assert (numpy.load("../out.npy") == 6).all()
