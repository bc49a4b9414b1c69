package consensus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/phantomdb/phantomdb/consensus/raftlog"
)

// An incarnation is what a node must remember of its earlier starts. It is stored in the node's
// log, and so is lost only together with the replicas that depend on it.
type incarnation struct {
	epoch    uint64        // the highest of all starts
	maxLease time.Duration // the longest duration of support that may still be valid
}

const incarnationVersion = 1

func (i incarnation) encode() []byte {
	b := binary.AppendUvarint([]byte{incarnationVersion}, i.epoch)
	return binary.AppendUvarint(b, uint64(i.maxLease))
}

// decodeIncarnation reads what encode wrote. A new log has none and gives the zero value.
func decodeIncarnation(b []byte) (incarnation, error) {
	if len(b) == 0 {
		return incarnation{}, nil
	}
	if b[0] != incarnationVersion {
		return incarnation{}, fmt.Errorf("consensus: record of earlier starts has version %d, expected %d: %w", b[0], incarnationVersion, errFormat)
	}
	epoch, n := binary.Uvarint(b[1:])
	lease, k := binary.Uvarint(b[1+max(n, 0):])
	if n <= 0 || k <= 0 || 1+n+k != len(b) || epoch == 0 || lease > math.MaxInt64 {
		return incarnation{}, fmt.Errorf("consensus: record of earlier starts is %x, expected an epoch above 0 and a duration", b)
	}
	return incarnation{epoch, time.Duration(lease)}, nil
}

// next returns the incarnation of a start with the given epoch and lease duration. Epoch 0 selects
// the next one; any other must be above i.epoch.
func (i incarnation) next(epoch uint64, lease time.Duration) (incarnation, error) {
	if i.epoch == math.MaxUint64 {
		return i, errors.New("consensus: no epoch is left above the highest that the node's log has seen, 18446744073709551615")
	}
	if epoch == 0 {
		epoch = i.epoch + 1
	}
	if epoch <= i.epoch {
		return i, fmt.Errorf("consensus: option Epoch is %d, expected above %d, the highest that the node's log has seen", epoch, i.epoch)
	}
	return incarnation{epoch, max(i.maxLease, lease)}, nil
}

// beginIncarnation chooses the epoch of this start and makes it durable before the node receives anything or gives
// support in it. If an epoch were used twice, other nodes would take the node for its earlier incarnation, whose
// support it has forgotten. A node with recovered replicas does not vote until that support has expired. On a restart it
// first asks Options.Admit, and returns its error.
func (h *Host) beginIncarnation(recovered []raftlog.Info) error {
	last, err := decodeIncarnation(h.log.Meta())
	if err != nil {
		return err
	}
	if h.opts.Epoch == 0 && last.epoch < h.opts.MinEpoch {
		h.opts.Epoch = h.opts.MinEpoch
	}
	now, err := last.next(h.opts.Epoch, h.opts.LeaseDuration)
	if err != nil {
		return err
	}
	if h.opts.Admit != nil && last.epoch > 0 {
		if err := h.opts.Admit(now.epoch); err != nil {
			return err
		}
	}
	done := make(writeResult, 1)
	if err := h.log.SetMeta(now.encode(), done); err != nil {
		return fmt.Errorf("consensus: store epoch %d: %w", now.epoch, err)
	}
	if err := h.awaitWrite(done); err != nil {
		return fmt.Errorf("consensus: store epoch %d: %w", now.epoch, err)
	}
	h.opts.Epoch = now.epoch
	if len(recovered) > 0 { // without a replica there was no support to remember
		h.noVotesUntil = h.opts.Clock.Mono() + now.maxLease
	}
	return nil
}

// Epoch returns the epoch of this start: Options.Epoch, or its default.
func (h *Host) Epoch() uint64 { return h.opts.Epoch }
