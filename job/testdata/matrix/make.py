"""Writes the inputs of outputs.tsv. It needs GDAL, nibabel, Pillow and tifffile, whose versions decide the bytes."""
import json
import pathlib

import nibabel
import numpy as np
import tifffile
from osgeo import gdal, gdal_array
from PIL import Image

HEIGHT, WIDTH = 18, 20
y, x = np.mgrid[:HEIGHT, :WIDTH]
spots = ((x % 7 > 2) & (y % 6 > 1)).astype('u1')
valid = (255 * (x + y > 9)).astype('u1')


def ramp(kind, bands=1, most=255):
    """Returns bands × rows × columns with zeros between the spots."""
    return np.array([(x * 37 + y * 11 + b * 53) % 200 / 200 * most * spots for b in range(bands)]).astype(kind)


def geotiff(name, samples, *options, nodata=None, mask=False, palette=False, scale=None, step=10):
    kind = gdal_array.NumericTypeCodeToGDALTypeCode(samples.dtype)
    bands, height, width = samples.shape
    file = gdal.GetDriverByName('GTiff').Create(name, width, height, bands, kind, ['COMPRESS=DEFLATE', *options])
    file.SetGeoTransform((500000, step, 0, 4000000, 0, -step))
    file.SetProjection('EPSG:32633')
    if palette:
        table = gdal.ColorTable()
        for i in range(8):
            table.SetColorEntry(i, (i * 30, 255 - i * 20, i * i, 255))
        file.GetRasterBand(1).SetColorTable(table)
    for i in range(bands):
        band = file.GetRasterBand(i + 1)
        if nodata is not None:
            band.SetNoDataValue(nodata)
        if scale:
            band.SetScale(scale)
        if 'SPARSE_OK=TRUE' in options:
            band.WriteArray(samples[i, :HEIGHT, :WIDTH])
        else:
            band.WriteArray(samples[i])
    if mask:
        file.CreateMaskBand(gdal.GMF_PER_DATASET)
        file.GetRasterBand(1).GetMaskBand().WriteArray(valid)


def pixels(samples):
    return np.moveaxis(samples, 0, -1).copy()


gdal.SetConfigOption('GDAL_TIFF_INTERNAL_MASK', 'YES')
rgba = np.concatenate([ramp('u1', 3), (x * 13)[None].astype('u1')])
Image.fromarray(pixels(ramp('u1', 3))).save('rgb.jpg')
Image.fromarray(pixels(rgba)).save('rgba.png')
Image.fromarray(ramp('u2', 1, 60000)[0]).save('grey16.png')
Image.fromarray(pixels(ramp('u1', 3))).quantize(6).save('palette.png', transparency=0)
Image.fromarray(pixels(ramp('u1', 4)), 'CMYK').save('cmyk.tif')
tifffile.imwrite('rgba.tif', pixels(rgba), photometric='rgb', extrasamples=['unassalpha'])
tifffile.imwrite('a16.tif', pixels(rgba.astype('u2') * 250), photometric='rgb', extrasamples=['unassalpha'])
tifffile.imwrite('bits.tif', spots.astype(bool))
tifffile.imwrite('labels.tif', (spots * (1 + x // 7 + y // 6 * 300)).astype('u2'),
                 extratags=[(42112, 's', 0, '<GDALMetadata><Item name="LAYER_TYPE" sample="0">thematic</Item></GDALMetadata>')])
tifffile.imwrite('cells.ome.tif', ramp('u2', 6, 4000).reshape(3, 2, HEIGHT, WIDTH), compression='zlib',
                 metadata={'axes': 'ZCYX', 'Channel': {'Name': ['DAPI', 'GFP']}, 'PhysicalSizeX': 0.5, 'PhysicalSizeY': 0.5, 'PhysicalSizeZ': 2})
np.save('volume.npy', ramp('u1', 5))
pathlib.Path('float.pfm').write_bytes(b'Pf\n%d %d\n-1.0\n' % (WIDTH, HEIGHT) + ramp('<f4', 1, 1).tobytes())
geotiff('nodata8.tif', ramp('u1'), nodata=0)
geotiff('nodata16.tif', ramp('u2', 3, 9000), nodata=0, scale=0.001)
geotiff('dem.tif', np.where(valid, ramp('f4', 1, 900), -9999).astype('f4'), nodata=-9999)
geotiff('limit.tif', np.where(valid, ramp('f4', 1, 900), -3.402823e38).astype('f4'), nodata=-3.402823e38)
geotiff('masked.tif', ramp('u1', 3), mask=True)
geotiff('masked16.tif', ramp('i2', 1, 900), mask=True)
geotiff('maskedalpha.tif', rgba, 'PHOTOMETRIC=RGB', 'ALPHA=YES', mask=True)
geotiff('bands.tif', ramp('u2', 5, 9000), nodata=0)
geotiff('classes.tif', ramp('u1', 1, 8), palette=True, nodata=0)
geotiff('nibbles.tif', ramp('u1', 1, 15), 'NBITS=4')
geotiff('coarse.tif', ramp('u2', 1, 900)[:, ::2, ::2], nodata=0, step=20)
geotiff('sparse.tif', np.pad(ramp('u1'), ((0, 0), (0, 174), (0, 172))), 'SPARSE_OK=TRUE', 'TILED=YES', 'BLOCKXSIZE=32', 'BLOCKYSIZE=32')
gdal.BuildVRT('mosaic.vrt', ['nodata8.tif'], outputBounds=(499950, 3999800, 500250, 4000000))
gdal.BuildVRT('holes.vrt', ['nodata8.tif', 'nibbles.tif'], separate=True, VRTNodata='0 3')

zarr = pathlib.Path('planes.zarr')
zarr.mkdir(exist_ok=True)
array = {'zarr_format': 2, 'shape': [2, HEIGHT, WIDTH], 'chunks': [1, HEIGHT, WIDTH], 'dtype': '<u2', 'compressor': None, 'fill_value': 0}
(zarr / '.zarray').write_text(json.dumps({**array, 'order': 'C', 'filters': None}))
(zarr / '.zattrs').write_text('{"_ARRAY_DIMENSIONS": ["z", "y", "x"]}')
for z, plane in enumerate(ramp('<u2', 2, 5000)):
    (zarr / f'{z}.0.0').write_bytes(plane.tobytes())
tifffile.imwrite('wide.tif', np.tile(ramp('u1')[0, :4], (1, 6600)), tile=(16, 4096), compression='zlib')
nibabel.Nifti1Image(ramp('i2', 3, 3000).T, np.diag([-0.5, 0.5, 2, 1])).to_filename('scan.nii')
