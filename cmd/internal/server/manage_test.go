package server

import (
	"archive/zip"
	"bytes"
	"context"
	"fmt"
	"reflect"
	"slices"
	"testing"
)

// TestCancel cancels a job while one of its images is done, one is being computed and one waits. The
// result stays, after a restart, too.
func TestCancel(t *testing.T) {
	dir := t.TempDir()
	s := start(t, dir, nil)
	began, stopped := make(chan struct{}), make(chan struct{})
	s.ranks.before = func(ctx context.Context, p Image) error {
		switch p.Name {
		case "1.png":
			close(began)
			<-ctx.Done()
			close(stopped)
			return context.Cause(ctx)
		case "2.png":
			<-ctx.Done()
			return ErrLater
		}
		return nil
	}
	body, kind := form(t, [][2]string{{"op", "invert"}}, testImage(t, 1), testImage(t, 2), testImage(t, 3))
	var j, after jobView
	s.do("POST", "/v1/jobs", body, "Content-Type", kind).want(t, 202).json(t, &j)
	<-began
	for j.Done == 0 {
		_, next := s.Store.Follow(j.ID)
		s.do("GET", "/v1/jobs/"+j.ID, nil).want(t, 200).json(t, &j)
		if j.Done == 0 {
			<-next.C
		}
	}
	s.do("POST", "/v1/jobs/"+j.ID+"/cancel", nil).want(t, 200).json(t, &j)
	<-stopped
	if !j.Finished || j.Done != 1 || j.Failed != 2 || j.Images[1].Error != "cancelled" || j.Order != "op=invert" {
		t.Errorf("after cancelling: %+v", j)
	}
	s.do("POST", "/v1/jobs/"+j.ID+"/cancel", nil).want(t, 200).json(t, &after) // changes nothing
	s.end()
	s = start(t, dir, nil)
	var restarted jobView
	s.do("GET", "/v1/jobs/"+j.ID, nil).want(t, 200).json(t, &restarted)
	if !reflect.DeepEqual(after, j) || !reflect.DeepEqual(restarted, j) {
		t.Errorf("first %+v, then %+v, after a restart %+v", j, after, restarted)
	}
	s.do("GET", j.Images[0].Result, nil).want(t, 200)
	s.do("GET", "/v1/jobs", nil).want(t, 200, `"order":"op=invert"`)
	s.do("POST", "/v1/jobs/none/cancel", nil).want(t, 404)
}

// TestDeleteImage deletes the images of a job one after the other: one that is done, one that is
// being computed, and the last one.
func TestDeleteImage(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	began, stopped := make(chan struct{}), make(chan struct{})
	s.ranks.before = func(ctx context.Context, p Image) error {
		if p.Name == "1.png" {
			close(began)
			<-ctx.Done()
			close(stopped)
			return context.Cause(ctx)
		}
		return nil
	}
	body, kind := form(t, nil, testImage(t, 1), testImage(t, 2), testImage(t, 3))
	var j jobView
	s.do("POST", "/v1/jobs", body, "Content-Type", kind).want(t, 202).json(t, &j)
	path := "/v1/jobs/" + j.ID
	<-began
	s.do("DELETE", path+"/pictures/1", nil).want(t, 204)
	<-stopped
	j = s.waitFor(j.ID)
	s.do("DELETE", path+"/pictures/0", nil).want(t, 204)
	for _, again := range []string{"/pictures/0", "/pictures/0/link", "/pictures/3", "/pictures/x"} {
		s.do("DELETE", path+again, nil).want(t, 404)
	}
	s.do("GET", path+"/pictures/0", nil).want(t, 404, "deleted")
	s.do("GET", path, nil).want(t, 200, `{"number":0,"name":"","state":"deleted"},{"number":1,"name":"","state":"deleted"},{"number":2,"name":"2.png","state":"done"`)
	b := s.do("GET", path+"/results.zip", nil).want(t, 200).body
	if z, err := zip.NewReader(bytes.NewReader(b), int64(len(b))); err != nil || len(z.File) != 1 || z.File[0].Name != "2.png" {
		t.Errorf("the ZIP has %+v, %v", z, err)
	}
	s.do("DELETE", path+"/pictures/2", nil).want(t, 204)
	s.do("GET", path, nil).want(t, 404)
}

// With a limit, the list is the end of the whole list.
func TestListLatestJobs(t *testing.T) {
	s := start(t, t.TempDir(), nil)
	for i := range 3 {
		s.do("POST", "/v1/jobs", testImage(t, i)).want(t, 202)
	}
	var all, some struct {
		Jobs  []struct{ ID string }
		Total int
	}
	s.do("GET", "/v1/jobs", nil).want(t, 200).json(t, &all)
	for limit := range 5 {
		s.do("GET", fmt.Sprint("/v1/jobs?limit=", limit), nil).want(t, 200).json(t, &some)
		if some.Total != 3 || !slices.Equal(some.Jobs, all.Jobs[max(0, 3-limit):]) {
			t.Errorf("limit %d: %v of %v", limit, some, all)
		}
	}
	s.do("GET", "/v1/jobs?limit=-1", nil).want(t, 400)
}
