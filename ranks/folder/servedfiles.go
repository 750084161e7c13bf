package folder

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"halorun/internal/storage"
	"halorun/internal/storage/head"
	"halorun/internal/storage/local"
	"halorun/ranks/sink"
)

// servedFiles is the store that the Dispatcher serves for one image of a member. It has the inputs
// of the member's images, this image's partners, the program for some formats, and the draft of
// this image's output.
type servedFiles struct {
	storage.Store // for reading
	service       *service
	image         int
	server        *head.Server

	out          *pendingOutput // nil until it is written
	outputBuffer *outputBuffer  // takes an output of many files, so that the link does not wait for the disk; otherwise nil
	err          error          // of the disk
}

var errUnassigned = errors.New("the image is not assigned to this rank")

// servedFilesOf returns the servedFiles of an image. The service keeps them only while they have a
// draft.
func (s *service) servedFilesOf(image int) *servedFiles {
	o := s.files[image]
	if o == nil {
		o = &servedFiles{service: s, image: image}
		o.Store = head.Inputs(o.open)
		o.server = head.NewServer(toMember{s.link, image}, o)
	}
	return o
}

// serve handles a request about the files of an image.
func (s *service) serve(image int, request []byte) error {
	o := s.servedFilesOf(image)
	if o.err != nil {
		return nil // commit reports it
	}
	answer, err := o.server.Handle(s.store.ctx, request)
	if answer != nil {
		s.sending.Go(func() { _ = answer(s.ctx) }) // run learns why the link has ended
	}
	if s.files[image] == nil {
		return err
	}
	o.err = err
	return nil
}

// toMember is the part of a link on which the Dispatcher answers for one image.
type toMember struct {
	link  Link
	image int
}

func (toMember) PieceBytes() int { return pieceBytes }

func (c toMember) Send(ctx context.Context, bufs ...[]byte) error {
	return sendFileMessage(ctx, c.link, c.image, bufs)
}

func (o *servedFiles) open(ctx context.Context, name string) (storage.Object, error) {
	t := o.service.ticket(o.image)
	arch, isCodec := strings.CutPrefix(name, codecPrefix)
	switch {
	case t == nil:
		return nil, errUnassigned
	case isCodec:
		return openCodec(ctx, arch)
	}
	if set := cmp.Or(t.With.Holding(ctx, t.Store, name), t.Links); set != nil {
		return set.Offer(t.Store).Open(ctx, name)
	}
	if t.In != name && !o.service.hasInput(name) { // a member compares all inputs of a batch in one request
		return nil, errUnassigned
	}
	file, err := local.Store{}.Open(ctx, name)
	if err == nil && t.In == name {
		file = o.service.deliver(t, file)
	}
	return file, err
}

// hasInput reports whether a path is the input of one of the member's images.
func (s *service) hasInput(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range s.has {
		if t.In == path {
			return true
		}
	}
	return false
}

// Write creates the draft of the image's output, whatever name the member gives it.
func (o *servedFiles) Write(context.Context, string) (storage.Writer, error) {
	if o.out != nil {
		return nil, errors.New("an image has only one output")
	}
	o.service.files[o.image] = o
	return o.create()
}

func (o *servedFiles) create() (_ storage.Writer, err error) {
	t := o.service.ticket(o.image)
	if t == nil {
		return nil, errUnassigned
	}
	if o.out, err = o.service.store.create(t.Entry, ""); err != nil {
		return nil, err
	}
	if o.out.format == "" {
		return o.out.file, nil
	}
	o.outputBuffer, err = newOutputBuffer()
	return o.outputBuffer, err
}

// abort removes the output, unless it is committed.
func (o *servedFiles) abort() {
	o.out.abort()
	if o.outputBuffer != nil {
		o.outputBuffer.Close()
	}
}

// commit gives the output its name and records it, or why it cannot be written.
func (o *servedFiles) commit(r *Record) {
	defer o.abort()
	s := o.service
	if o.err == nil && o.out == nil { // it is empty
		_, o.err = o.create()
	}
	if o.err == nil && o.outputBuffer != nil {
		o.err = o.outputBuffer.copyTo(s.store.ctx, o.out.file)
	}
	if o.err == nil {
		o.err = retry(s.ctx, func() error { return o.out.commit(r) })
	}
	if o.err == nil {
		s.finish(r)
		return
	}
	err := &sink.Error{Name: r.Out, Err: o.err}
	if fatal := s.job.fatal(err); fatal != nil {
		s.Fail(fatal)
		return
	}
	end := failed(&Entry{N: r.N, In: r.In, Page: r.Page, Polygon: r.Polygon, Out: r.Out, Size: r.Size, ModTime: r.ModTime, Tag: r.Tag}, err)
	end.Sample, end.Rank = r.Sample, r.Rank
	s.finish(end)
}

// commitSmall is commit for outputs that have come with their records.
func (s *service) commitSmall(ends []*Record) {
	if s.job.Returns {
		s.finish(ends...)
		return
	}
	var done []*Record
	for _, r := range ends {
		content := r.output
		r.output = nil
		if t := s.ticket(r.N); t != nil && s.store.putNew(t.Entry, content, r) {
			done = append(done, r)
			continue
		}

		o := &servedFiles{service: s, image: r.N}
		var to storage.Writer
		if to, o.err = o.create(); o.err == nil {
			o.err = to.WriteAt(s.store.ctx, 0, content)
		}
		o.commit(r)
	}
	s.finish(done...)
}
