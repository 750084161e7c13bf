package store

import (
	"encoding/json"
	"slices"
	"time"
)

// Job is a list of images from one client, with the same order for each of them.
type Job struct {
	ID      string    `json:"id"`
	Client  string    `json:"client"`
	Created time.Time `json:"created"`
	// Key is the client's Idempotency-Key, and Digest identifies the request that had it.
	Key    string          `json:"key,omitempty"`
	Digest string          `json:"digest,omitempty"`
	Order  json.RawMessage `json:"order"` // what to do with each image; the store does not read it

	Images []Image `json:"-"` // in records of their own
}

// State is the state of an image.
type State string

// An image is Waiting until it is Done or has Failed. Each of these can be Deleted.
const (
	Waiting State = "waiting"
	Done    State = "done"
	Failed  State = "failed"
	Deleted State = "deleted"
)

// step returns the place of a state in an image's life.
func (s State) step() int {
	switch s {
	case Waiting:
		return 0
	case Deleted:
		return 2
	}
	return 1
}

// Image is one image of a job.
type Image struct {
	Name  string `json:"name"` // as the client calls it; never a path on this machine
	Bytes int64  `json:"bytes"`
	Sum   []byte `json:"sum"` // SHA-256 of the input
	State State  `json:"state"`
	End   *End   `json:"end,omitempty"`  // nil while the image is waiting
	Link  string `json:"link,omitempty"` // secret that opens the result without a token

	Upload string `json:"upload,omitempty"` // ID of the upload that was the input
	// Folder comes before Name in a ZIP, and ends with a slash. Both together fit into MaxName.
	Folder string `json:"folder,omitempty"`
}

// become changes the image to its next state. It reports false and changes nothing if the image
// has reached that state, or one like it, before. The first of two ends counts, whether they are
// applied at once or read from the journal.
func (p *Image) become(next Image) bool {
	if next.State.step() <= p.State.step() {
		return false
	}
	*p = next
	return true
}

// share gives a finished image a link, unless it has one. "" ends its link.
func (p *Image) share(secret string) {
	if secret == "" || p.State == Done && p.Link == "" {
		p.Link = secret
	}
}

// End says how an image has ended.
type End struct {
	Time   time.Time `json:"time"`
	Error  string    `json:"error,omitempty"`  // why it failed
	Result string    `json:"result,omitempty"` // name of the file in results
	Bytes  int64     `json:"bytes,omitempty"`  // of the result
	ETag   string    `json:"etag,omitempty"`   // identifies the bytes of the result
	Axes   string    `json:"axes,omitempty"`   // as formats.ArrayAxes gives them

	Remarks *Remarks `json:"remarks,omitempty"` // nil without a result, or if an older version made it
}

// Remarks are what a client should know about a result.
type Remarks struct {
	Notices  []string `json:"notices,omitempty"`  // what was changed or dropped
	Position bool     `json:"position,omitempty"` // the metadata hold coordinates
	Map      bool     `json:"map,omitempty"`      // all of them are those of a GeoTIFF
	// Meant is a checksum of what else in the request the notices depend on, beside the ETag.
	Meant uint32 `json:"meant,omitempty"`
}

// Finished reports whether all images have ended, and when the last one did.
func (j *Job) Finished() (at time.Time, all bool) {
	at = j.Created
	for _, p := range j.Images {
		if p.End == nil {
			return at, false
		}
		if p.End.Time.After(at) {
			at = p.End.Time
		}
	}
	return at, true
}

// allDeleted reports whether nothing is left of the job.
func (j *Job) allDeleted() bool {
	return !slices.ContainsFunc(j.Images, func(p Image) bool { return p.State != Deleted })
}

// clone returns a copy that later changes of the job do not affect. An End never changes.
func (j *Job) clone() *Job {
	c := *j
	c.Images = slices.Clone(j.Images)
	return &c
}
