// Package sheet writes contact sheets: pages of HTML that contain their thumbnails, and have no scripts.
package sheet

import (
	"bufio"
	_ "embed"
	"fmt"
	"html"
	"io"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"halorun/internal/recipe"
)

// Section is a heading and any number of images.
type Section struct {
	Heading string
	Images  []Image
}

// Image is a thumbnail with a caption.
type Image struct {
	Name, Score string
	// Thumbnail returns nil if the image is unavailable. Several run at the same time.
	Thumbnail func() *recipe.Reduced
}

//go:embed sheet.css
var style string

const head = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; img-src data:; style-src 'unsafe-inline'">
<title>%[1]s</title>
<style>
%[2]s</style>
<h1>%[1]s</h1>
`

// inMemory is the most thumbnails that wait to be written.
const inMemory = 64

// Write writes a page.
func Write(to io.Writer, title string, sections []Section) error {
	w := bufio.NewWriter(to)
	fmt.Fprintf(w, head, html.EscapeString(title), style)
	for _, s := range sections {
		fmt.Fprintf(w, "<h2>%s</h2>\n<div class=\"pictures\">\n", html.EscapeString(s.Heading))
		for images := range slices.Chunk(s.Images, inMemory) {
			for _, f := range figures(images) {
				if _, err := w.WriteString(f); err != nil {
					return err
				}
			}
		}
		fmt.Fprintln(w, "</div>")
	}
	fmt.Fprintln(w, "</html>")
	return w.Flush()
}

func figures(images []Image) []string {
	all := make([]string, len(images))
	var g errgroup.Group
	g.SetLimit(min(runtime.GOMAXPROCS(0), 8)) // each may decode a large image
	for i, p := range images {
		g.Go(func() error {
			all[i] = p.figure()
			return nil
		})
	}
	_ = g.Wait()
	return all
}

func (p Image) figure() string {
	name, image := html.EscapeString(p.Name), `<div class="missing">unavailable</div>`
	if small := p.Thumbnail(); small != nil {
		image = fmt.Sprintf(`<img alt="%s" src="%s">`, name, dataURL(small))
	}
	return fmt.Sprintf("<figure>%s<figcaption><b>%s</b> <bdi>%s</bdi></figcaption></figure>\n", image, html.EscapeString(p.Score), name)
}
