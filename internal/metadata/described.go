package metadata

import (
	"bytes"
	"encoding/xml"
	"html"
	"slices"
	"strings"

	"halorun/internal/metadata/exif"
	"halorun/internal/metadata/xmltext"
	"halorun/internal/notice"
)

// lossReport collects what is dropped or changed while descriptions are rewritten.
// Metadata.Described returns its field corrected.
type lossReport struct {
	lost      []string // for the user
	corrected bool
	scaled    bool // the mixed bands had a scale or an offset
}

// ofMixedBands is lost if the user computes new bands, such as an NDVI. Nobody expects the old names there.
const ofMixedBands = "GDAL's names and properties of bands"

func (losses *lossReport) lose(what string) {
	const most = 12
	if len(losses.lost) < most && !slices.Contains(losses.lost, what) {
		losses.lost = append(losses.lost, what)
	}
}

// notices names what was lost, if anything.
func (losses *lossReport) notices() (l notice.List) {
	kind := notice.Dropped
	if slices.Equal(losses.lost, []string{ofMixedBands}) && !losses.scaled {
		kind = notice.Detail
	}
	if len(losses.lost) > 0 {
		l.Add(kind.Of("%s dropped: not true of the result", notice.Enumerate(losses.lost)))
	}
	return l
}

// Described returns the metadata with descriptions that are true of m.Derivation, as far as a format can
// hold them. Those that were true keep their bytes. The notices name what was dropped.
//
// read is the image before any operation. corrected says that it needs a correction (see
// recipe.Revisions): more has changed than GDAL's statistics and, in EXIF, OME's sizes and ImageJ's
// counts, range and scale.
func (m Metadata) Described(read Image, can Capacity) (_ Metadata, corrected bool, notices notice.List) {
	k, losses := m.Derivation, new(lossReport)
	k.bandPages = can.Channels
	write := func(text []byte) []byte { return k.describe(text, losses) }
	if can.EXIF > 0 {
		losses.corrected = k.Corrected
		m.rewriteEXIF(write)
	}
	if can.Texts != 0 {
		m.rewriteTexts(write)
		losses.corrected = losses.corrected || !slices.Equal(m.Texts, read.Meta.Texts)
	}
	if can.Resolution != 0 && k.Moved && m.Resolution != nil && (k.Corrected || m.scaleInTexts() != nil) {
		losses.corrected = true
	}
	if can.XMP > 0 && bytes.Contains(m.XMP, []byte("escription>")) {
		m.XMP = k.withoutFalseCopies(m.XMP, losses)
	}
	m.Geo = slices.Clone(m.Geo)
	for i, t := range m.Geo {
		if t.Number == tagGDALMetadata && can.holdsGeo(m) {
			t.Data = k.gdal(t.Data, losses)
			t.Count = uint64(len(t.Data))
			m.Geo[i] = t
		}
	}
	notices = append(losses.notices(), m.carryChannels(read, can)...)
	m.Derivation = Derivation{}
	return m, losses.corrected, notices
}

// describe rewrites a description to match k, or returns nil if it must be dropped. Free text is
// returned unchanged.
func (k Derivation) describe(old []byte, losses *lossReport) (text []byte) {
	switch {
	case isImageJ(old):
		return k.imageJ(readImageJ(old), losses)
	case isOME(old):
		text = k.ome(old, losses)
	default:
		text = k.describeOther(old, losses)
	}
	losses.corrected = losses.corrected || !bytes.Equal(text, old)
	return text
}

// withoutFalseCopies removes descriptions that programs have copied into XMP, if they no longer
// match k.
func (k Derivation) withoutFalseCopies(xmp []byte, losses *lossReport) []byte {
	inside := false
	return xmltext.Without(xmp, func(name xml.Name, value []byte) bool {
		if value == nil && name.Space != "rdf" {
			inside = name.Local == "description" || name.Local == "ImageDescription"
		}
		if !inside || name.Local != "" {
			return false
		}
		text := []byte(html.UnescapeString(string(value)))
		if !(k.Moved && hasScale(text)) && bytes.Equal(k.describe(text, new(lossReport)), text) {
			return false
		}
		losses.lose("description in XMP")
		losses.corrected = true
		return true
	})
}

// HasDescriptions reports whether m may have descriptions for programs.
func (m Metadata) HasDescriptions() bool {
	return len(m.Texts)+len(m.Geo) > 0 || m.Dialect != FreeText
}

// DescribesStack reports whether a description that begins with head may also describe later pages.
func DescribesStack(head []byte) bool { return isImageJ(head) || isOME(head) }

// OfPlane returns what a description of a whole file says about a directory or slice, from 0, or nil
// if it does not describe that plane.
func (k Derivation) OfPlane(description []byte, plane int) []byte {
	if isImageJ(description) {
		return readImageJ(description).plane(plane)
	}
	return omePlane(description, plane, k.StoredBands)
}

// rewriteEXIF changes the description in EXIF. If change returns nil, it is removed.
func (m *Metadata) rewriteEXIF(change func([]byte) []byte) {
	old := m.description()
	if text := change(old); !bytes.Equal(text, old) {
		m.setDescription(text)
	}
}

// rewriteTexts applies change to each text that may be a copy of a description, such as a comment.
// If change returns nothing, the text is removed.
func (m *Metadata) rewriteTexts(change func([]byte) []byte) {
	var texts []Text
	for _, t := range m.Texts {
		if t.isDescription() {
			if t.Text = string(change([]byte(t.Text))); t.Text == "" {
				continue
			}
		}
		texts = append(texts, t)
	}
	m.Texts = texts
}

func (t Text) isDescription() bool {
	keyword := strings.ToLower(t.Keyword)
	return t.Text != "" && (strings.HasSuffix(keyword, "comment") || strings.HasSuffix(keyword, "description") || hasScale([]byte(t.Text)))
}

// setDescription sets the description, or removes it if the text is nil.
func (m *Metadata) setDescription(text []byte) { m.EXIF = exif.WithDescription(m.EXIF, text) }
