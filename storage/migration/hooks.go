package migration

import (
	"context"
	"errors"

	"github.com/holdmail/holdmail/storage"
)

// copyHooks copies the registered hooks and the deliveries, with their ids. A home computer ignores a delivery that
// it has had already. The result is the number of deliveries.
func (m *Migration) copyHooks(ctx context.Context) (n int, err error) {
	if err := m.register(ctx); err != nil {
		return 0, err
	}
	for d, err := range m.From.Hooks.List(ctx, "") {
		if err != nil {
			return n, err
		}
		copied, err := m.copyDelivery(ctx, d)
		if err != nil {
			return n, err
		}
		if copied {
			n++
		}
	}
	return n, nil
}

// register adds the hooks of the source to those of the target.
func (m *Migration) register(ctx context.Context) error {
	hooks, err := m.From.Mail.Registrations(ctx)
	if err == nil && len(hooks) > 0 {
		err = m.To.Mail.AddRegistrations(ctx, hooks)
	}
	if err == nil {
		m.count("registered webhooks", len(hooks))
	}
	return err
}

func (m *Migration) copyDelivery(ctx context.Context, d storage.StoredDelivery) (copied bool, err error) {
	sealed, err := m.From.Hooks.Sealed(ctx, d.ID)
	if errors.Is(err, storage.ErrGone) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	err = m.To.Mail.AddDelivery(ctx, storage.Delivery{ID: d.ID, Computer: d.Computer, Hook: d.Hook, Received: d.Received, Sealed: sealed}, d.Left)
	return err == nil, err
}
