"""Lets pip and uv run 'make wheel'. The hooks are those of PEP 517 and PEP 660."""

from __future__ import annotations

import email
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
IN_SDIST = (HERE / "PKG-INFO").exists()
ROOT = HERE / "source" if IN_SDIST else HERE.parent.parent
ARCHS = {"x86_64": "amd64", "aarch64": "arm64"}


def check_tools() -> None:
    if sys.platform != "linux" or platform.machine() not in ARCHS:
        sys.exit("halorun: wheels are only for Linux on x86-64 or arm64; run 'make install', and put packaging/python into PYTHONPATH")
    if not (ROOT / "go.mod").exists():
        sys.exit(f"halorun: {HERE} is outside its repository; install from a whole clone, with uv or with pip 21.3 or later")
    if not shutil.which(os.getenv("GO", "go")):
        (version,) = re.findall(r"(?m)^go (\S+)", (ROOT / "go.mod").read_text())
        sys.exit(f"halorun: the build needs Go {version} or later, but go is not in PATH; install it from https://go.dev/dl/")
    if not shutil.which("make"):
        sys.exit("halorun: the build needs make, which is not in PATH; install it, as with 'apt install make'")


def make(target: str, *settings: str) -> None:
    check_tools()
    if IN_SDIST:
        settings += ("COMMIT=" + (HERE / "COMMIT").read_text().strip(),)

    # The programs must run where this interpreter does.
    variables = {name: value for name, value in os.environ.items() if name not in ("GOOS", "GOARCH", "SUFFIX")}
    command = ["make", target, f"ARCHS={ARCHS[platform.machine()]}", *settings]
    if subprocess.call(command, cwd=ROOT, env=variables):
        sys.exit(f"halorun: 'make {target}' failed in {ROOT}; see the messages of Go and make above")


def work_folder() -> tempfile.TemporaryDirectory[str]:
    """Returns a folder without blanks or quotes in its path, which make cannot take."""
    plain = re.fullmatch(r"[\w/.+-]+", tempfile.gettempdir())
    return tempfile.TemporaryDirectory(prefix="halorun-", dir=None if plain else "/tmp")


def make_wheel(folder: str, flags: str) -> str:
    with work_folder() as work:
        make("wheel", f"BIN={work}/halorun", f"PACKAGES={work}", f"WHEEL_FLAGS={flags}")
        (wheel,) = Path(work).glob("*.whl")
        shutil.copy(wheel, Path(folder, wheel.name))
    return wheel.name


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return make_wheel(wheel_directory, "")


def build_editable(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    return make_wheel(wheel_directory, "-editable")


def only_source(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    unwanted = re.fullmatch(r"\..*|.*_test\.go|testdata|dist|venv|__pycache__", os.path.basename(entry.name))
    return None if unwanted else entry


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    """Packs what 'make wheel' needs. 'uv build' and 'python -m build' make their wheels from this archive."""
    sources = {"Makefile", ".ci/targets.mk", "LICENSE", "go.mod", "go.sum", "cmd", "internal"}
    sources.update(file.parent.name for file in ROOT.glob("*/*.go"))
    with work_folder() as work:
        make("sdist-metadata", f"PACKAGES={work}")
        metadata = email.message_from_bytes(Path(work, "PKG-INFO").read_bytes())
        name = f"{metadata['Name']}-{metadata['Version']}"

        with tarfile.open(Path(sdist_directory, name + ".tar.gz"), "w:gz", compresslevel=6, dereference=True) as archive:
            for file in (HERE / "pyproject.toml", Path(__file__), *Path(work).iterdir()):
                archive.add(file, f"{name}/{file.name}")
            for source in sorted(sources):
                archive.add(ROOT / source, f"{name}/source/{source}", filter=only_source)
    return name + ".tar.gz"
