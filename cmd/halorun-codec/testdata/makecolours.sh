#!/bin/sh
# Makes HEICs from picture.png, and beside each a PNG with the pixels that libheif decodes.
# Needs Debian's libvips-tools, libheif-examples and libavif-bin.
set -eu
cd "$(dirname "$0")"
tmp=$(mktemp -d)
trap 'rm -r "$tmp"' EXIT

vips crop picture.png "$tmp/odd.png" 20 20 37 29
vips colourspace picture.png "$tmp/deep.png" rgb16
heif-enc picture.png -o halfchroma.heic
heif-enc -p x265:colormatrix=bt709 -p x265:range=limited "$tmp/odd.png" -o limited.heic
heif-enc -b 10 -p chroma=444 "$tmp/deep.png" -o deep.heic
# These have no PNG. Their alpha is the green of the picture.
vips extract_band "$tmp/deep.png" "$tmp/green.v" 1
vips bandjoin "$tmp/deep.png $tmp/green.v" "$tmp/alpha.v"
vips crop "$tmp/alpha.v" "$tmp/alpha.png" 0 0 64 64
heif-enc -b 10 "$tmp/alpha.png" -o deepalpha.heic
avifenc -d 12 --irot 1 "$tmp/alpha.png" deepalpha.avif
for name in halfchroma limited deep; do
	vips msb $name.heic "$tmp/bytes.v"
	vips copy "$tmp/bytes.v" "$name.png[strip]" --interpretation srgb
done
