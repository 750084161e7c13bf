"""Runs gdal_translate for each JSON list of arguments on stdin, and answers with the error or "" as JSON."""

import json
import sys

from osgeo import gdal

gdal.UseExceptions()
for line in sys.stdin:
    *options, source, target = json.loads(line)
    try:
        gdal.Translate(target, source, options=options)  # GDAL closes the file when Python drops the result
        answer = ""
    except RuntimeError as error:
        answer = str(error)
    print(json.dumps(answer), flush=True)
