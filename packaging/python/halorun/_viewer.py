"""Runs 'halorun view' in the background."""

import atexit
import contextlib
import subprocess
import tempfile

from ._program import failure, start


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
