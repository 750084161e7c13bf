"""notebook.py EXAMPLE: installs the wheel in the working folder, and uses it in Jupyter kernels."""

import base64
import csv
import email
import hashlib
import json
import os
import signal
import subprocess
import sys
import time
import venv
import zipfile
from collections.abc import Callable
from pathlib import Path

from jupyter_client import KernelManager

HERE = Path.cwd()
PYTHON = str(HERE / "env/bin/python")

# The function has a class, a set, a cache and a closure, whose pickles differ between kernels. It waits at its last
# block while the file 'hold' exists.
DEFINITIONS = """
import dataclasses, functools, os, time, warnings, numpy as np, halorun
a = np.arange(64 * 16, dtype="u2").reshape(64, 16)
names, offset = {"DAPI", "CD3", "CD8", "PanCK"}, 1

@dataclasses.dataclass
class Model:
    gain: int

@functools.cache
def model():
    return Model(len(names))

def make(extra):
    def work(block, info):
        print("block", info.y)
        while info.y == 48 and os.path.exists("hold"):
            print("holding")
            time.sleep(1.2)  # longer than from one event of progress to the next
        return block * model().gain + offset + extra
    return work

def job(extra=2, **flags):
    op = halorun.blocks(make(extra), block=16, type=np.uint16, bands=1)
    return halorun.run(a, "out.ome.zarr", op, np=1, checkpoint="all", **flags)
"""

CHECKS = """
import pathlib
warnings.simplefilter("error")

def refused(call, *facts):
    try:
        call()
    except halorun.UsageError as error:
        assert all(fact in str(error) for fact in facts), error
    else:
        raise AssertionError(f"not refused: {facts}")

# A finished Zarr is never taken for the result of another closure, global or input.
refused(lambda: job(extra=3), "overwrite")
offset = 5
refused(job, "overwrite")
offset = 1
a[40, 3] += 1
refused(job, "overwrite")

# Ranks do not see what was assigned to a module.
pathlib.Path("settings.py").write_text("import os\\nGAIN: int = 2  # usual\\nSAME = 1\\nSAME += 1\\n")
import settings
op = halorun.blocks(lambda b: b * settings.GAIN, names=["a b"], pad=True, args='x,"y')
settings.GAIN, settings.NEW = 3, 4
with warnings.catch_warnings(record=True) as caught:
    warnings.simplefilter("always")
    halorun.convert(a, "named.ome.tif", op, np=1)
assert [str(w.message).split()[0] for w in caught] == ["settings.GAIN", "settings.NEW"], caught
settings.GAIN = 2
del settings.NEW

# The other parameters of brightness-contrast are neutral, and a result is replaced.
assert np.array_equal(halorun.convert(a, None, "brightness-contrast:beta=-20", np=1), a.clip(20) - 20)
for image in a, a + 1:
    halorun.convert(image, "converted.png", np=1)
    assert np.array_equal(halorun.read("converted.png"), image)
refused(lambda: halorun.convert(a, None, len), "blocks")

refused(lambda: halorun.run(a, None, hostfil="x"), "hostfile")
refused(lambda: halorun.run(a, None, map_by="nod"), "node")
refused(lambda: halorun.run(np.ones((3, 40, 50)), None), "axes")
for array, flags in (a.astype(">f4").T[::2], {}), (a > 99, {}), (np.stack([a, a + 1]), {"axes": "zyx"}):
    assert np.array_equal(halorun.run(array, None, "flip", np=1, **flags), array[..., ::-1])
masked = np.ma.masked_less(a, 99)
assert halorun.run(masked, None, "flip", np=1, nodata=np.uint16(5000)).data[0, 0] == 5000
assert np.array_equal(halorun.run(masked, None, "flip", np=1).mask, masked.mask[:, ::-1])

name = '@-a, b:$[1]*é{c}.npy'
np.save(name, a)
assert np.array_equal(halorun.read(name, x=3, y=5, width=4, height=2), a[5:7, 3:7])
pathlib.Path("mask.pbm").write_bytes(b"P4 3 1 \x40")
assert halorun.read("mask.pbm").tolist() == [[0, 1, 0]]
refused(lambda: halorun.read(name, x=-3), "-3")
refused(lambda: halorun.read(name, x=10, width=7), "7")
text = 'a,"b\\\\ é'
op = halorun.blocks(lambda block, p, q, info: p + q + (info.args == text), args=text)
assert np.array_equal(halorun.run(a, None, op, with_={"p": pathlib.Path(name), "q": a}, np=1), 2 * a + 1)

# A list keeps odd names, and a reader that the program chooses runs in this interpreter.
np.save(' "b\\n.npy', a + 1)
assert np.array_equal(halorun.convert([pathlib.Path(' "b\\n.npy'), name], None, stack="z", np=1), [a + 1, a])
assert [entry["width"] for entry in halorun.info(iter([name, "mask.pbm"]))] == [16, 3]
refused(lambda: halorun.convert([], "out/"), "empty")
refused(lambda: halorun.convert([a], "out/"), "ndarray")
pathlib.Path("a.dcm").write_bytes(bytes(128) + b"DICM" + bytes(99))
import unittest.mock
try:
    with unittest.mock.patch.dict("os.environ", PATH="/nowhere"):
        halorun.info("a.dcm")
except halorun.Error as error:
    assert "[dicom]" in str(error) and "env/bin/python" in str(error), error
else:
    raise AssertionError("no error")

def broken(block):
    return {}["the key"]  # the line
try:
    halorun.run(a, None, halorun.blocks(broken), np=1)
except halorun.Error as error:
    assert "KeyError" in str(error) and "# the line" in str(error) and error.report["state"] == "failed", error
else:
    raise AssertionError("no error")

# The refusal names the interpreter for which uv would fetch packages.
import platform
warnings.filterwarnings("ignore", "getting packages")
pathlib.Path("pyproject.toml").write_text("[project]\\nrequires-python = '<3'")
refused(lambda: halorun.convert(a, None, halorun.blocks(lambda b: b), python_env="pyproject.toml"), platform.python_version())
"""


class Kernel:
    def __init__(self) -> None:
        self.manager = KernelManager(transport="ipc", ip="kernel")
        self.manager.kernel_spec.argv = [PYTHON, "-m", "ipykernel_launcher", "-f", "{connection_file}"]
        self.manager.start_kernel()
        self.client = self.manager.client()
        self.client.start_channels()
        self.client.wait_for_ready(timeout=300)

    def run(self, code: str, error: str | None = None, watch: Callable[[str], None] | None = None) -> str:
        """Returns all output of a cell. watch gets the output so far whenever that has grown."""
        output = []

        def hook(message: dict) -> None:
            output.append(json.dumps(message["content"]) if message["msg_type"] != "execute_input" else "")
            if watch:
                watch("".join(output))

        reply = self.client.execute_interactive(code, output_hook=hook, timeout=300, stop_on_error=False)["content"]
        assert reply.get("ename") == error, "\n".join(reply.get("traceback", output)) or reply
        return "".join(output)

    def hold(self, code: str, then: Callable[[], None], error: str | None) -> None:
        """Calls then when the job waits at its last block and has a bar."""
        pending = [then]

        def watch(output: str) -> None:
            if pending and output.count("holding") > 1 and "<progress" in output:
                pending.pop()()

        Path("hold").touch()
        try:
            self.run(code, error, watch)
        finally:
            Path("hold").unlink()

    def kill(self) -> None:
        os.kill(self.manager.provisioner.pid, signal.SIGKILL)
        self.client.stop_channels()
        raise ProcessLookupError


def processes() -> list[str]:
    """Returns the commands of the processes that the package has started, directly or not."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        try:
            variables, command = (process / "environ").read_bytes(), (process / "cmdline").read_bytes()
            if f"XDG_STATE_HOME={HERE}/".encode() in variables and b"ipykernel_launcher" not in command:
                found.append(command.decode())
        except OSError:
            continue
    return found


def check_licences(wheel: Path) -> None:
    """The metadata names the LGPL, and licence files that exist and are UTF-8 (PEP 639)."""
    (folder,) = (path for path in zipfile.Path(wheel).iterdir() if path.name.endswith(".dist-info"))
    metadata = email.message_from_bytes((folder / "METADATA").read_bytes())
    assert "LGPL-3.0" in metadata["License-Expression"] and "License" not in metadata
    assert 'av>=10; extra == "video"' in metadata.get_all("Requires-Dist", [])
    texts = [(folder / "licenses" / name).read_bytes().decode() for name in metadata.get_all("License-File", [])]
    assert any("libde265" in text for text in texts)


def install() -> None:
    (wheel,) = HERE.glob("*.whl")
    check_licences(wheel)
    with zipfile.ZipFile(wheel) as archive:
        (record,) = (name for name in archive.namelist() if name.endswith("/RECORD"))
        rows = list(csv.reader(archive.read(record).decode().splitlines()))
        assert [row[0] for row in rows] == archive.namelist()
        for name, digest, size in rows[:-1]:
            data = archive.read(name)
            want = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
            assert (digest, int(size)) == ("sha256=" + want, len(data)), name
    venv.create("env", system_site_packages=True, symlinks=True)
    subprocess.run([PYTHON, "-m", "pip", "install", "--quiet", "--no-index", wheel], check=True)


def main() -> None:
    for name in [name for name in os.environ if name.startswith("HALORUN_")]:
        del os.environ[name]
    os.environ.update(XDG_STATE_HOME=str(HERE / "state"), IPYTHONDIR=str(HERE / "ipython"), PATH="/usr/bin:/bin")
    install()

    kernel = Kernel()
    kernel.run(DEFINITIONS)
    kernel.hold("job()", kernel.manager.interrupt_kernel, "KeyboardInterrupt")
    assert not processes(), processes()
    kernel.manager.shutdown_kernel(now=True)

    # In another kernel, and after other cells, the same cells continue the job.
    kernel = Kernel()
    for cell in json.loads(Path(sys.argv[1]).read_text())["cells"]:
        if cell["cell_type"] == "code":
            kernel.run("".join(cell["source"]))
    kernel.run("assert report['objects'] == 12 * 16")
    kernel.run("import urllib.request; urllib.request.urlopen(viewer.url).close()")
    kernel.run(DEFINITIONS)
    output = kernel.run("job()")
    assert "block 48" in output and "block 0" not in output, output
    kernel.run("assert np.array_equal(halorun.read('out.ome.zarr'), a * 4 + 3)")
    kernel.run(DEFINITIONS)
    assert "block 48" not in kernel.run("job()")
    kernel.run(CHECKS)
    assert not list(Path("state").rglob("*.npy"))

    # A killed kernel leaves neither its job nor its viewer, and a shell can resume the job.
    kernel.run("warnings.resetwarnings()")
    try:
        kernel.hold("job(extra=7, overwrite=True)", kernel.kill, None)
    except ProcessLookupError:
        deadline = time.monotonic() + 120
    while processes():
        assert time.monotonic() < deadline, processes()
        time.sleep(0.05)  # these processes are not children, so they cannot be awaited
    (job,) = json.loads(subprocess.check_output(["env/bin/halorun", "jobs", "--state", "resumable", "--json"]))
    resume = ["env/bin/halorun", "resume", "--progress=none", job["job"]]
    output = subprocess.check_output(resume, stderr=subprocess.STDOUT, text=True)
    assert "block 48" in output and "block 0" not in output, output


main()
