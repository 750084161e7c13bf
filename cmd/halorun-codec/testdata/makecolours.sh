#!/bin/sh
# Makes HEICs from picture.png, and beside each a PNG with the pixels that libheif decodes.
# Needs Debian's libvips-tools and libheif-examples.
set -eu
cd "$(dirname "$0")"
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

vips crop picture.png "$tmp/odd.png" 20 20 37 29
vips colourspace picture.png "$tmp/deep.png" rgb16
heif-enc picture.png -o halfchroma.heic
heif-enc -p x265:colormatrix=bt709 -p x265:range=limited "$tmp/odd.png" -o limited.heic
heif-enc -b 10 -p chroma=444 "$tmp/deep.png" -o deep.heic
for name in halfchroma limited deep; do
	vips msb $name.heic "$tmp/bytes.v"
	vips copy "$tmp/bytes.v" "$name.png[strip]" --interpretation srgb
done
