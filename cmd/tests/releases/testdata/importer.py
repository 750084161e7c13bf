"""Uses the Python package as a user's program does, and prints its names and results as JSON."""

import inspect
import json

import halorun
import numpy

facts: dict[str, object] = {}
for name in halorun.__all__:
    facts[name] = ""
    if inspect.isfunction(getattr(halorun, name)):
        for place, p in enumerate(inspect.signature(getattr(halorun, name)).parameters.values()):
            if p.kind == p.POSITIONAL_OR_KEYWORD:
                facts[f"{name} argument {place}"] = p.name
            if p.default is not p.empty:
                facts[f"{name} {p.name}"] = repr(p.default)

ramp = (numpy.arange(90000) // 9).astype("u2").reshape(300, 300)
facts["sum of blocks"] = halorun.run(ramp, None, halorun.blocks(lambda b: b * 2, block=100, halo=2), np=2).sum()

report = halorun.run(ramp, "python.tif", "calc:expr=b1-dark", with_={"dark": numpy.ones_like(ramp)})
facts["status of a job"] = report["exit_status"]
facts["sum of a box"] = halorun.read("python.tif", x=3, y=4, width=5, height=6).sum()
facts["width"] = halorun.info("python.tif")["width"]

try:
    halorun.run(ramp, None, "nosuch")
except halorun.UsageError as error:
    facts["status of a mistake"] = error.exit_status

print(json.dumps({key: str(value) for key, value in facts.items()}))
