package job

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"halorun/internal/metadata"
	"halorun/internal/notice"
	"halorun/internal/raster"
	"halorun/launcher/observe/messages"
	"halorun/ranks/folder"
)

// noticeLog shows notices to the user, and keeps them for the report.
type noticeLog struct {
	*Request
	report *Report
}

// ofInput logs notices about the one image of a job.
func (o noticeLog) ofInput(l notice.List) {
	for _, n := range l {
		o.log(o.Input, n)
	}
}

// log logs a notice about one or several images.
func (o noticeLog) log(subject string, n notice.Notice) {
	if n.Remedy == metadata.AllFrames {
		n.Remedy.Words = o.framesRemedy(n)
	}
	line := messages.OneLine(subject + ": " + o.Words(n.Words()))
	o.report.Notices = append(o.report.Notices, line)
	if n.InvitesRepeat() {
		line += o.ToRepeat
	}
	if n.Kind.IsVerbose() {
		o.Log.Debug(line)
	} else {
		o.Log.Info(line)
	}
}

// framesRemedy fits metadata.AllFrames to OUTPUT.
func (o noticeLog) framesRemedy(n notice.Notice) notice.Text {
	switch format, _ := raster.FormatFor(o.Format, o.Output); {
	case n.Kind != notice.Frames || o.Read.Along != "": // partners and the files of a stack always give one frame
		return ""
	case o.OnlyTable() || o.Cuts() || raster.Named(format).HoldsPages():
		return n.Remedy.Words
	}
	return "a GIF or WebP as OUTPUT gets all of them, and so does a folder with {}"
}

// notices collects the notices about images. Those of one form are shown once, with the number of images.
type notices struct {
	known map[string]*noticeCount
	more  int // notices that did not fit into known
	done  int // images
}

type noticeCount struct {
	notice.Notice                // of first
	first         string         // the first image, by name
	last          *folder.Record // the latest that was counted
	count         int
	varies        bool // the facts differ
}

// maxNotices limits how many different forms are shown.
const maxNotices = 50

// add adds the notices of an image.
func (n *notices) add(r *folder.Record) {
	if r.State == folder.Done {
		n.done++
	}
	for _, own := range r.Notices {
		form := fmt.Sprint(own.Kind, cmp.Or(own.Form, string(own.Fact)))
		one := n.known[form]
		if one != nil && one.last == r { // it must not hide another loss of the same image
			form, one = string(own.Fact), n.known[string(own.Fact)]
		}
		switch {
		case one == nil && len(n.known) == maxNotices:
			n.more++
		case one == nil:
			n.known[form] = &noticeCount{Notice: own, first: r.In, last: r, count: 1}
		case one.last != r:
			one.add(own, r)
		}
	}
}

// add counts the notice of a further image.
func (c *noticeCount) add(own notice.Notice, r *folder.Record) {
	c.last, c.varies = r, c.varies || own.Fact != c.Fact
	c.count++
	if r.In < c.first { // images may end in any order
		c.first = r.In
		c.Notice, own = own, c.Notice
	}
	if c.varies && c.Items != "" && own.Items != "" {
		c.Notice = c.Joined(own)
	}
}

// log logs the notices, the most frequent first.
func (n *notices) log(o noticeLog) {
	byCount := func(a, b *noticeCount) int { return cmp.Or(b.count-a.count, cmp.Compare(a.Fact, b.Fact)) }
	for _, one := range slices.SortedFunc(maps.Values(n.known), byCount) {
		if one.count < n.done && one.Kind == notice.Idle {
			continue // the option has served the other images
		}
		subject := one.first
		if one.count > 1 {
			subject = fmt.Sprintf("%s images, such as %s", thousands(one.count), one.first)
		}
		if one.varies {
			one.Fact += " (this varies; option pictures-log lists each image)"
		}
		o.log(subject, one.Notice)
	}
	if n.more > 0 {
		o.Log.Info(thousands(n.more) + o.Words(" more notices about images; option pictures-log writes all of them to a file"))
	}
}

// thousands formats n with commas.
func thousands(n int) string {
	s := strconv.Itoa(n)
	for i := len(s) - 3; i > 0; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}
