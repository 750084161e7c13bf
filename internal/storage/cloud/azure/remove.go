package azure

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"slices"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
)

// mostInBatch is the limit of https://learn.microsoft.com/rest/api/storageservices/blob-batch.
const mostInBatch = 256

// Remove implements remote.Service. What a batch leaves is deleted by single requests, which are
// repeated and explained as usual. Some accounts and emulators refuse all batches.
func (s *service) Remove(ctx context.Context, names ...string) error {
	byContainer := make(map[string][]place)
	for _, name := range names {
		p, err := s.find(name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		key := p.name + "/" + p.container
		byContainer[key] = append(byContainer[key], p)
	}

	for _, all := range byContainer {
		for blobs := range slices.Chunk(all, mostInBatch) {
			left, err := s.removeBatch(ctx, blobs)
			if err == nil {
				err = each(ctx, left, s.removeOne)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *service) removeOne(ctx context.Context, p place) error {
	_, err := p.blob().Delete(ctx, nil)
	if err = s.failure(p, "delete", err); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// removeBatch returns those blobs of one container that it has not deleted. It fails only if the
// request gets no answer.
func (s *service) removeBatch(ctx context.Context, blobs []place) (left []place, err error) {
	if len(blobs) <= parallel { // single requests take one round trip, too
		return blobs, nil
	}
	first := blobs[0]
	batch, err := first.newBatch()
	for i := 0; err == nil && i < len(blobs); i++ {
		err = batch.Delete(blobs[i].key, nil)
	}
	if err != nil {
		return blobs, nil
	}

	var answer *http.Response
	result, err := first.containerClient().SubmitBatch(policy.WithCaptureResponse(ctx, &answer), batch, nil)
	if answer == nil {
		return nil, s.failure(first, "delete", err)
	}
	deleted := make(map[int]bool)
	for _, r := range result.Responses {
		if r.ContentID != nil {
			deleted[*r.ContentID] = r.Error == nil
		}
	}
	for i, p := range blobs {
		if !deleted[i] {
			left = append(left, p)
		}
	}
	return left, nil
}

// newBatch copies an empty batch. Each new one of the SDK would fetch its own token, and so start az.
func (p place) newBatch() (*container.BatchBuilder, error) {
	empty, err := p.containerClient().NewBatchBuilder()
	if err != nil {
		return nil, err
	}
	kept, _ := p.emptyBatches.LoadOrStore(p.container, empty)
	return new(*kept.(*container.BatchBuilder)), nil
}
