package job

import (
	"slices"
	"strings"

	"halorun/internal/files"
	"halorun/internal/notice"
	"halorun/internal/readable"
	"halorun/job/originals"
	"halorun/launcher/observe/messages"
)

// reportBackups tells the user which originals the job has replaced.
func reportBackups(k *originals.Keeper, o noticeLog) {
	backups, lost := k.Settle()
	o.report.Backups = slices.Concat(backups, k.Preserved())
	here, _ := files.Target(".")
	warn := func(format string, n int, path string, more ...any) {
		count := readable.Count(n, "file") + " that Halorun did not write"
		line := messages.OneLine(o.Words(notice.Textf(format, append([]any{count, strings.TrimPrefix(path, here+"/")}, more...)...)))
		o.report.Notices = append(o.report.Notices, line)
		o.Log.Warn(line)
	}
	if len(backups) == 1 {
		warn("replaced %s; it is kept as %s; for no backup, add option overwrite", 1, backups[0])
	} else if backups != nil {
		warn("replaced %s; they are kept as %s and so on; for no backups, add option overwrite", len(backups), backups[0])
	}
	if lost != nil {
		warn("replaced %s, and could make no backup of %s: %v; if none is needed, add option overwrite", len(lost), lost[0].Path, lost[0].Err)
	}
}
