#!/bin/sh
# Makes animated AVIFs of one translucent colour. Needs Debian's imagemagick and libavif-bin.
set -eu
cd "$(dirname "$0")"
trap 'rm frame.png' EXIT

convert -size 16x16 'xc:#c83c2864' -strip PNG32:frame.png
avifenc --lossless frame.png frame.png film.avif
avifenc --lossless --premultiply frame.png frame.png multiplied.avif
