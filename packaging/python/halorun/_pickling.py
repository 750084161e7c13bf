"""Writes a function to a file for the operation python.

The file's path and content identify the job. Pickles of the same function differ from one kernel to the next. So the
file is named by a fingerprint that leaves out those differences, and a file of that name is never written again.
"""

import ast
import contextlib
import dis
import functools
import hashlib
import importlib.util
import io
import json
import linecache
import os
import re
import sys
import types
import zipfile
from pathlib import Path
from typing import Any

import cloudpickle

from ._program import UsageError, warn

# All of a code object but its file and its lines.
CODE = ("code", "consts", "names", "varnames", "freevars", "cellvars", "name", "flags", "exceptiontable")
ARGUMENTS = ("argcount", "posonlyargcount", "kwonlyargcount")


class Pickler(cloudpickle.CloudPickler):
    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, functools._lru_cache_wrapper) and getattr(value, "__module__", "") == "__main__":
            # Such a function would be pickled as a name in the notebook, which ranks lack.
            return (lambda f, how: functools.lru_cache(**how)(f)), (value.__wrapped__, value.cache_parameters())
        if isinstance(value, types.CodeType):  # cloudpickle 3.1.3 drops the name of its file, which tracebacks need
            make, fields = self.dispatch_table[types.CodeType](value)
            return make, tuple(value.co_filename if field == "<dynamic-code>" else field for field in fields)
        if sys.version_info >= (3, 14):
            import annotationlib

            # Lazy annotations may name what only type checkers import. Such annotations travel as texts.
            if isinstance(value, annotationlib.ForwardRef):
                return annotationlib.ForwardRef, (value.__forward_arg__,)
            if isinstance(value, types.FunctionType):
                with contextlib.suppress(Exception):
                    return super().reducer_override(value)
                value = with_annotations(value, annotationlib.get_annotations(value, format=annotationlib.Format.STRING))
        return super().reducer_override(value)


class Fingerprinter(Pickler):
    """Writes a pickle that cannot be loaded, but is the same for the same code and values."""

    def __init__(self, digest: Any) -> None:
        super().__init__(types.SimpleNamespace(write=digest.update), protocol=4)
        self.random_ids = getattr(cloudpickle.cloudpickle, "_DYNAMIC_CLASS_TRACKER_BY_ID", {})
        self.sources: set[str] = set()  # of the code in the pickle
        self.imported: set[str] = set()  # the files of modules that it uses

    def persistent_id(self, value: Any) -> Any:
        """Returns what stands for a value. Numbers and new lists hide whether equal values are the same object."""
        kind = type(value)
        if kind in (str, bytes):
            tag, data = (b"s", value.encode(errors="surrogatepass")) if kind is str else (b"b", value)
            return 0 if value in self.random_ids else int.from_bytes(tag + hashlib.sha256(data).digest(), "big")
        if kind is tuple:
            return ["tuple", *value]
        if kind in (set, frozenset):
            return [kind.__name__, *sorted(value, key=repr)]
        if kind is dict and "__slotnames__" in value:  # pickling an instance adds this to its class
            return {key: item for key, item in value.items() if key != "__slotnames__"}
        if (torch := sys.modules.get("torch")) and kind.__module__ == "torch.storage" and torch.is_storage(value):
            # The pickle of a tensor's storage has its address.
            raw = getattr(value, "_untyped_storage", value)
            content = torch.empty(0, dtype=torch.uint8, device="cpu").set_(raw.cpu())
            return ["storage", str(getattr(value, "dtype", "")), str(raw.device), hashlib.sha256(content.numpy()).digest()]
        if kind is types.CodeType:
            self.sources.add(value.co_filename)
            for name in operands(value, "IMPORT_NAME"):
                with contextlib.suppress(ImportError, ValueError):
                    spec = importlib.util.find_spec(name.partition(".")[0])
                    self.imported.add(spec and spec.origin or "")
            return ["code", *(getattr(value, "co_" + name, None) for name in CODE + ARGUMENTS)]
        if isinstance(value, (types.FunctionType, type)) and value.__module__ != "__main__":
            self.imported.add(file_of(sys.modules.get(value.__module__)))
        self.imported.add(file_of(value))
        return None

    def reducer_override(self, value: Any) -> Any:
        reduced = super().reducer_override(value)
        if isinstance(value, types.FunctionType) and reduced is not NotImplemented:
            # This list has the submodules that happen to be imported, in the order of their imports.
            reduced[2][1].pop("_cloudpickle_submodules", None)
        return reduced


def with_annotations(function: types.FunctionType, annotations: dict[str, str]) -> types.FunctionType:
    copy = types.FunctionType(function.__code__, function.__globals__, closure=function.__closure__)
    for name in "__name__", "__qualname__", "__module__", "__doc__", "__defaults__", "__kwdefaults__", "__dict__":
        setattr(copy, name, getattr(function, name))
    copy.__annotations__ = annotations
    return copy


def file_of(module: object) -> str:
    return vars(module).get("__file__") or "" if isinstance(module, types.ModuleType) else ""


def is_own(path: str) -> bool:
    """Reports whether a file or folder belongs to the user, and neither to Python nor to an installed package."""
    library = os.path.dirname(os.path.dirname(os.__file__)) + "/python"
    return os.path.isabs(path) and "-packages" not in path and not path.startswith((library, os.path.dirname(__file__)))


def absolute(path: str) -> str:
    """Is abspath, unless that would drop a symbolic link before "..", and so name another folder."""
    lexical, real = os.path.abspath(path), os.path.realpath(path)
    return lexical if os.path.realpath(lexical) == real else real


def operands(code: types.CodeType, *instructions: str) -> list[str]:
    return [step.argval for step in dis.get_instructions(code) if step.opname in instructions]


def warn_of_assignments(module: types.ModuleType) -> None:
    """Finds public values that the module's file lacks or sets to another literal, and functions of the notebook."""
    source = Path(file_of(module)).read_text("utf-8")
    stored = operands(compile(source, "", "exec"), "STORE_NAME", "STORE_GLOBAL")
    for name, value in vars(module).copy().items():
        differs = name not in stored and "import *" not in source and not isinstance(value, types.ModuleType)
        for text in re.findall(rf"(?m)^{name} *(?::[^=\n]*)?=(.*)", source) if stored.count(name) == 1 else ():
            with contextlib.suppress(SyntaxError, ValueError):
                differs = repr(ast.literal_eval(text.strip())) not in (repr(value), "[]", "{}")  # imports may fill those
        if name[0] != "_" and (differs or getattr(value, "__module__", "") == "__main__"):
            warn(f"{module.__name__}.{name} differs from the file that ranks import; assign it inside your function")


def save(function: Any, folder: Path) -> Path:
    """Returns the function's file. The .zip of the same name must be sent with it."""
    data, digest = io.BytesIO(), hashlib.sha256()
    seen = Fingerprinter(digest)
    try:
        Pickler(data, protocol=4).dump(function)
        seen.dump(function)
    except Exception as error:
        advice = "create such an object inside the function, or in a function with @functools.cache"
        raise UsageError(f"the function uses something that cannot be sent to ranks: {error}; {advice}") from error
    if any(map(is_own, seen.imported)):  # these modules may import others of the user
        for name, module in sys.modules.copy().items():
            if name != "__main__" and is_own(file_of(module)):
                seen.imported.add(file_of(module))
                if module.__name__ not in ("__main__", *cloudpickle.list_registry_pickle_by_value()):
                    with contextlib.suppress(OSError, SyntaxError, ValueError):  # it may have no source
                        warn_of_assignments(module)
    loader = Path(__file__).with_name("_rank.py")
    for file in [loader, *map(Path, sorted(seen.imported))]:
        if file.suffix == ".py" and file.is_file():
            digest.update(file.read_bytes())
    folders = list(dict.fromkeys(filter(is_own, map(absolute, sys.path))))
    job = {"python": sys.implementation.cache_tag, "path": folders}
    digest.update(json.dumps([job, cloudpickle.__version__]).encode())
    name = re.sub(r"[^A-Za-z0-9_]", "", getattr(function, "__name__", type(function).__name__))[:40]
    path = folder / f"{name}-{digest.hexdigest()[:32]}.py"
    if not path.exists() or not path.stat().st_size:
        sources = {source: linecache.getlines(source) for source in seen.sources}
        with zipfile.ZipFile(path.with_suffix(".zip"), "w", strict_timestamps=False) as archive:
            archive.writestr("function.pickle", data.getbuffer())
            archive.writestr("job.json", json.dumps({**job, "sources": sources}))
            for file in Path(cloudpickle.__file__).parent.glob("*.py"):
                archive.write(file, f"cloudpickle/{file.name}")
        path.write_bytes(loader.read_bytes())
    return path
