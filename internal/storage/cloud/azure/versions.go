package azure

import (
	"context"
	"errors"
	"io/fs"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
)

// Purge implements remote.Purger.
func (s *service) Purge(ctx context.Context, prefix string, ours func(string) bool) error {
	p, err := s.findPrefix(prefix)
	if err != nil {
		return err
	}
	base := strings.TrimSuffix(prefix, p.key)
	pages := p.containerClient().NewListBlobsFlatPager(&container.ListBlobsFlatOptions{Prefix: &p.key, Include: container.ListBlobsInclude{Versions: true}})
	for pages.More() {
		page, err := pages.NextPage(ctx)
		if err != nil || page.Segment == nil {
			return s.failure(p, "list", err)
		}
		err = each(ctx, page.Segment.BlobItems, func(ctx context.Context, b *container.BlobItem) error {
			if value(b.VersionID) == "" || value(b.IsCurrentVersion) || !ours(base+value(b.Name)) {
				return nil
			}
			version, err := p.containerClient().NewBlobClient(value(b.Name)).WithVersionID(*b.VersionID)
			if err == nil {
				_, err = version.Delete(ctx, nil)
			}
			if err = s.failure(p, "delete", err); errors.Is(err, fs.ErrNotExist) {
				return nil
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return nil
}
