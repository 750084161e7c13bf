#!/bin/sh
# Makes black AVIFs of 10 bits that need much memory. Needs Debian's libvips-tools and libavif-bin.
set -eu
cd "$(dirname "$0")"
trap 'rm -f black.png black.jpg' EXIT

vips black black.png 2600 2600 --bands 3
avifenc -s 10 -y 444 -d 10 -a film-grain-test=1 black.png grain.avif
vips black black.jpg 6600 6600 --bands 3
avifenc -s 10 -y 444 -d 10 -c rav1e black.jpg large.avif
