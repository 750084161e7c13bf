#!/usr/bin/python3
"""make.py FOLDER [SEED]: files as other programs write them, and the samples that they read.

Without SEED, it writes the small files of this folder: together they have each choice of each
family. With SEED, it draws larger files. samples.tsv gets the name, size and SHA-256 of each file's
samples, little-endian and row by row.

It needs Debian's python3-gdal, python3-nibabel, python3-pil, gdal-bin, imagemagick,
libjpeg-turbo-progs, libopenjp2-tools, libtiff-tools and libvips-tools.
"""
import hashlib
import io
import itertools
import random
import re
import shutil
import struct
import subprocess
import sys
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

import nibabel
import numpy as np
from osgeo import gdal
from PIL import Image

gdal.UseExceptions()

Choices = dict[str, str]  # from a part of the file's name to a part of the command


def shell(command: str, folder: Path) -> bytes:
    return subprocess.run(['sh', '-ec', command], cwd=folder, check=True, stdout=subprocess.PIPE).stdout


def paint(folder: Path, width: int, height: int, seed: int) -> None:
    """Writes the picture that all files show: waves, edges, noise, and flat rows that compress to nearly nothing."""
    y, x = np.mgrid[:height, :width]
    waves = [np.sin(x / 9 + y / 23), np.cos(x / 17 - y / 7), (x // 11 + y // 13) % 3 - 1]
    picture = 0.5 + 0.4 * np.dstack(waves)
    picture[:, :width // 3] += np.random.default_rng(seed).uniform(-0.1, 0.1, (height, width // 3, 3))
    picture[height // 2:][:height // 6] = 1
    picture[:height // 8, width // 2:] = 0
    alpha = np.clip((x + 2 * y) % 97 / 48 - 0.5, 0, 1)
    (folder / 'a.ppm').write_bytes(b'P6\n%d %d\n255\n' % (width, height) + (picture * 255).astype('u1').tobytes())
    (folder / 'deep.ppm').write_bytes(b'P6\n%d %d\n65535\n' % (width, height) + (picture * 65535).astype('>u2').tobytes())
    (folder / 'alpha.pgm').write_bytes(b'P5\n%d %d\n255\n' % (width, height) + (alpha * 255).astype('u1').tobytes())
    (folder / 'scans').write_text('0; 1; 2;')


def upright(samples: np.ndarray, orientation: int) -> np.ndarray:
    if orientation > 4:
        samples = samples.swapaxes(0, 1)
    across, down = [(1, 1), (-1, 1), (-1, -1), (1, -1)][(orientation - 1) % 4]
    return samples[::down, ::across]


# Each of these returns the samples that another program reads from a file.
# Two of them first complete the file.

def orient_and_read(file: Path) -> np.ndarray:
    """A name such as exif6 first gives the file that orientation."""
    samples = np.asarray(Image.open(io.BytesIO(shell(f'djpeg {file.name}', file.parent))))
    if not (exif_in_name := re.search(r'exif(\d)', file.name)):
        return samples
    orientation = int(exif_in_name[1])
    exif = b'Exif\0\0II*\0' + struct.pack('<IHHHIII', 8, 1, 274, 3, 1, orientation, 0)
    file.write_bytes(b'\xff\xd8\xff\xe1' + struct.pack('>H', len(exif) + 2) + exif + file.read_bytes()[2:])
    return upright(samples, orientation)


def by_gdal(file: Path) -> np.ndarray:
    samples = gdal.Open(str(file)).ReadAsArray()
    return samples if samples.ndim == 2 else np.moveaxis(samples, 0, 2)


def by_libtiff(file: Path) -> np.ndarray:
    shell(f'tiff2rgba -c none {file.name} rgba.tif 2> log', file.parent)
    return by_gdal(file.parent / 'rgba.tif')[..., :3]


def wrap_and_read(file: Path) -> np.ndarray:
    """No program writes old-style JPEG any more, so this first wraps the JPEG in a TIFF."""
    jpeg, (width, height) = file.read_bytes(), Image.open(file).size
    tags = {256: width, 257: height, 258: 8, 259: 6, 262: 6, 273: 8, 277: 3, 278: height, 279: len(jpeg), 513: 8, 514: len(jpeg)}
    directory = b''.join(struct.pack('<HHII', tag, 4, 1, value) for tag, value in tags.items())
    file.write_bytes(b'II*\0' + struct.pack('<I', 8 + len(jpeg)) + jpeg + struct.pack('<H', len(tags)) + directory + bytes(4))
    return by_libtiff(file)


def by_imagemagick(file: Path) -> np.ndarray:
    """The file's name says which channels it has."""
    words = file.stem.split('-')
    colours = [0] if {'grey', 'bits'} & set(words) else [0, 1, 2]
    depth = 16 if '16' in words else 8
    width, _ = map(int, shell(f'convert {file.name} -auto-orient -format "%w %h" info:', file.parent).split())
    raw = shell(f'convert {file.name} -auto-orient -depth {depth} -endian lsb rgba:-', file.parent)
    samples = np.frombuffer(raw, f'<u{depth // 8}').reshape(-1, width, 4)
    return samples[..., colours + [3] * ('alpha' in words)]


def by_floats(file: Path) -> np.ndarray:
    """PFM is a header of three lines and the rows from the bottom up. A negative factor means little-endian."""
    _, size, factor, data = file.read_bytes().split(b'\n', 3)
    width, height = map(int, size.split())
    return np.frombuffer(data, '<f4' if float(factor) < 0 else '>f4').reshape(height, width, -1)[::-1]


def by_vips(file: Path) -> np.ndarray:
    shell(f'vips copy {file.name} plain.tif', file.parent)
    return by_gdal(file.parent / 'plain.tif')


def by_pillow(file: Path) -> np.ndarray:
    return np.asarray(Image.open(file)).astype('u1')


def painted(file: Path) -> np.ndarray:
    """For lossless files that no other program reads."""
    return np.asarray(Image.open(file.parent / 'a.ppm'))


def by_numpy(file: Path) -> np.ndarray:
    return np.load(file)


def by_nibabel(file: Path) -> np.ndarray:
    return np.asarray(nibabel.load(file).dataobj).T


@dataclass
class Family:
    """Its command writes $f from one choice of each kind. The first two kinds come in all pairs, if paired is set."""
    ending: str
    command: str
    read: Callable[[Path], np.ndarray]
    kinds: list[Choices]
    paired: bool = False
    size: tuple[int, int] = (53, 45)

    def features(self, choice: tuple[str, ...]) -> set[object]:
        return {*enumerate(choice), choice[:2] if self.paired else ()}

    def cover(self) -> list[tuple[str, ...]]:
        """Returns few choices that have all features."""
        every = list(itertools.product(*self.kinds))
        random.Random(1).shuffle(every)
        missing = set().union(*map(self.features, every))
        chosen = []
        while missing:
            chosen.append(max(every, key=lambda choice: len(self.features(choice) & missing)))
            missing -= self.features(chosen[-1])
        return chosen


def named(pattern: str, names: str) -> Choices:
    return {name.lower().replace(':', '').replace('_', '').replace(',', ''): pattern.format(name) for name in names.split()}


def option(name: str, values: str) -> Choices:
    return named(f'-co {name}={{}}', values)


TALL = (35, 773)  # for readers whose chunks have 256 rows
GREY = '-colorspace gray'
ALPHA = 'alpha.pgm -alpha off -compose copy-opacity -composite'
BLOCKS = {'strips': '-co BLOCKYSIZE=16', 'strip': '-co BLOCKYSIZE=4096', 'tiles': '-co TILED=YES -co BLOCKXSIZE=32 -co BLOCKYSIZE=16'}
BANDS = {'1band': '-b 2', '2bands': '-b 1 -b 3', '3bands': '', '5bands': '-b 1 -b 2 -b 3 -b 1 -b 2'}
HEADERS = {'classic': '', 'bigtiff': '-co BIGTIFF=YES', 'bigendian': '-co ENDIANNESS=BIG', 'sparse': '-co SPARSE_OK=YES'}
INTERLEAVE = option('INTERLEAVE', 'PIXEL BAND')
FLOATS = named('-ot {} -scale 0 255 -1 7', 'Float32 Float64')
INTEGERS = {'byte': '', **named('-ot {} -scale 0 255 -300 30000', 'UInt16 Int16 UInt32 Int32')}
LAYOUTS = {'rows': '-r 1', 'strips': '-r 13', 'tiles': '-t -w 32 -l 16', 'lsb': '-r 20 -f lsb2msb'}
TURNS = named('-orient {}', 'TopLeft TopRight BottomRight BottomLeft LeftTop RightTop RightBottom LeftBottom')
SAMPLINGS = {'rgb': '-rgb', **named('-sample {}', '1x1 2x1 1x2 2x2 4x1 3x1 2x2,2x1,1x1')}
RESTARTS = {'plain': '', **named('-restart {}', '1 3 5B')}
INTERLACING = {'plain': '', 'interlaced': '-interlace line'}
NUMPY = '''/usr/bin/python3 -c "import nibabel, numpy, PIL.Image; a = numpy.array(PIL.Image.open('a.ppm')); %s"'''
GDAL = 'gdal_translate -q {} a.ppm $f'

FAMILIES = [
    Family('jpg', 'cjpeg {} a.ppm > $f', orient_and_read, [
        {'baseline': '', 'optimised': '-optimize', 'arithmetic': '-arithmetic', 'progressive': '-progressive',
         'progressive-arithmetic': '-progressive -arithmetic', 'scans': '-scans scans', 'scans-arithmetic': '-scans scans -arithmetic'},
        RESTARTS, SAMPLINGS, {f'q{q}': f'-quality {q}' for q in (30, 60, 95)},
    ], paired=True, size=(67, 147)),
    *(Family('jpg', 'cjpeg -quality 40 {} a.ppm > $f', orient_and_read, [
        {f'exif{n}': '' for n in orientations}, {'baseline': '', 'arithmetic': '-arithmetic'}, RESTARTS, {'grey': '-grayscale', 'colour': ''},
    ], paired=True, size=size) for orientations, size in (((2, 3, 4), TALL), ((5, 6, 7, 8), TALL[::-1]))),
    Family('jpg', 'cjpeg -grayscale {} a.ppm > $f', orient_and_read, [
        {'grey': '', 'grey-arithmetic': '-arithmetic', 'grey-progressive': '-progressive'}, RESTARTS,
    ]),

    Family('tif', GDAL, by_gdal, [
        option('COMPRESS', 'NONE LZW DEFLATE ZSTD PACKBITS LZMA LERC LERC_DEFLATE LERC_ZSTD'), BLOCKS,
        INTEGERS | FLOATS, BANDS, INTERLEAVE, HEADERS,
    ], paired=True, size=(37, 35)),
    Family('tif', GDAL, by_gdal, [
        option('COMPRESS', 'LZW DEFLATE ZSTD'), {'differences': '-co PREDICTOR=2'}, INTEGERS, BLOCKS, INTERLEAVE, HEADERS,
    ], size=(37, 35)),
    Family('tif', GDAL, by_gdal, [
        option('COMPRESS', 'LZW DEFLATE ZSTD'), {'differences': '-co PREDICTOR=3'}, FLOATS, BLOCKS, INTERLEAVE,
    ], size=(37, 35)),
    Family('tif', GDAL, by_gdal, [
        {'12bits': '-ot UInt16 -scale 0 255 0 4095 -co NBITS=12', 'half': '-ot Float32 -co NBITS=16'},
        option('COMPRESS', 'NONE LZW'), BLOCKS, {'1band': '-b 1', '3bands': ''},
    ], paired=True),
    Family('tif', GDAL, by_imagemagick, [{'4bits': '-scale 0 255 0 15 -co NBITS=4'}, option('COMPRESS', 'NONE LZW'), BLOCKS]),
    Family('tif', GDAL, by_gdal, [
        {'jpeg-rgb': '-co COMPRESS=JPEG', 'jpeg-ycbcr': '-co COMPRESS=JPEG -co PHOTOMETRIC=YCBCR', 'jpeg-grey': '-co COMPRESS=JPEG -b 1',
         'jpeg-planes': '-co COMPRESS=JPEG -co INTERLEAVE=BAND', 'webp': '-co COMPRESS=WEBP',
         'webp-lossless': '-co COMPRESS=WEBP -co WEBP_LOSSLESS=YES --config CPL_LOG log', 'lerc-lossy': '-co COMPRESS=LERC -co MAX_Z_ERROR=2'},
        {name: BLOCKS[name] for name in ('strips', 'tiles')},
    ], paired=True),
    Family('tif', 'gdal_translate -q -b 3 -scale 0 255 0 1 -co NBITS=1 {} a.ppm $f', by_gdal, [option('COMPRESS', 'CCITTRLE'), BLOCKS]),
    Family('tif', 'convert a.ppm -monochrome -depth 1 b.tif; tiffcp {} b.tif $f', by_imagemagick, [
        {f'bits-{name}': command for name, command in named('-c {}', 'none packbits g3:1d g3:2d g3:2d:fill g4').items()},
        LAYOUTS,
    ], paired=True),
    Family('tif', 'convert a.ppm {} $f', by_imagemagick, [
        {'alpha': ALPHA, 'grey-alpha': f'{GREY} {ALPHA}', 'rgb': ''},
        named('-compress {}', 'none lzw zip rle'),
        {'strips': '-define tiff:rows-per-strip=7', 'tiles': '-define tiff:tile-geometry=16x32'},
    ]),
    Family('tif', 'convert a.ppm -colors 13 -type palette b.tif; tiffcp -c lzw {} b.tif $f', by_gdal, [{'palette': ''}, LAYOUTS]),
    Family('tif', 'convert a.ppm {} -define tiff:rows-per-strip=7 -compress lzw $f', by_libtiff, [named('-colorspace {}', 'cmyk lab')]),
    Family('tif', 'gdal_translate -q -ot Float32 -scale 0 255 0 1 -co PHOTOMETRIC=RGB a.ppm b.tif; tiffcp -c sgilog {} b.tif $f', by_libtiff, [
        {'logluv': '-r 7'},
    ]),
    Family('tif', 'vips tiffsave a.ppm $f --tile --tile-width 32 --tile-height 32 --compression jp2k {}', by_vips, [
        {'jpeg2000': '--lossless'},
    ], size=(37, 67)),
    Family('tif', 'cjpeg {} a.ppm > $f', wrap_and_read, [{'old-jpeg': '-sample 1x1', 'old-jpeg-2x2': '-sample 2x2'}]),
    Family('tif', 'convert a.ppm -define tiff:rows-per-strip=7 -colorspace gray {} $f', by_imagemagick, [
        {f'grey-{name}': command for name, command in TURNS.items()}, named('-compress {}', 'none lzw'),
    ]),

    Family('jp2', 'gdal_translate -q -of JP2OpenJPEG -co REVERSIBLE=YES -co RESOLUTIONS=3 -co PRECINCTS= {} a.ppm $f', by_gdal, [
        option('PROGRESSION', 'LRCP RLCP RPCL PCRL CPRL'),
        {'whole': '-co BLOCKYSIZE=2048', 'tiles': '-co BLOCKXSIZE=32 -co BLOCKYSIZE=160'},
        {'layer': '-co QUALITY=10', 'layers': '-co QUALITY=2,5,15'},
        {f'style{style}': f'-co CODEBLOCK_STYLE={style}' for style in (0, 1, 4, 8, 47)},
        {'sop': '-co SOP=YES', 'eph': '-co EPH=YES', 'plt': '-co PLT=YES', 'parts': '-co TILEPARTS=RESOLUTIONS'},
        {'byte': '', 'uint16': '-ot UInt16 -b 1', 'int16': '-ot Int16 -b 1'},
    ], size=(35, 1400)),
    Family('j2k', 'opj_compress -i a.ppm -o $f -n 3 {} > log', by_gdal, [
        {'reversible': '-r 30', 'irreversible': '-I -r 30'}, {'whole': '', 'tiles': '-t 24,200', 'precincts': '-c [32,32] -b 8,8'},
    ], paired=True, size=(35, 1400)),

    Family('png', 'convert {} $f', by_imagemagick, [
        {'bits': 'a.ppm -monochrome', 'grey-4': f'a.ppm {GREY} -depth 4', 'grey': f'a.ppm {GREY}', 'grey-16': f'deep.ppm {GREY}',
         'grey-alpha': f'a.ppm {GREY} {ALPHA}', 'key-alpha': 'a.ppm -transparent white',
         'rgb': 'a.ppm', '16': 'deep.ppm', 'alpha': f'a.ppm {ALPHA}', '16-alpha': f'deep.ppm {ALPHA}'},
        INTERLACING,
    ], paired=True, size=(37, 35)),
    Family('png', 'convert a.ppm -colors 7 {} $f', by_gdal, [{'palette': ''}, INTERLACING]),
    Family('gif', 'convert a.ppm -colors 60 {} $f', by_gdal, [{'palette': ''}, INTERLACING]),
    Family('gif', 'convert a.ppm -colors 60 {} $f', by_imagemagick, [{'alpha': '-fuzz 9% -transparent white'}, INTERLACING]),
    Family('bmp', 'convert a.ppm {}$f', by_imagemagick, [{'rgb': '', 'alpha': f'{ALPHA} ', 'os2': 'bmp2:'}]),
    Family('bmp', 'convert a.ppm -type palette {} bmp3:$f', by_pillow, [
        {'bits': '-monochrome', 'palette': '-colors 7 -compress none', 'runs': '-colors 200 -compress rle'},
    ]),
    Family('webp', 'convert a.ppm {} $f', by_imagemagick, [
        {'opaque': '', 'alpha': ALPHA}, {'lossy': '', 'lossless': '-define webp:lossless=true'},
    ], paired=True),
    Family('pbm', 'convert a.ppm -monochrome {} $f', by_imagemagick, [{'bits': '', 'bits-text': '-compress none'}]),
    Family('pgm', 'convert {} $f', by_imagemagick, [{'grey': 'a.ppm', 'grey-text': 'a.ppm -compress none', 'grey-16': 'deep.ppm'}]),
    Family('pfm', 'convert deep.ppm {} $f', by_floats, [{'colour': '-endian msb', 'grey': f'{GREY} -endian lsb'}], size=(23, 35)),
    Family('pam', 'convert {} $f', by_imagemagick, [{'alpha': f'a.ppm {ALPHA}', 'grey-16-alpha': f'deep.ppm {GREY} {ALPHA}'}], size=(37, 35)),

    Family('zarr', 'gdal_translate -q -of Zarr -b 1 -co BLOCKSIZE=16,40 {} a.ppm $f', by_gdal, [
        option('COMPRESS', 'NONE BLOSC ZLIB GZIP ZSTD'), INTEGERS | FLOATS,
    ], size=(37, 35)),
    Family('vrt', 'cjpeg {} a.ppm > $f.jpeg; gdal_translate -q -of VRT -srcwin 3 20 30 700 $f.jpeg $f', by_gdal, [
        {'baseline': '', 'arithmetic': '-arithmetic -restart 1'},
    ], size=TALL),
    Family('npy', NUMPY % "numpy.save('$f', {})", by_numpy, [
        {'byte': 'a', 'fortran': 'numpy.asfortranarray(a)', 'bigendian': "a[..., 0].astype('>f4')"},
    ], size=(37, 35)),
    *(Family(ending, NUMPY % "nibabel.save(nibabel.{}(a[..., 0].T.astype('i2'), numpy.eye(4)), '$f')", by_nibabel, [
        {'nifti1': 'Nifti1Image', 'nifti2': 'Nifti2Image'},
    ], size=(37, 35)) for ending in ('nii', 'nii.gz')),
    Family('dzi', 'vips dzsave a.ppm ${f%.dzi} --suffix .png {}', painted, [{'overlap': '--overlap 2'}], size=(9, 773)),
]


def write(family: Family, choice: tuple[str, ...], prefix: str, work: Path, folder: Path) -> str:
    """Writes a file into folder, and returns its line of samples.tsv."""
    name = prefix + '-'.join(choice) + '.' + family.ending
    options = ' '.join(kind[label] for kind, label in zip(family.kinds, choice))
    shell(f'f={name}; ' + family.command.replace('{}', options), work)
    samples = family.read(work / name)
    for file in [*work.glob(name + '*'), *work.glob(Path(name).stem + '_files')]:
        if file.suffix != '.xml':
            shutil.move(file, folder)
    data = samples.astype(samples.dtype.newbyteorder('<')).tobytes()
    return f'{name}\t{samples.shape[1]}\t{samples.shape[0]}\t{hashlib.sha256(data).hexdigest()}\n'


def main(folder: Path, seed: int | None) -> None:
    draw = random.Random(seed)
    lines = []
    for number, family in enumerate(FAMILIES):
        choices, size, prefix = family.cover(), family.size, ''
        if seed is not None:
            choices = list({tuple(draw.choice(list(kind)) for kind in family.kinds): 0 for _ in range(1 + len(choices) // 6)})
            size, prefix = (draw.randint(300, 1300), draw.randint(800, 1400)), f'{number}-'
        with tempfile.TemporaryDirectory() as work:
            paint(Path(work), *size, seed or 0)
            lines += [write(family, choice, prefix, Path(work), folder) for choice in choices]
    (folder / 'samples.tsv').write_text(''.join(sorted(lines)))


if __name__ == '__main__':
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    main(Path(sys.argv[1]), int(sys.argv[2]) if sys.argv[2:] else None)
