"""Usage: fields_numpy.py IMAGE FIELDS FOLDER

Draws the fields as gdal_rasterize does, by their property parcel, and writes their statistics with NumPy.
"""
import sys

import numpy as np
from osgeo import gdal

gdal.UseExceptions()
image = gdal.Open(sys.argv[1])
drawn = gdal.GetDriverByName("MEM").Create("", image.RasterXSize, image.RasterYSize, 1, gdal.GDT_UInt32)
drawn.SetGeoTransform(image.GetGeoTransform())
drawn.SetProjection(image.GetProjection())
gdal.Rasterize(drawn, sys.argv[2], attribute="parcel")
zones, samples = drawn.ReadAsArray().ravel().astype(np.intp), image.ReadAsArray().ravel().astype(float)
count, total, squares = (np.bincount(zones, weights)[1:] for weights in (None, samples, samples**2))
mean = total / count
np.savetxt(f"{sys.argv[3]}/o.csv", np.c_[count, total, mean, np.sqrt(squares / count - mean**2)], "%.17g", ",")
