"""The file that blocks() gives to the operation python. It loads the function from the archive beside it."""

import json
import linecache
import pickle
import sys
import zipfile

archive = __file__[: -len(".py")] + ".zip"
with zipfile.ZipFile(archive) as files:
    job = json.loads(files.read("job.json"))
    if sys.implementation.cache_tag != job["python"]:  # foreign bytecode could crash this interpreter
        here = f"{sys.executable} is {sys.implementation.cache_tag}"
        raise RuntimeError(f"the function needs {job['python']}, but {here}; name another interpreter with python=")
    sys.path[:0] = [archive]  # the pickle needs the notebook's own version of cloudpickle
    sys.path += job["path"]
    for name, lines in job["sources"].items():  # for tracebacks
        linecache.cache[name] = (0, None, lines, name)
    function = pickle.loads(files.read("function.pickle"))
