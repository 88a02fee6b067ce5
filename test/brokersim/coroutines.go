package brokersim

import "iter"

// coroutines run the steps that may block: in a write to a frozen disk, or until a closed log is open. Other steps run meanwhile, as
// on a real dispatcher. They are reused, since few steps do block.
type coroutines struct {
	// current is the one that runs, or nil.
	current    *coroutine
	all, spare []*coroutine
}

type coroutine struct {
	step func()
	// resume continues the step, and yield leaves it. Their value is true when the step has ended.
	resume func() (ended, _ bool)
	yield  func(ended bool) bool
	stop   func()
}

// run runs a step until it ends or calls suspend.
func (s *coroutines) run(step func()) {
	if len(s.spare) == 0 {
		k := &coroutine{}
		k.resume, k.stop = iter.Pull(k.serve)
		s.all, s.spare = append(s.all, k), append(s.spare, k)
	}
	k := s.spare[len(s.spare)-1]
	s.spare, k.step = s.spare[:len(s.spare)-1], step
	s.resume(k)
}

func (k *coroutine) serve(yield func(bool) bool) {
	defer recoverAbandoned()
	k.yield = yield
	for more := true; more; more = yield(true) {
		k.step()
	}
}

// suspend leaves the current step until resume is called for it.
func (s *coroutines) suspend() {
	if !s.current.yield(false) {
		panic(abandoned{})
	}
}

func (s *coroutines) resume(k *coroutine) {
	outer := s.current
	s.current = k
	if ended, _ := k.resume(); ended {
		s.spare = append(s.spare, k)
	}
	s.current = outer
}

// stop ends all coroutines, including the steps that were blocked when their processes died.
func (s *coroutines) stop() {
	for _, k := range s.all {
		k.stop()
	}
}

// abandoned ends a script or a blocked step when the simulation is closed.
type abandoned struct{}

func recoverAbandoned() {
	if r := recover(); r != nil && r != (abandoned{}) {
		panic(r)
	}
}
