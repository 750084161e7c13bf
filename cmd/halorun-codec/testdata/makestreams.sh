#!/bin/sh
# Makes stream*.heic from picture.png. Together they use the tools of H.265 that package hevc decodes.
# Needs Debian's libvips-tools and libheif-examples.
set -eu
cd "$(dirname "$0")"
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

vips resize picture.png "$tmp/8.png" 2
vips colourspace "$tmp/8.png" "$tmp/10.png" rgb16
vips colourspace "$tmp/8.png" "$tmp/grey.png" b-w
heif-enc -q 35 -p x265:ctu=16 -p x265:tskip=1 -p x265:scaling-list=default -p x265:cbqpoffs=5 -p x265:deblock=2:-1 \
	"$tmp/8.png" -o stream420.heic
heif-enc -q 30 -b 10 -p chroma=422 -p x265:qg-size=8 -p x265:ctu=32 --matrix_coefficients=9 --full_range_flag=0 \
	"$tmp/10.png" -o stream422.heic
heif-enc -q 20 -p chroma=444 -p x265:wpp=0 -p x265:signhide=0 --matrix_coefficients=1 "$tmp/8.png" -o stream444.heic
heif-enc -q 60 -p preset=ultrafast "$tmp/grey.png" -o streamgrey.heic
vips crop picture.png "$tmp/small.png" 0 0 64 64
heif-enc -L -p chroma=444 --matrix_coefficients=0 "$tmp/small.png" -o streamlossless.heic
