// SPDX-License-Identifier: Apache-2.0

package modelcheck

import "fmt"

// id identifies a value in a pool. Equal values have equal ids. So a world is only a few numbers.
type id uint32

// pool stores each value once. A value never changes after it was stored.
type pool[T any] struct {
	ids map[string]id
	all []T
	buf []byte
}

func newPool[T any]() *pool[T] { return &pool[T]{ids: map[string]id{}} }

// idOf returns the id of a value. Two values are equal if fmt prints the same text for them. The
// text contains all fields, so a new field in the core needs no change here. The values must not
// contain pointers.
func (p *pool[T]) idOf(v T) id {
	p.buf = fmt.Appendf(p.buf[:0], "%v", v)
	if i, ok := p.ids[string(p.buf)]; ok {
		return i
	}
	i := id(len(p.all))
	p.ids[string(p.buf)] = i
	p.all = append(p.all, v)
	return i
}

// get returns the value of an id. The caller must not change the value.
func (p *pool[T]) get(i id) *T { return &p.all[i] }
