// Package page has the web pages of 'halorun serve' and 'halorun view'. Their files are part of the program.
//
// Each module has one job. main.js starts and connects them:
//
//	intake (files) ─► images ─► image ─► upload
//	                     ├──► similar
//	                     └──► preview ─► viewer, channels, pane (before, after)
//	cards ─► steps ─► controls
//	           └──► order ─► preview, commands, results ─► job ─► result
//	contents (planes, bands) ─► reading, suit (steps), tiff (order)
//	check (of a batch) ─► refusal, darkness
//	results ─► batch
//	crop ─► rectangle ─► pane
//
// view.js does the same for view.html:
//
//	look (planes, layers), channels ─► view ─► viewer, tiles, gauges
package page

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"encoding/json"
	"net/http"
	"path"
	"time"

	"halorun/internal/raster"
	_ "halorun/internal/raster/formats"
)

//go:embed *.html *.css *.js *.svg
var files embed.FS

// policy lets the page load only its own files, and images that it has made or the server sends.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' blob:; connect-src 'self'; " +
	"manifest-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// types are set here because those of the system may differ.
var types = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml",
}

// Serve answers with the named file. It reports whether the file exists.
func Serve(w http.ResponseWriter, r *http.Request, name string) bool {
	b, err := files.ReadFile(name)
	if err != nil {
		return false
	}
	if name == "formats.js" {
		text, _ := json.Marshal(formats()) // cannot fail for these types
		b = bytes.Replace(b, []byte("[/* the server puts its table here */]"), text, 1)
	}
	sum := sha256.Sum256(b)
	h := w.Header()
	h.Set("Content-Security-Policy", policy)
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Content-Type", types[path.Ext(name)])
	h.Set("Cache-Control", "no-cache") // a new version of the program has other files
	h.Set("ETag", `"`+hex.EncodeToString(sum[:16])+`"`)
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(b))
	return true
}

// formats returns the list in formats.js.
func formats() any {
	var all []map[string]any
	for _, f := range raster.Formats() {
		if !f.Headerless() && !f.Folder && !f.Links() && f.Writes.Video == nil { // an upload and a result are one file each
			all = append(all, map[string]any{
				"title": f.Title, "extensions": f.AllExtensions(),
				"purpose": f.Writes.Purpose, "alpha": f.Writes.Alpha, "quality": f.Writes.Quality,
			})
		}
	}
	return all
}
