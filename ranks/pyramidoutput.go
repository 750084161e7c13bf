package ranks

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"slices"

	"halorun/comm"
	"halorun/internal/codec/pyramid"
	"halorun/internal/raster"
	"halorun/internal/raster/cascade"
)

// encodedBand is a band whose blocks a member has.
type encodedBand struct {
	cascade.Band
	Sizes []uint32 // of their pieces, if OUTPUT is one file
}

// placedBand is a band and the member that writes it.
type placedBand struct {
	cascade.Placed
	Member int
}

// blockPlaces is what the head answers.
type blockPlaces struct {
	Bands []placedBand // in the order of the file
	outputOffer
	header []byte
}

// finishPyramid writes all blocks. After a loss, it begins again.
func (r *Rank) finishPyramid(ctx context.Context, key []byte) (err error) {
	var to blockPlaces
	to.header, to.Bands, err = r.collectBands(ctx)
	stop := r.meter.time(gather)
	switch {
	case err != nil || !r.isHead() || r.job.Output.FD != 0 || r.world.Size() == 1:
	case r.hasRemoteMembers():
		to.outputOffer, err = r.offerOutput(key, 0)
	default:
		to.outputOffer, err = r.offerOutput(key, -1)
	}
	if err == nil {
		err = shareOutput(ctx, r, key, &to, &to.outputOffer)
	}
	stop()
	if err != nil {
		return err
	}
	var own []cascade.Placed
	for _, b := range to.Bands {
		if b.Member == r.world.Rank() {
			own = append(own, b.Placed)
		}
	}
	if folder, ok := r.pyramid.Container.(pyramid.Folder); ok {
		return r.writeFolder(ctx, folder, own)
	} else if r.job.Output.FD != 0 {
		return r.streamBands(ctx, to)
	}
	return r.writeTogether(ctx, r.receiveParts, func(ctx context.Context, tag comm.Tag) error {
		w := r.newPartWriter(ctx, tag)
		err := w.write(0, to.header)
		for i := 0; i < len(own) && err == nil; i++ {
			err = r.bandBytes(ctx, own[i], w.write)
		}
		if err != nil {
			return err
		}
		return w.flush()
	})
}

func (r *Rank) listBands() (bands []encodedBand, err error) {
	_, isFile := r.pyramid.Container.(pyramid.File)
	for _, k := range slices.DeleteFunc(r.pyramid.items(), cascade.Key.IsFragment) {
		b := encodedBand{Band: k.Band}
		if isFile {
			if b.Sizes, err = r.pyramid.Sizes(k.Band); err != nil {
				return nil, err
			}
		}
		bands = append(bands, b)
	}
	return bands, nil
}

// collectBands gives each band a writer, and a place after the header if OUTPUT is a file. Only the head gets them.
func (r *Rank) collectBands(ctx context.Context) (header []byte, placed []placedBand, err error) {
	mine, err := r.listBands()
	if err != nil {
		return nil, nil, err
	}
	defer r.meter.time(gather)()
	byMember, err := gatherAt(ctx, r.world, r.job.Head, mine)
	if err != nil || !r.isHead() {
		return nil, nil, err
	}
	members, sizes := make(map[cascade.Band]int), make(map[cascade.Band][]uint32)
	for m, bands := range byMember {
		for _, b := range bands {
			members[b.Band], sizes[b.Band] = m, b.Sizes
		}
	}
	var bands []cascade.Placed
	for b := range r.pyramid.All() {
		if _, ok := members[b]; !ok {
			return nil, nil, fmt.Errorf("no rank has row %d of the blocks of level %d", b.Row, b.Level)
		}
		bands = append(bands, cascade.Placed{Band: b})
	}
	if _, isFile := r.pyramid.Container.(pyramid.File); isFile {
		if header, bands, err = r.pyramid.Place(func(b cascade.Band) ([]uint32, error) { return sizes[b], nil }); err != nil {
			return nil, nil, r.outputError(err)
		}
	}
	for _, b := range bands {
		placed = append(placed, placedBand{b, members[b.Band]})
	}
	return header, placed, nil
}

// bandBytes passes the blocks of a band to write, with their place in the file.
func (r *Rank) bandBytes(ctx context.Context, b cascade.Placed, write func(at int64, b []byte) error) error {
	r.probe.at("write", len(r.plan.Stages)-1)
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return r.pyramid.Bytes(b.Band, func(page []byte) error {
		b.At += int64(len(page))
		return write(b.At-int64(len(page)), page)
	})
}

// streamBands writes a file to a stream. The head asks for the bands in their order.
func (r *Rank) streamBands(ctx context.Context, to blockPlaces) (err error) {
	tag := r.tag()
	write := func(_ int64, b []byte) error { return r.world.SendAsked(ctx, r.job.Head, tag, b) }
	if r.isHead() {
		write = func(at int64, b []byte) error {
			sent := r.sink.streamed // also in earlier epochs
			r.sink.streamed = max(sent, at+int64(len(b)))
			return r.writeAt(sent, b[min(sent-at, int64(len(b))):])
		}
		err = write(0, to.header)
	}
	for _, b := range to.Bands {
		if err == nil && b.Member == r.world.Rank() {
			err = r.bandBytes(ctx, b.Placed, write)
		}
		for at := b.At; err == nil && r.isHead() && b.Member != r.job.Head && at < b.At+b.Size; {
			var page []byte
			if page, err = r.world.RecvBytes(ctx, b.Member, tag, math.MaxInt); err == nil {
				err = write(at, page)
			}
			at += int64(len(page))
		}
	}
	return err
}

// writeFolder writes the files of all members, and then the metadata. A member that cannot open OUTPUT sends the
// head each file's name, a zero and its content.
func (r *Rank) writeFolder(ctx context.Context, folder pyramid.Folder, own []cascade.Placed) error {
	receive := func(ctx context.Context, tag comm.Tag, from int) error {
		for {
			b, err := r.world.RecvBytes(ctx, from, tag, math.MaxInt)
			if err != nil || len(b) == 0 {
				return err
			}
			name, content, _ := bytes.Cut(b, []byte{0})
			if err := r.putFile(string(name), content); err != nil {
				return err
			}
		}
	}
	err := r.writeTogether(ctx, receive, func(ctx context.Context, tag comm.Tag) error {
		lanes, put := r.plan.Lanes, r.putFile
		if !r.writes {
			lanes, put = 1, func(name string, content []byte) error {
				defer r.meter.time(gather)()
				return r.world.Send(ctx, r.job.Head, tag, append([]byte(name), 0), content)
			}
		}
		return inLanes(ctx, lanes, own, func(ctx context.Context, _ int, b cascade.Placed) error {
			r.probe.at("write", len(r.plan.Stages)-1)
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			return r.pyramid.Files(b.Band, put)
		})
	})
	if err != nil || !r.isHead() {
		return err
	}
	return r.outputError(raster.PutMetadata(r.life, r.sink.file, folder))
}

func (r *Rank) putFile(name string, content []byte) error {
	defer r.meter.time(write)()
	if err := r.probe.fault("write"); err != nil {
		return r.outputError(err)
	}
	return r.outputError(raster.Put(r.life, r.sink.file, name, content))
}
