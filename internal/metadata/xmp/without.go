package xmp

import (
	"bytes"
	"encoding/xml"
	"slices"
	"strings"

	"halorun/internal/lazy"
	"halorun/internal/metadata/xmltext"
)

// companions are properties about other images in the same file: a gain map or a film. Like the
// next table, it is an argument of matchProperties.
var companions = map[string][]string{
	"http://ns.adobe.com/hdr-gain-map/1.0/":           {""},
	"http://ns.apple.com/HDRGainMap/1.0/":             {""},
	"http://ns.google.com/photos/1.0/container/":      {""},
	"http://ns.google.com/photos/1.0/container/item/": {""},
	"http://ns.google.com/photos/1.0/camera/":         {"MotionPhoto", "MicroVideo"},
	"http://ns.google.com/photos/dd/1.0/device/":      {""},
	"http://ns.oplus.com/photos/1.0/camera/":          {"MotionPhoto", "OLivePhoto", "VideoLength"},
	"http://ns.apple.com/pixeldatainfo/1.0/":          {""},
	"http://ns.adobe.com/packet/note/":                {"HasExtendedXMP"},
}

// positions are properties about places in the image, by what users call them.
var positions = []struct {
	name       string
	properties map[string][]string
}{
	{"face regions", map[string][]string{
		"http://www.metadataworkinggroup.com/schemas/regions/": {"Regions"}, "http://ns.microsoft.com/photo/1.2/": {"RegionInfo"},
		"http://iptc.org/std/Iptc4xmpExt/2008-02-29/": {"ImageRegion"}, "http://ns.acdsee.com/regions/": {"Regions"},
	}},
	{"the geometry of the panorama", map[string][]string{"http://ns.google.com/photos/1.0/panorama/": {""}}},
}

// WithoutPositions returns a packet without the properties about places in the image, and the names of those that it had.
func WithoutPositions(packet []byte) (_ []byte, names []string) {
	for _, p := range positions {
		if rest := xmltext.Without(packet, matchProperties(packet, p.properties)); !bytes.Equal(rest, packet) {
			packet, names = rest, append(names, p.name)
		}
	}
	return packet, names
}

var (
	announcesVideo   = lazy.Regexp(`:(MotionPhoto|MicroVideo)\s*(=\s*["']|>)1|:Mime\s*(=\s*["']|>)video/`)
	announcesGainMap = lazy.Regexp(`ns\.adobe\.com/hdr-gain-map/|ns\.apple\.com/HDRGainMap/|["'>]GainMap["'<]`)
)

// GainMap is what notices call one.
const GainMap = "the extra brightness for HDR screens (HDR gain map)"

// HasGainMap reports whether a packet announces a gain map.
func HasGainMap(packet []byte) bool { return announcesGainMap().Match(packet) }

// Companions names the other images that a packet announces.
func Companions(packet []byte) (names []string) {
	if announcesVideo().Match(packet) {
		names = append(names, "the video of the motion photo")
	}
	if HasGainMap(packet) {
		names = append(names, GainMap)
	}
	return names
}

// colourSpaces are properties that name the image's colour space.
var colourSpaces = map[string][]string{exifNamespace: {"ColorSpace"}, "http://ns.adobe.com/photoshop/1.0/": {"ICCProfile"}}

// matchProperties returns a function that matches names in an XMP packet. begins has the beginnings
// of the names by namespace. An empty beginning also matches the declaration of the namespace, since
// some programs only search for its text. The result is nil if no name in the packet can match.
func matchProperties(packet []byte, begins map[string][]string) xmltext.Chooser {
	gone := make(map[string][]string) // by prefix
	for namespace, names := range begins {
		for prefix := range prefixesOf(packet, namespace) {
			gone[prefix] = append(gone[prefix], names...)
		}
	}
	if len(gone) == 0 {
		return nil
	}
	return func(n xml.Name, _ []byte) bool {
		if n.Space == "xmlns" {
			return slices.Contains(gone[n.Local], "")
		}
		return slices.ContainsFunc(gone[n.Space], func(begin string) bool { return strings.HasPrefix(n.Local, begin) })
	}
}

// WithoutCompanions returns a packet without the properties about other images in the same file.
func WithoutCompanions(packet []byte) []byte {
	return xmltext.Without(packet, matchProperties(packet, companions))
}

// WithoutColourSpace returns a packet without the properties that name its colour space.
func WithoutColourSpace(packet []byte) []byte {
	return xmltext.Without(packet, matchProperties(packet, colourSpaces))
}
