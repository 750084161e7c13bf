package metadata

import (
	"slices"
	"strings"
	"unicode/utf8"

	"halorun/internal/metadata/exif"
	"halorun/internal/notice"
)

// Text is a text about an image, such as a comment.
type Text struct {
	Keyword string `json:"keyword"` // as in a PNG: Comment, Title, Author, …
	Text    string `json:"text"`
}

// Comment is the keyword of a text without another meaning.
const Comment = "Comment"

const (
	// MaxTexts limits the texts of an image, and MaxText their bytes together.
	MaxTexts = 100
	MaxText  = 1 << 20
)

// AddText adds a text, unless the limits are exceeded or the image has it already.
func (m *Metadata) AddText(t Text) (ok bool) {
	total := len(t.Text)
	for _, other := range m.Texts {
		total += len(other.Text)
	}
	if len(m.Texts) >= MaxTexts || total > MaxText {
		return false
	}
	if !slices.Contains(m.Texts, t) {
		m.Texts = append(m.Texts, t)
	}
	return true
}

// technical are the beginnings of keywords that programs write about a file, not about its image.
var technical = []string{"Software", "date:", "Thumb::", "exif:", "icc:", "xmp:", "png:", "signature"}

func (t Text) isTechnical() bool {
	return slices.ContainsFunc(technical, func(begin string) bool { return strings.HasPrefix(t.Keyword, begin) })
}

// isComment reports whether a JPEG or TIFF can hold the text.
func isComment(t Text) bool { return t.Keyword == Comment && len(t.Text) <= 65533 }

// carriedTexts returns the texts that a format can hold, and the keywords of the others, unless only
// programs read them.
func carriedTexts(texts []Text, can func(Text) bool) (carried []Text, lost []string) {
	for _, t := range texts {
		switch {
		case can != nil && can(t):
			carried = append(carried, t)
		case !t.isTechnical() && !slices.Contains(lost, t.Keyword):
			lost = append(lost, t.Keyword)
		}
	}
	return carried, lost
}

// Latin1 returns text in ISO 8859-1 as UTF-8.
func Latin1(b []byte) string {
	runes := make([]rune, len(b))
	for i, c := range b {
		runes[i] = rune(c)
	}
	return string(runes)
}

// AnyText returns text that may be UTF-8 or ISO 8859-1.
func AnyText(b []byte) string {
	if utf8.Valid(b) {
		return string(b)
	}
	return Latin1(b)
}

// asDescription joins the comments, since a TIFF has only one description. The notice says that the
// EXIF has filled it already.
func (m Metadata) asDescription() (texts []Text, notices notice.List) {
	var comments []string
	for _, t := range m.Texts {
		comments = append(comments, t.Text)
	}
	all := strings.Join(comments, "\n")
	if e, err := exif.Open(m.EXIF); err == nil {
		if f, text := e.Description(); f.At > 0 && string(text) != all {
			return nil, notice.List{notice.Dropped.Of("comment dropped: TIFF holds only one description, and the EXIF has one")}
		}
	}
	return []Text{{Comment, all}}, nil
}
