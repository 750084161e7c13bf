"""Calls the functions of the operation python. Halorun sends this script over stdin.

Each request is a line of JSON. One with "load" loads a function, and its answer is a string: after
success "signature " and JSON (partners.go). Any other is followed by .npy arrays: the block, and those
that "with" lists. Its answer is an array or a string.
Strings with JSON for an Environment (environment.go) may precede any answer. An array of bytes for
each block comes before a masked array, with the bits of its mask. For rows, such arrays are the answer.
A request with "question" is for a reader (reader.go). No array follows it, and arrays.py answers it.
If the request's "memory" (memory.go) has a place for the samples of an array, the pipe has only its header.
"""

from __future__ import annotations

import gc
import sys

gc.disable()  # until import_numpy

# Files in the working folder must not replace the modules below.
sys.path[:] = [folder for folder in sys.path if folder]

import ast
import base64
import contextlib
import functools
import hashlib
import importlib.machinery
import importlib.util
import inspect
import json
import linecache
import mmap
import operator
import os
import signal
import traceback
from collections.abc import Callable, Iterator, Mapping
from inspect import Parameter
from types import ModuleType
from typing import Any

numpy: Any = None  # until import_numpy, whose errors the user must see

MAX_TRACEBACK = 12000  # characters
MAX_REASON = 500
MAX_VERSION = 100
MODULES_IN_A_STRING = 500
M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3  # from glibc's malloc.h
LOADING_THRESHOLD = 200_000  # new objects between two collections of garbage


class Refusal(Exception):
    """An error that needs no traceback."""


class Info(dict):
    """What a function learns about its block, as info.x or info["x"]."""

    def __getattr__(self, name: str) -> Any:
        if name not in self:
            raise AttributeError(f"info has no {name!r}; it has {', '.join(self)}")
        return self[name]


@functools.lru_cache(maxsize=16)
def parse_header(text: bytes) -> dict[str, Any]:
    return ast.literal_eval(text.decode())


@functools.lru_cache(maxsize=16)
def header_of(descr: str, shape: tuple[int, ...]) -> bytes:
    text = repr({"descr": descr, "fortran_order": False, "shape": shape}).encode() + b"\n"
    return b"\x93NUMPY\1\0" + len(text).to_bytes(2, "little") + text


class SharedMemory:
    """Maps the buffers of the rank. The user's code gets only copies of them."""

    def __init__(self, path: str, inode: int) -> None:
        if os.stat(path).st_ino != inode:
            raise OSError("the rank is in another container")
        self.descriptor = os.open(path, os.O_RDWR)
        self.mappings: dict[int, mmap.mmap] = {}  # by offset

    def bytes_at(self, place: dict[str, int]) -> Any:
        offset = place["offset"]
        if offset not in self.mappings:
            self.mappings[offset] = mmap.mmap(self.descriptor, place["size"], offset=offset)
        return numpy.frombuffer(self.mappings[offset], "u1", place["bytes"], place["at"])


class Streams:
    """Takes over stdin and stdout, so that the user's code cannot disturb the arrays."""

    def __init__(self) -> None:
        self.line = sys.stdin.buffer.readline()  # the first request came with the script
        self.input = os.fdopen(os.dup(0), "rb")
        self.output = os.dup(1)
        self.shared: Any = None  # a SharedMemory, if this process can use it
        self.places: dict[str, Any] = {}  # the "memory" of the present request
        null = os.open(os.devnull, os.O_RDONLY)
        os.dup2(null, 0)
        os.close(null)
        sys.stdout.reconfigure(errors="backslashreplace")  # type: ignore[union-attr]

    def tune(self) -> None:
        """Saves page faults, where the C library allows it."""
        try:
            import ctypes

            libc = ctypes.CDLL(None)
            # Otherwise malloc returns the memory of arrays to the kernel after each block.
            libc.mallopt(M_MMAP_THRESHOLD, 32 << 20)
            libc.mallopt(M_TRIM_THRESHOLD, 128 << 20)
        except (ImportError, OSError, AttributeError):
            pass

    def share(self, file: dict[str, Any]) -> None:
        with contextlib.suppress(OSError):
            self.shared = self.shared or SharedMemory(**file)

    def read_array(self) -> Any:
        size = int.from_bytes(self.input.read(10)[8:], "little")
        if not size:
            raise EOFError
        header = parse_header(self.input.read(size))
        if place := self.places.get("arrays", [None]).pop(0):
            return self.shared.bytes_at(place).view(header["descr"]).reshape(header["shape"]).copy()
        array = numpy.empty(header["shape"], header["descr"])
        if self.input.readinto(array.data.cast("B")) != array.nbytes:  # type: ignore[attr-defined]
            raise EOFError
        return array

    def write(self, *parts: Any) -> None:
        for rest in (memoryview(part) for part in parts):
            while len(rest):
                rest = rest[os.write(self.output, rest) :]

    def write_text(self, text: str) -> None:
        data = text.encode(errors="backslashreplace")
        self.write(header_of(f"|S{len(data)}", ()) + data)

    def ask(self, request: dict[str, Any], content: bytes) -> bytes:
        """Returns the rank's reply to a request about a file (requests.go)."""
        self.write(*self.pack([json.dumps(request).encode() + b"\n" + content], None))
        size = int.from_bytes(self.input.read(8), "little", signed=True)
        if size < 0:
            raise OSError(-size, os.strerror(-size))
        return self.input.read(size)

    def pack(self, extras: list[bytes], array: Any) -> list[Any]:
        """Returns the parts of an answer that go through the pipe."""
        start = b"".join([header_of("|V1", (len(extra),)) + extra for extra in extras])
        if array is None:
            return [start]
        start += header_of(array.dtype.str, array.shape)
        samples = array.reshape(-1).view("u1")
        return [start] if self.put(samples) else [start, samples]

    def put(self, samples: Any) -> bool:
        """Copies a result to the rank's memory if that has room for it."""
        place = self.places.get("exact")
        if not place or place["bytes"] != len(samples):
            place = self.places.get("spare")
        if not place or place["bytes"] < len(samples):
            return False
        self.shared.bytes_at(place)[: len(samples)] = samples
        return True


@functools.lru_cache(maxsize=256)
def installed_in(folder: str) -> dict[str, str]:
    """Returns the versions of the distributions in a folder, by their names."""
    try:
        entries = [os.path.splitext(entry) for entry in sorted(os.listdir(folder))]
    except OSError:  # such as a zip file
        return {}
    words = [stem.split("-") for stem, kind in entries if kind in (".dist-info", ".egg-info")]
    return {parts[0].lower(): parts[1] for parts in words if len(parts) > 1}


def attributes_of(name: str) -> dict[str, Any]:
    """Returns the attributes of an imported module without running its code, as getattr may."""
    try:
        return object.__getattribute__(sys.modules[name], "__dict__")
    except (KeyError, AttributeError):
        return {}


def version_of(name: str) -> str:
    attributes = attributes_of(name)
    version = attributes.get("__version__")
    borrowed = name != "numpy" and version is attributes_of("numpy").get("__version__")  # by "from numpy import *"
    if isinstance(version, (str, int, float, tuple)) and version != "" and not borrowed:
        return str(version)[:MAX_VERSION]
    folder = attributes.get("__file__") or ""
    for _ in range(name.count(".") + 1 + ("__path__" in attributes)):
        folder = os.path.dirname(folder)
    return installed_in(folder).get(name.lower().replace(".", "_"), "") if folder else ""


def required_imports(node: ast.AST) -> Iterator[str]:
    """Yields the packages that the code imports outside of try statements with handlers."""
    pending = [node]
    while pending:
        node = pending.pop()
        if isinstance(node, ast.Import):
            yield from (alias.name.partition(".")[0] for alias in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module.partition(".")[0]
        elif not getattr(node, "handlers", None):
            pending.extend(ast.iter_child_nodes(node))


class Environment:
    """Follows what the interpreter imports. As the last finder, it also learns what is missing."""

    def __init__(self) -> None:
        self.library = os.path.dirname(os.__file__) + os.sep
        # The hooks of installers and sites have paths in them, and do not compute.
        self.seen = {name for name in list(sys.modules) if "." in name or not attributes_of(name).get("__version__")}
        self.count = 0  # of sys.modules when all had been seen
        self.missing: set[str] = set()
        self.unfound: set[str] = set()
        self.files: set[str] = set()  # that have come with the job
        sys.meta_path.append(self)

    def find_spec(self, name: str, path: object = None, target: object = None) -> None:
        if path is None and name not in self.seen:
            self.missing.add(name)

    def add_file(self, path: str, source: bytes) -> None:
        self.files.add(path)
        if path.startswith("<halorun>"):  # a built-in reader has no spare hosts to check
            return
        missing = set(self.missing)
        names = set(required_imports(ast.parse(source))) - set(sys.modules)
        self.unfound |= {name for name in names if not importlib.util.find_spec(name)}
        self.missing = missing

    def describe(self, name: str) -> dict[str, str]:
        """Returns the version of a module or of a package that contains it, or else its checksum."""
        attributes = attributes_of(name)
        file = attributes.get("__file__")
        if not file or file in self.files or "/lib-dynload/" in file:
            return {}
        if file.startswith(self.library) and "-packages/" not in file[len(self.library) :]:
            return {}
        name = getattr(attributes.get("__spec__"), "name", name)  # Cython lists modules again without their package
        parts = name.split(".")
        for package in (".".join(parts[: depth + 1]) for depth in range(len(parts))):
            if version := version_of(package):
                return {package: version}
        return {name: "sha256:" + hashlib.sha256(attributes["__loader__"].get_data(file)).hexdigest()[:12]}

    def news(self) -> Iterator[str]:
        """Yields what has changed since the last call."""
        if self.count == len(sys.modules) and not self.missing:
            return
        imported = set(sys.modules.copy())
        modules = dict.fromkeys(self.missing - imported, "missing")
        self.count, self.missing = len(imported), set()
        for name in imported - self.seen:
            try:
                package = attributes_of(name.partition(".")[0])
                if any(getattr(of.get("__spec__"), "_initializing", False) for of in (package, attributes_of(name))):
                    self.count = 0  # another thread has not set its version yet
                    continue
                self.seen.add(name)
                modules.update(self.describe(name))
            except Exception:  # noqa: BLE001, S112 (sys.modules may hold anything)
                continue
        python = "{}.{}.{}".format(*sys.version_info)
        if sys.implementation.name != "cpython":
            python += f" ({sys.implementation.name})"
        entries = list(modules.items())
        for start in range(0, len(entries), MODULES_IN_A_STRING):
            some = dict(entries[start : start + MODULES_IN_A_STRING])
            yield json.dumps({"python": python, "modules": some, "unfound": sorted(self.unfound)})


def temporary_file(name: str) -> tuple[int, str]:
    """Returns a file that disappears with this process, and the path at which children open it."""
    import tempfile

    if not os.path.exists("/proc/self"):  # a shell removes the file when its stdin ends
        import subprocess

        descriptor, path = tempfile.mkstemp(prefix="halorun-")
        watcher = ["/bin/sh", "-c", 'read line; /bin/rm -f "$0"', path]
        subprocess.Popen(watcher, stdin=os.pipe()[0], start_new_session=True)
        return descriptor, path

    if hasattr(os, "memfd_create"):
        descriptor = os.memfd_create(name[:100])
    else:  # as in builds of conda
        descriptor = os.open(tempfile.gettempdir(), os.O_TMPFILE | os.O_RDWR, 0o600)
    return descriptor, f"/proc/{os.readlink('/proc/self')}/fd/{descriptor}"


def offer_to_children(name: str, path: str, source: bytes) -> None:
    """Lets the processes of multiprocessing import a module that has no file of its name."""
    try:
        import zipfile

        descriptor, shared = temporary_file(name)
        with open(descriptor, "wb", closefd=False) as file, zipfile.ZipFile(file, "w") as archive:
            archive.writestr(zipfile.ZipInfo(f"{name}.py"), f"__file__ = {path!r}\nexec(compile({source!r}, __file__, 'exec'))")
        sys.path.append(shared)
    except (ImportError, OSError, AttributeError, ValueError):  # the start method fork still works
        pass


@functools.lru_cache(maxsize=1)
def import_numpy() -> None:
    """Also hides all objects so far from the garbage collector, which saves a fifth of the time to start and to end."""
    global numpy
    numpy = __import__("numpy")
    if hasattr(gc, "freeze"):  # PyPy lacks it
        gc.freeze()
    gc.enable()


@contextlib.contextmanager
def rare_collections() -> Iterator[None]:
    """Speeds up imports such as PyTorch's, which make many objects but little garbage."""
    if not hasattr(gc, "get_threshold"):  # PyPy
        yield
        return
    usual = gc.get_threshold()
    gc.set_threshold(LOADING_THRESHOLD)
    try:
        yield
    finally:
        if gc.get_threshold()[0] == LOADING_THRESHOLD:  # the user's code may have set its own
            gc.set_threshold(*usual)


def keep_bytecode_of_packages() -> None:
    """uv installs no bytecode, so each rank would compile PyTorch in each job. The user's folders still get none."""
    loader: Any = importlib.machinery.SourceFileLoader
    write = loader.set_data

    def set_data(self: Any, path: str, *arguments: Any, **options: Any) -> None:
        if "/site-packages/" in path:
            write(self, path, *arguments, **options)

    loader.set_data = set_data
    in_our_cache = "HALORUN_PYTHON_PREFIX" in os.environ
    sys.dont_write_bytecode = bool(os.environ.get("PYTHONDONTWRITEBYTECODE")) and not in_our_cache


def load_module(path: str, digest: str, source: bytes) -> ModuleType:
    folder, name = os.path.split(os.path.splitext(path)[0])
    if name in sys.modules or "." in name:
        name = f"{name.replace('.', '_')}_{digest[:8]}"
    code = compile(source, path, "exec", dont_inherit=True)
    # Tracebacks need the lines, and this host may have no such file or another version of it.
    lines = [line + "\n" for line in importlib.util.decode_source(source).split("\n")]
    linecache.cache[path] = (len(source), None, lines, path)
    spec = importlib.util.spec_from_file_location(name, path, loader=importlib.machinery.SourceFileLoader(name, path))
    assert spec
    module = sys.modules[name] = importlib.util.module_from_spec(spec)
    if folder != "<halorun>" and (not os.path.isfile(path) or os.path.basename(path) != f"{name}.py"):
        offer_to_children(name, path, source)
    if os.path.isdir(folder):
        sys.path.insert(0, folder)
    sys.argv = [path]
    with rare_collections():
        exec(code, vars(module))  # noqa: S102
    return module


def parameters_of(function: Any, follow_wrapped: bool) -> list[Parameter]:
    options: dict[str, Any] = {"follow_wrapped": follow_wrapped}
    if sys.version_info >= (3, 14):  # annotations may name what only type checkers import
        options["annotation_format"] = importlib.import_module("annotationlib").Format.STRING
    try:
        return list(inspect.signature(function, **options).parameters.values())
    except (TypeError, ValueError):  # functions in C may have no signature
        return [Parameter("args", Parameter.VAR_POSITIONAL)]


class Function:
    """Passes info and the partners to the parameters of their names."""

    def __init__(self, function: Any) -> None:
        self.function = function
        outer = parameters_of(function, follow_wrapped=False)
        inner = parameters_of(function, follow_wrapped=True)
        open_kinds = {p.kind for p in outer} & {Parameter.VAR_POSITIONAL, Parameter.VAR_KEYWORD}
        # A decorator with *args or **kwargs passes on what it has no name for.
        own = [p for p in outer[1:] if p.kind not in open_kinds]
        passed = [p for p in inner[1:] if open_kinds and p.name not in {q.name for q in own}]
        named = own + [p for p in passed if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)]
        only_args = open_kinds == {Parameter.VAR_POSITIONAL} and len(named) > len(own)
        self.by_place = [p for p in named if p.kind == p.POSITIONAL_ONLY or only_args and p.kind != p.KEYWORD_ONLY]
        self.signature = {
            "block": inner[0].name if inner and inner[0].kind == Parameter.POSITIONAL_OR_KEYWORD else "",
            "names": [p.name for p in named],
            # A decorator may fill parameters.
            "required": [p.name for p in own if p.default is p.empty and not hasattr(function, "__wrapped__")],
            "any": all(any(p.kind == p.VAR_KEYWORD for p in level) for level in (outer, inner)),
        }
        self.takes_info = any(p.name == "info" for p in named)

    def __call__(self, block: Any, info: Info, arguments: dict[str, Any]) -> Any:
        if self.takes_info:
            arguments["info"] = info
        if not self.by_place:
            return self.function(block, **arguments)
        last = max((i + 1 for i, p in enumerate(self.by_place) if p.name in arguments), default=0)
        places = [arguments.pop(p.name, p.default) for p in self.by_place[:last]]
        return self.function(block, *places, **arguments)


def find_function(module: ModuleType, name: str, advice: str) -> Function:
    public = [
        key
        for key, value in vars(module).items()
        if not key.startswith("_")
        and callable(value)
        and not inspect.isclass(value)
        and getattr(value, "__module__", None) == module.__name__
    ]
    choice = f"choose one with function=: {', '.join(public)}" if public else "define one, such as def predict(block)"
    if not name and len(public) != 1:
        raise Refusal(f"the file has {len(public) or 'no'} public functions; {choice}")
    name = name or public[0]
    function: Any = getattr(module, name, None)
    if not callable(function):
        raise Refusal(f"the file has no function {name}; {advice or choice}")
    return Function(function)


def without_tensors(value: Any, torch: Any) -> Any:
    """Replaces PyTorch's tensors by arrays. NumPy itself refuses gradients, other devices and bfloat16."""
    if isinstance(value, torch.Tensor):
        tensor = value.detach().cpu()
        if tensor.layout != torch.strided:
            tensor = tensor.to_dense()
        if tensor.is_floating_point() and tensor.dtype not in (torch.float16, torch.float64):
            tensor = tensor.float()
        return tensor.numpy()
    if isinstance(value, Mapping):
        return {key: without_tensors(item, torch) for key, item in value.items()}
    if isinstance(value, list):
        return [without_tensors(item, torch) for item in value]
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)(without_tensors(item, torch) for item in value)
    return value


def as_array(result: Any) -> Any:
    """Returns an array of numbers in C order, which is masked if the result is."""
    if result is None:
        raise Refusal("returned None instead of an array; end the function with a return statement")
    if isinstance(result, (tuple, dict)):
        raise Refusal(f"returned a {type(result).__name__} of {len(result)} items instead of an array; return one item")
    array = numpy.asarray(result, order="C")
    if array.dtype.kind not in "biufc":
        raise Refusal(f"returned {type(result).__name__} of type {array.dtype} instead of an array of numbers")
    return numpy.ma.MaskedArray(array, result.mask) if is_masked(result) else array


def is_masked(result: Any) -> bool:
    return hasattr(result, "mask") and isinstance(result, numpy.ma.MaskedArray)  # numpy.ma may be loaded lazily


def for_each(convert: Callable[[Any], Any], results: Any, places: list[list[int]]) -> list[Any]:
    """Converts the results of a batch."""
    if len(results) != len(places):
        raise Refusal(f"returned {len(results)} results for a batch of {len(places)}; return one for each block")
    converted = []
    for result, place in zip(results, places):
        try:
            converted.append(convert(result))
        except Refusal as refusal:
            corner = ", ".join(f"{axis}={n}" for axis, n in zip("xyz", place))
            raise Refusal(f"block at {corner}: {refusal}" if len(places) > 1 else refusal) from None
    return converted


def as_pixels(result: Any, places: list[list[int]], labels: bool) -> tuple[list[bytes], Any]:
    """Returns the masks of the blocks if the result is masked, and the samples. Only a batch has places."""
    if places and isinstance(result, list):
        arrays = for_each(as_array, result, places)
        if other := next((a.shape for a in arrays if a.shape != arrays[0].shape), None):
            raise Refusal(f"returned the shapes {arrays[0].shape} and {other} in one batch; all results must have the same shape")
        if labels and len({a.dtype for a in arrays}) > 1 and all(a.dtype.kind != "f" and a.min() >= 0 for a in arrays):
            arrays = [a.astype("u8") for a in arrays]  # NumPy would join int64 and uint64 as float64
        result = numpy.ma.stack(arrays) if any(map(is_masked, arrays)) else numpy.stack(arrays)
    array = as_array(result)
    if not is_masked(array):
        return [], array
    count = len(places) or 1
    # Masked samples of 64 bits need not fit into 32.
    samples = array.filled(0) if labels or array.dtype.kind in "iu" and array.itemsize == 8 else array.data
    masks = [] if labels else numpy.array_split(numpy.ma.getmaskarray(array).ravel(), count)
    return [numpy.packbits(m, bitorder="little").tobytes() if m.any() else b"" for m in masks], numpy.asarray(samples, order="C")


@functools.lru_cache(maxsize=1)
def own_module(script: str) -> ModuleType:
    """Returns rows.py or arrays.py."""
    module = ModuleType("halorun_script")
    exec(compile(script, "<halorun>", "exec", dont_inherit=True), vars(module))  # noqa: S102
    module.Refusal = Refusal  # type: ignore[attr-defined]
    return module


class OwnModules:
    """Imports the modules of the built-in readers, whose sources come from the rank."""

    def __init__(self, sources: dict[str, str]) -> None:
        self.sources = sources

    def find_spec(self: Any, name: str, path: object = None, target: object = None) -> Any:
        return importlib.machinery.ModuleSpec(name, self) if name in self.sources else None

    def create_module(self, spec: object) -> None:
        return None

    def exec_module(self, module: ModuleType) -> None:
        name = module.__name__
        exec(compile(self.sources[name], f"<halorun>/{name}.py", "exec", dont_inherit=True), vars(module))  # noqa: S102


@functools.lru_cache(maxsize=1)
def row_encoder(script: str) -> Callable[..., bytes]:
    """Returns the function encode of rows.py."""
    module = own_module(script)

    def encode(result: Any, axes: list[str]) -> bytes:
        try:
            return module.encode(result, axes)
        except ValueError as error:
            raise Refusal(error) from None

    return encode


def by_block(result: Any, count: int) -> Any:
    """Returns the rows of a batch as a sequence with an item for each block."""
    if result is None:
        return [None] * count
    if isinstance(result, list):
        return result
    if isinstance(result, dict):
        columns = {name: by_block(column, count) for name, column in result.items()}
        for name, column in columns.items():
            if len(column) != count:
                raise Refusal(f"returned {len(column)} values of {name!r} for a batch of {count}; return one for each block")
        return [{name: column[i] for name, column in columns.items()} for i in range(count)]
    if hasattr(result, "iloc") and result.ndim == 2:  # a DataFrame
        return [result.iloc[i : i + 1] for i in range(len(result))]
    if isinstance(result, tuple) or (array := numpy.asanyarray(result)).ndim == 0:
        raise Refusal(f"returned one {type(result).__name__} for a batch; return a list or an array with a result for each block")
    return array


def as_answer(result: Any, request: dict[str, Any], rows_script: str) -> tuple[list[bytes], Any]:
    """Returns the arguments of Streams.pack."""
    if "Tensor" in attributes_of("torch"):
        result = without_tensors(result, sys.modules["torch"])
    places = request.get("places", [])
    if request.get("returns") != "rows":
        return as_pixels(result, places, request.get("returns") == "labels")
    encode = functools.partial(row_encoder(rows_script), axes=request["axes"])
    return (for_each(encode, by_block(result, len(places)), places) if places else [encode(result)]), None


def as_floats(value: Any) -> Any:
    if isinstance(value, list):
        return [as_floats(item) for item in value]
    return None if value is None else float(value)


def as_info(values: dict[str, Any]) -> Info:
    """Makes the numbers floats that JSON has written as integers or texts."""
    for name in values.keys() & {"nodata", "transform", "pixel_size", "voxel_size", "scale", "offset", "time", "to_input"}:
        values[name] = as_floats(values[name])
    return Info(values)


def read_partners(streams: Streams, request: dict[str, Any], function: Function) -> tuple[Info, dict[str, Any]]:
    """Returns the info of a request, and the arrays that follow its block."""
    info, arrays = as_info(request.get("info", {})), {}
    if info and "places" in request:
        info.update({axis: numpy.array(info[axis]) for axis in request["axes"]})
    described = info.get("partners", {})
    info["partners"] = Info()
    for partner in request.get("with", []):
        name = partner["name"]
        array = arrays[name] = streams.read_array()
        if not function.takes_info:
            continue
        about = info.partners[name] = as_info(described[name])
        missing = about["missing"] = array != array  # noqa: PLR0124 (NaN)
        if about.nodata is not None:
            missing |= array == array.dtype.type(about.nodata)
        if partner["alpha"]:
            missing[streams.read_array() == 0] = True
    return info, arrays


# The packages of each built-in reader on PyPI, as in needs.go, and in Debian.
PACKAGES = {
    "bioio": ("bioio bioio-czi bioio-lif bioio-nd2", ""),
    "dicom": ("pydicom pillow pylibjpeg pylibjpeg-libjpeg pylibjpeg-openjpeg", "python3-pydicom"),
    "gdal": ("rasterio", "python3-gdal"),
    "openslide": ("openslide-python openslide-bin", "python3-openslide"),
    "video": ("av", "python3-av"),
}


def what_to_install(module: str | None, path: str) -> str:
    if module == "halorun":  # that name on PyPI is not ours
        return "packaging/python of Halorun's repository"
    reader = path.partition("<halorun>/by_")[2][: -len(".py")]
    if reader not in PACKAGES:
        return "it"

    pypi, debian = PACKAGES[reader]
    ways = f"'pip install {pypi}'" + (f", or {debian} of Debian" if debian else "")
    included = module in (None, reader, *pypi.split())
    return f"{'' if included else 'it and '}the libraries of the extra [{reader}] ({ways})"


def explain(error: BaseException, path: str, can_send: bool) -> str:
    """Returns a line with the reason, and then the traceback without the frames of this script."""
    if isinstance(error, Refusal):
        return str(error)
    try:
        report = traceback.TracebackException.from_exception(error)
    except Exception:  # noqa: BLE001 (Python 3.15 imports the package of a missing module again, which may fail again)
        report = traceback.TracebackException(type(error), Exception(error), error.__traceback__)
    built_in = any(frame.filename.startswith("<halorun>/") for frame in report.stack)  # a reader that the user cannot change
    report.stack[:] = [frame for frame in report.stack if frame.filename != "<halorun>" and not built_in]
    reason = f"{type(error).__name__}: {report}".strip().split("\n")[0].rstrip(": ")[:MAX_REASON]
    if built_in and type(error).__name__ in ("BioioError", "DicomError", "VideoError"):  # their texts are for users
        return str(error)
    if isinstance(error, ModuleNotFoundError) and os.path.exists(sys.prefix + "/halorun-wheels.json"):
        reason += "; add its package to the script's `dependencies` or to the file of --python-env, or send it with --send"
    elif isinstance(error, ModuleNotFoundError):
        send = " send it with --send," if can_send else ""
        what = what_to_install(error.name, path)
        reason += f"; install {what} for {sys.executable} on this host,{send} or name another interpreter with --python"
        if can_send and not built_in:
            reason += "; --python-env auto installs the script's `dependencies`"
    if not report.stack and not isinstance(error, SyntaxError):
        return reason
    text = "".join(report.format())
    if len(text) > MAX_TRACEBACK:
        text = text[: MAX_TRACEBACK // 2] + "\n  [...]\n" + text[-MAX_TRACEBACK // 2 :]
    return f"{reason}\n{text}"


def serve(streams: Streams) -> None:
    modules: dict[tuple[str, str], ModuleType] = {}
    functions: dict[tuple[str, str, str], Function] = {}
    environment = Environment()
    decode, identify = json.JSONDecoder().raw_decode, operator.itemgetter("path", "sum", "name")
    line, pid, rows_script = streams.line, os.getpid(), ""
    while line.endswith(b"\n"):
        answer: tuple[list[bytes], Any] | None = None
        partners: dict[str, Any] = {}
        request, _ = decode(line.decode())
        path, digest, name = identify(request["function"])
        streams.places = request.get("memory", {})
        load, question = request.get("load"), request.get("question")
        if not load and not question:
            block = streams.read_array()
            info, partners = read_partners(streams, request, functions[path, digest, name])
        text = ""
        try:
            if question:
                answer = [], own_module(rows_script).answer(functions[path, digest, name].function, question)
            elif not load:
                answer = as_answer(functions[path, digest, name](block, info, partners), request, rows_script)
            else:
                rows_script = load["rows_script"]
                import_numpy()  # before the file's folder can hide it
                streams.share(load["shared"])
                if request.get("returns") == "rows":
                    row_encoder(rows_script)  # so that the first call is as quick as the others
                if request.get("returns") == "arrays":
                    sys.meta_path.insert(0, OwnModules(load["modules"]))
                    own_module(rows_script).halorun_files.ask = streams.ask  # before the file's folder can hide its imports
                if (path, digest) not in modules:
                    source = base64.b64decode(load["source"] or "")
                    file = load.get("paths", {}).get(path, path)
                    sys.path[:0] = [entry for entry in load.get("imports", []) if entry not in sys.path]
                    modules[path, digest] = load_module(file, digest, source)
                    environment.add_file(file, source)
                advice = "define load(name), which returns an array" if request.get("returns") == "arrays" else ""
                functions[path, digest, name] = find_function(modules[path, digest], name, advice)
        except BaseException as error:  # noqa: BLE001 (also sys.exit)
            text = explain(error, path, can_send=not question and request.get("returns") != "arrays")
        if os.getpid() != pid:  # a child of os.fork must not answer, too
            os._exit(0)
        if not text:
            for news in environment.news():
                streams.write_text(news)
        parts = answer and streams.pack(*answer)
        block = answer = None
        partners.clear()
        if parts:
            streams.write(*parts)
        else:
            streams.write_text(text or "signature " + json.dumps({**functions[path, digest, name].signature, "shares": bool(streams.shared)}))
        del parts
        line = streams.input.readline()


def main() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        prints = os.dup(3)  # the rank's stdout
        os.close(3)
    except OSError:  # a wrapper around the interpreter has closed it
        prints = os.dup(2)
    streams = Streams()
    os.dup2(prints, 1)
    os.close(prints)
    streams.tune()
    keep_bytecode_of_packages()
    os.environ.setdefault("HF_HUB_DISABLE_PROGRESS_BARS", "1")  # each rank would draw its own
    try:
        serve(streams)
    except (EOFError, BrokenPipeError):  # the rank has ended
        pass
    if sys.argv[0].startswith("<halorun>/"):  # a built-in reader has nothing to finish
        os._exit(0)


main()
