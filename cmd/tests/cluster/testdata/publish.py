"""Writes packages into a folder: publish.py FOLDER FILE VERSION CODE [REQUIREMENT]. NAME.tar.gz has no wheel."""

import io
import sys
import tarfile
import zipfile
from pathlib import Path

folder, file, version, code, *requirements = sys.argv[1:]
name = file.partition(".")[0]
info, wheel = f"{name}-{version}.dist-info", Path(folder, f"{name}-{version}-py3-none-any.whl")
metadata = f"Metadata-Version: 2.2\nName: {name}\nVersion: {version}\n" + "".join(f"Requires-Dist: {r}\n" for r in requirements)
with zipfile.ZipFile(wheel, "w") as archive:
    archive.writestr(file.replace(".tar.gz", ".py"), code)
    archive.writestr(f"{info}/METADATA", metadata)
    archive.writestr(f"{info}/WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n")
    archive.writestr(f"{info}/RECORD", "")

if file.endswith(".tar.gz"):
    backend = f"import shutil\ndef build_wheel(to, *_, **__):\n    {code}\n    shutil.copy({wheel.name!r}, to)\n    return {wheel.name!r}\n"
    project = '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
    with tarfile.open(Path(folder, f"{name}-{version}.tar.gz"), "w:gz") as source:
        source.add(wheel, f"{name}/{wheel.name}")
        for member, text in {"PKG-INFO": metadata, "backend.py": backend, "pyproject.toml": project}.items():
            header = tarfile.TarInfo(f"{name}/{member}")
            header.size = len(text)
            source.addfile(header, io.BytesIO(text.encode()))
    wheel.unlink()
