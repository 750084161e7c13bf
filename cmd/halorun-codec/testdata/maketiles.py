#!/usr/bin/env python3
"""Makes grey.heic and alphatiles.heic from picture.png: four tiles without colours, which are turned.
Also makes tiles.heic: six tiles with colours, and with properties for cropping, turning and mirroring.

Needs Debian's python3-opencv and libheif-examples.
"""
import os, struct, subprocess, tempfile
import cv2
import numpy as np

WIDTH, HEIGHT = 40, 48  # of a tile


def box(kind, *parts):
    data = b"".join(parts)
    return struct.pack(">I", 8 + len(data)) + kind + data


def boxes(b):
    found, at = {}, 0
    while at < len(b):
        size, kind = struct.unpack(">I4s", b[at:at + 8])
        found[kind], at = b[at + 8:at + size], at + size
    return found


def encode(picture, *options):
    """Returns a picture's item: its kind, data and properties."""
    with tempfile.TemporaryDirectory() as folder:
        cv2.imwrite(folder + "/in.png", picture)
        subprocess.run(["heif-enc", *options, folder + "/in.png", "-o", folder + "/out.heic"], check=True, stdout=subprocess.DEVNULL)
        file = boxes(open(folder + "/out.heic", "rb").read())
    traits = boxes(boxes(boxes(file[b"meta"][4:])[b"iprp"])[b"ipco"])
    return b"hvc1", file[b"mdat"], [(kind, traits[kind]) for kind in (b"hvcC", b"ispe", b"colr") if kind in traits]


def tiles(grey, *traits):
    """Returns the items of four tiles and of the picture that they make."""
    height, width = grey.shape
    padded = cv2.copyMakeBorder(grey, 0, 2 * HEIGHT - height, 0, 2 * WIDTH - width, cv2.BORDER_REPLICATE)
    parts = [encode(padded[y:y + HEIGHT, x:x + WIDTH], "-L") for y in (0, HEIGHT) for x in (0, WIDTH)]
    parts = [(kind, data, [t for t in of if t[0] != b"colr"]) for kind, data, of in parts]
    grid = struct.pack(">BBBBHH", 0, 0, 1, 1, width, height)
    return parts + [(b"grid", grid, [(b"ispe", struct.pack(">III", 0, width, height)), (b"pixi", b"\0\0\0\0\1\x08"), *traits])]


def write(name, items, *links):
    """Writes a file whose picture is the last item. A link has a kind and numbers of items."""
    traits = list(dict.fromkeys(t for _, _, of in items for t in of))
    kinds = [box(b"infe", struct.pack(">IHH", 2 << 24, i, 0), kind, b"\0") for i, (kind, _, _) in enumerate(items, 1)]
    uses = [struct.pack(">HB", i, len(of)) + bytes(0x80 | traits.index(t) + 1 for t in of) for i, (_, _, of) in enumerate(items, 1)]
    count, none = struct.pack(">H", len(items)), bytes(4)

    def described(at):
        places = b""
        for i, (_, data, _) in enumerate(items, 1):
            places, at = places + struct.pack(">HHHII", i, 0, 1, at, len(data)), at + len(data)
        return box(b"meta", none, box(b"hdlr", none, none, b"pict", bytes(13)), box(b"pitm", none, count),
                   box(b"iloc", none, b"\x44\0", count, places), box(b"iinf", none, count, *kinds),
                   box(b"iprp", box(b"ipco", *(box(*t) for t in traits)), box(b"ipma", none, bytes(2), count, *uses)),
                   box(b"iref", none, *(box(kind, struct.pack(f">HH{len(to)}H", of, len(to), *to)) for kind, of, *to in links)))

    begin = box(b"ftyp", b"heic\0\0\0\0mif1heic")
    data = b"".join(data for _, data, _ in items)
    open(name, "wb").write(begin + described(len(begin) + len(described(0)) + 8) + box(b"mdat", data))


if __name__ == "__main__":  # bench/scripts/sections uses the functions
    os.chdir(os.path.dirname(os.path.abspath(__file__)))
    photo = cv2.rotate(cv2.imread("picture.png"), cv2.ROTATE_90_CLOCKWISE)
    alpha = np.fromfunction(lambda y, x: (3 * x + y) % 256, (66, 86)).astype(np.uint8)
    turned, joined = (b"irot", b"\1"), (b"dimg", 5, 1, 2, 3, 4)
    write("grey.heic", tiles(photo[:, :, 1], turned), joined)
    kind, data, traits = encode(photo, "-q", "95", "-p", "chroma=444")
    mask = (b"auxC", b"\0\0\0\0urn:mpeg:hevc:2015:auxid:1\0")
    write("alphatiles.heic", tiles(cv2.rotate(alpha, cv2.ROTATE_90_CLOCKWISE), mask, turned) + [(kind, data, traits + [turned])], joined, (b"auxl", 5, 6))
    large = cv2.resize(photo, (192, 128))
    parts = [encode(large[y:y + 64, x:x + 64], "-q", "30") for y in (0, 64) for x in (0, 64, 128)]
    crop = (b"clap", struct.pack(">8i", 150, 1, 100, 1, 0, 2, 0, 2))
    grid = (b"grid", struct.pack(">BBBBHH", 0, 0, 1, 2, 171, 119), [(b"ispe", struct.pack(">III", 0, 171, 119)), crop, turned, (b"imir", b"\0")])
    write("tiles.heic", parts + [grid], (b"dimg", 7, 1, 2, 3, 4, 5, 6))
