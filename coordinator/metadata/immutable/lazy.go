package immutable

import "sync"

// Lazy is a value that is derived from immutable data when it is first needed. It is safe for concurrent use.
type Lazy[T any] struct {
	once  sync.Once
	value T
}

// Get returns the value. derive must give the same result for all callers.
func (l *Lazy[T]) Get(derive func() T) T {
	l.once.Do(func() { l.value = derive() })
	return l.value
}
