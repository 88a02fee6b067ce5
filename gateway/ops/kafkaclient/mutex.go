package kafkaclient

import "sync"

// Mutex is a lock that may be held during requests. Virtual time passes while a goroutine waits for it, and stands still while one
// waits for a sync.Mutex. The zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock waits for the lock.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock releases the lock, which the caller must hold.
func (m *Mutex) Unlock() { <-m.held }
