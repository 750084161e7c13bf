package server

import (
	"strconv"
	"time"

	"halorun/cmd/internal/server/store"
)

// jobView is what clients see of a job.
type jobView struct {
	ID       string      `json:"id"`
	Order    string      `json:"order"` // the parameters, as in an address
	Created  time.Time   `json:"created"`
	Finished bool        `json:"finished"` // every image has ended
	Waiting  int         `json:"waiting"`
	Done     int         `json:"done"`
	Failed   int         `json:"failed"`
	Images   []imageView `json:"pictures,omitempty"`
}

// imageView is what clients see of an image.
type imageView struct {
	Number int         `json:"number"` // from 0, in the order of the request
	Name   string      `json:"name"`
	Upload string      `json:"upload,omitempty"`
	State  store.State `json:"state"`
	Error  string      `json:"error,omitempty"`
	Bytes  int64       `json:"bytes,omitempty"` // of the result
	Result string      `json:"result,omitempty"`
	Link   string      `json:"link,omitempty"`

	// Notices say what was changed or dropped; nil without store.Remarks.
	Notices     []string `json:"notices,omitzero"`
	HasPosition *bool    `json:"has_position,omitempty"`
	Map         bool     `json:"georeferenced,omitempty"`
}

// summarise describes a job without its images and its order.
func summarise(j *store.Job) jobView {
	v := jobView{ID: j.ID, Created: j.Created}
	for _, p := range j.Images {
		switch p.State {
		case store.Done:
			v.Done++
		case store.Failed:
			v.Failed++
		case store.Waiting:
			v.Waiting++
		}
	}
	v.Finished = v.Waiting == 0
	return v
}

func (s *Server) describe(j *store.Job) jobView {
	v := summarise(j)
	v.Order = storedQuery(j.Order)
	for i := range j.Images {
		v.Images = append(v.Images, s.describeImage(j.ID, i, &j.Images[i]))
	}
	return v
}

func (s *Server) describeImage(job string, i int, p *store.Image) imageView {
	v := imageView{Number: i, Name: p.Name, Upload: p.Upload, State: p.State}
	if p.End != nil {
		v.Error, v.Bytes = p.End.Error, p.End.Bytes
		if p.State == store.Done {
			v.Result = s.BasePath + "/v1/jobs/" + job + "/pictures/" + strconv.Itoa(i)
		}
		if r := p.End.Remarks; r != nil {
			v.Notices, v.HasPosition = append([]string{}, r.Notices...), &r.Position
			v.Map = r.Map
		}
		if p.Link != "" {
			v.Link = s.linkPath(p.Link)
		}
	}
	return v
}
