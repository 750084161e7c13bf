package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"halorun/ranks/checkpoint/journal"
)

// record is one entry of the journal, as JSON. The images of a new job come first, and the Head
// after them completes the job. Later records have images in their next state, or a link.
type record struct {
	Job     string   `json:"job,omitempty"`
	From    int      `json:"from,omitempty"` // number of the first of Images, or of the image with the link
	Images  []Image  `json:"pictures,omitempty"`
	Link    *string  `json:"link,omitempty"` // the secret of an image's link; "" ends the link
	Head    *Job     `json:"head,omitempty"`
	Deleted bool     `json:"deleted,omitempty"` // the job or the setting
	Setting *setting `json:"setting,omitempty"`
}

// maxBatch is the number of images in a record. With names of up to MaxName bytes it stays below
// journal.MaxRecord.
const maxBatch = 200

const (
	// MaxName limits the name of an image in bytes.
	MaxName = 255
	// MaxNotices limits the notices of an image, in bytes of JSON. They also go into headers, for all
	// of which nginx has 4 KiB.
	MaxNotices = 2400
	// MaxOrder limits an order in bytes.
	MaxOrder = journal.MaxRecord / 2
	maxError = 1000 // bytes
)

func recordOf(r record) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // escapes could make the texts of clients longer than a record
	if err := e.Encode(r); err != nil {
		panic(err) // all fields can be marshalled; the order comes from json.Marshal
	}
	return b.Bytes()
}

// recordsOf returns the records from which replay builds the job.
func recordsOf(j *Job) [][]byte {
	return append(recordsOfImages(j), recordOf(record{Job: j.ID, Head: j}))
}

func recordsOfImages(j *Job) (all [][]byte) {
	for from := 0; from < len(j.Images); from += maxBatch {
		batch := j.Images[from:min(from+maxBatch, len(j.Images))]
		all = append(all, recordOf(record{Job: j.ID, From: from, Images: batch}))
	}
	return all
}

// replay reads the journals with the given numbers, in ascending order. A newer journal may hold a
// copy of a part of the older one.
func replay(dir string, numbers []int) (map[string]*Job, settings, error) {
	jobs, kept := make(map[string]*Job), make(settings)
	images := make(map[string][]Image)
	apply := func(r record) {
		if r.From < 0 || r.From > len(images[r.Job]) {
			return // the job was deleted at the same time
		}
		if r.Setting != nil {
			kept.apply(r)
			return
		}
		list := images[r.Job]
		for i, p := range r.Images {
			if n := r.From + i; n < len(list) {
				list[n].become(p)
			} else {
				list = append(list, p)
			}
		}
		images[r.Job] = list
		if r.Link != nil && r.From < len(list) {
			list[r.From].share(*r.Link)
		}
		if r.Head != nil {
			jobs[r.Job] = r.Head
		}
		if r.Deleted {
			delete(jobs, r.Job)
			delete(images, r.Job)
		}
	}
	for _, n := range numbers {
		f, err := os.Open(filepath.Join(dir, journalName(n)))
		if err != nil {
			return nil, nil, err
		}
		reader := journal.NewReader(f, journalID(n))
		for {
			var b []byte
			if b, err = reader.Next(); b == nil || err != nil {
				break
			}
			var r record
			if err = json.Unmarshal(b, &r); err != nil {
				break
			}
			apply(r)
		}
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, nil, fmt.Errorf("read %s: %w", f.Name(), err)
		}
	}
	for id, j := range jobs {
		j.Images = images[id]
		if j.allDeleted() {
			delete(jobs, id)
		}
	}
	return jobs, kept, nil
}
