"""Prints the Interpreter of platform.go."""

import json
import os
import sys

machine = os.uname().machine.replace("arm64", "aarch64")
system, glibc = "apple-darwin", 0
if sys.platform != "darwin":
    try:
        system, glibc = "manylinux", int(str(os.confstr("CS_GNU_LIBC_VERSION")).split(".")[1])
    except (ValueError, OSError, IndexError):
        system = "unknown-linux-musl"

found = {
    "system": machine + "-" + system,
    "glibc": glibc,
    "python": sys.version_info[:3],
    "path": os.path.realpath(getattr(sys, "_base_executable", sys.executable)),
    "standard": sys.implementation.name == "cpython" and "t" not in sys.abiflags,
}
print(json.dumps(found))
