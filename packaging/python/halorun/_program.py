"""Starts the program, and turns its events into progress, warnings and exceptions."""

from __future__ import annotations

import atexit
import contextlib
import csv
import ctypes
import importlib.util
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import warnings
from pathlib import Path
from typing import Any

from ._progress import Bar

PR_SET_PDEATHSIG = 1  # from linux/prctl.h
WRONG_USAGE = 2  # the exit status
# These notices are about choices of this package: --resume for every job, and .npy files for arrays.
EXPECTED = ("no checkpoint found for this job", "dropped: .npy cannot hold", ".npy cannot mark it")


class Error(RuntimeError):
    """The program has failed. The message ends with the traceback if your function was the cause."""

    exit_status: int | None = None
    job: str | None = None
    report: dict[str, Any] | None = None


class UsageError(Error, ValueError):
    """An argument, a flag or an operation is wrong. Nothing was computed."""


class Notice(UserWarning):
    """A notice of the program, such as that a type was converted or a rank was lost."""


def program() -> str:
    """Returns the path of the program that came with this package, or else of the one in PATH."""
    site = Path(__file__).parent.parent
    if (site / "pyproject.toml").exists():  # a clone, which 'pip install -e' may have installed
        site = next((Path(folder) for folder in sys.path if os.path.exists(f"{folder}/halorun.pth")), site)
    for record in site.glob("halorun-*.dist-info/RECORD"):
        rows = csv.reader(record.read_text(encoding="utf-8").splitlines())
        recorded = [site / row[0] for row in rows if row and row[0].endswith("bin/halorun")]
        for path in [site / "bin/halorun", *recorded]:  # 'pip install --target' records a wrong path
            if path.is_file():
                return os.path.realpath(path)
    if found := shutil.which("halorun"):
        return found
    raise Error("the program halorun is not in PATH; in its repository, run 'pip install ./packaging/python' or 'make install'")


def only_path_has_readers() -> bool:
    """Reports whether PyAV and pydicom are missing here, while python3 in PATH has one of them."""
    modules, python = ("av", "pydicom"), shutil.which("python3")
    if python in (None, sys.executable) or any(map(importlib.util.find_spec, modules)):
        return False
    probe = f"import importlib.util, sys; sys.exit(not any(map(importlib.util.find_spec, {modules})))"
    return subprocess.call(["python3", "-c", probe], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) == 0


def start(arguments: list[str], stdout: Any, stderr: Any) -> subprocess.Popen[str]:
    """Starts the program, which gets SIGTERM when the calling thread ends or this process is killed."""
    variables = dict(os.environ)
    names_code = any(word.startswith(("python:", "--reader=")) for word in arguments)
    has_interpreter = arguments[0] == "resume" or os.getenv("HALORUN_PYTHON_ENV")
    # Hosts that lack this interpreter use one of the same version, or else python3.
    python = "{}:python{}.{}:python3".format(sys.executable, *sys.version_info)
    if names_code or not (has_interpreter or only_path_has_readers()):  # the program may choose a reader itself
        variables.setdefault("HALORUN_PYTHON", python)
    # With --python-env, the program ignores that variable. Only an archive brings its own interpreter.
    needs = [i for i, word in enumerate(arguments) if re.fullmatch(r"--python-env=(auto|.*\.(?i:txt|in|lock|toml))", word)]
    if needs and arguments[0] != "resume" and not any(word.startswith("--python=") for word in arguments):
        arguments = [*arguments[: needs[0]], f"--python={python}", *arguments[needs[0] :]]
    prctl = getattr(ctypes.CDLL(None), "prctl", lambda *_: 0)  # only Linux has it
    return subprocess.Popen(
        [program(), *arguments],
        stdin=subprocess.DEVNULL,
        stdout=stdout,
        stderr=stderr,
        encoding="utf-8",
        errors="replace",
        env=variables,
        # Jupyter and terminals interrupt a whole group. The program must get one signal, since a second one kills it.
        start_new_session=True,
        preexec_fn=lambda: prctl(PR_SET_PDEATHSIG, int(signal.SIGTERM)),  # noqa: PLW1509 (it takes no lock)
    )


def failure(status: int, message: str) -> Error:
    message = message.strip().removeprefix("halorun: ") or f"halorun ended with status {status}"
    message = message.replace(" or --update", "").replace("with --overwrite", "with overwrite=True")
    error = UsageError(message) if status == WRONG_USAGE else Error(message)
    error.exit_status = status
    return error


def warn(text: str) -> None:
    """Warns in the name of the line that has called this package."""
    level, frame = 1, sys._getframe()
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    warnings.warn(text, Notice, stacklevel=level)


class Call:
    """One run of the program. job is its ID as soon as that is known."""

    def __init__(self, flags: dict[str, Any] | None = None) -> None:
        self.job: str | None = None
        self.bar = Bar(flags is not None and flags.get("progress") != "none" and not flags.get("quiet"))
        self.expected = list(EXPECTED)
        self.error = ""  # until the last event: the lines that are not events

    def answer(self, arguments: list[str]) -> Any:
        """Returns the JSON that the program has printed, or None."""
        with tempfile.TemporaryFile() as stdout:
            process = start(arguments, stdout, subprocess.PIPE)
            try:
                for line in process.stderr or ():
                    self.handle(line)
                process.communicate()
            except BaseException:
                process.send_signal(signal.SIGINT)  # the program saves its work and ends its ranks
                process.communicate()
                raise
            finally:
                process.kill()  # after a second interrupt; the ranks end with it
                process.wait()
                self.bar.close(process.returncode == 0)
            stdout.seek(0)
            text = stdout.read()
        if process.returncode == 0:
            return json.loads(text or "null")
        error = failure(process.returncode, self.error)
        error.job = self.job
        if text.startswith(b"{") and text.endswith(b"}\n"):
            error.report = json.loads(text)
        raise error

    def handle(self, line: str) -> None:
        try:
            event = json.loads(line)
            kind = event["kind"]
        except (ValueError, TypeError, KeyError):
            self.error += line
            return
        self.job = event.get("job") or self.job
        if kind == "progress":
            self.bar.show(event)
            return
        self.bar.clear()
        if kind == "end":
            self.error = event.get("error", "")
        elif kind == "line" or event.get("level") == "DEBUG":
            print(event["text"], file=sys.stdout if event.get("stream") == "stdout" else sys.stderr, flush=True)
        elif kind == "event" and event["event"] != "failed":
            warn("; ".join(filter(None, [event.get("what"), event.get("action")])))
        elif kind == "log" and not any(text in event["text"] for text in self.expected):
            warn(event["text"])


class Viewer:
    """Shows images at url until close() is called or Python ends."""

    def __init__(self, arguments: list[str], files: contextlib.ExitStack) -> None:
        self._files = files
        with tempfile.TemporaryFile() as messages:
            self._process = start(arguments, subprocess.PIPE, messages)
            atexit.register(self.close)
            try:
                self.url = next(iter(self._process.stdout or ()), "").strip()
                if not self.url:
                    status = self._process.wait()
                    messages.seek(0)
                    raise failure(status, messages.read().decode(errors="replace"))
            except BaseException:
                self.close()
                raise

    def close(self) -> None:
        atexit.unregister(self.close)
        with self._files, self._process:
            self._process.terminate()

    def _repr_html_(self) -> str:
        return f'<a href="{self.url}" target="_blank">Open the viewer</a>'
