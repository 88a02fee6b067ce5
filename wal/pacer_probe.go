package wal

import (
	"os"
	"path/filepath"
	"sync"
	"time"
)

const (
	// A probe follows leastProbePause without a small write, or probeShare times the duration of one. So probes take little of any disk.
	leastProbePause = 20 * time.Millisecond
	probeShare      = 10
)

// diskProbe finds out how long a light client's write would take now. A consumer commits every 5 s, and from its writes alone the window
// would need minutes to fit the disk. Probes run only while the window holds pieces back, and one at a time.
type diskProbe struct {
	disk Disk
	dir  string
	// file has one block and no name. It is nil before the first probe.
	file    *os.File
	running sync.WaitGroup

	// The pacer's mutex guards these. timer is set from scheduling a probe until it has ended.
	timer    *time.Timer
	isClosed bool
}

// scheduleProbe has the disk probed after a pause, unless a small write is observed until then. The caller must hold p.mu.
func (p *pacer) scheduleProbe() {
	if p.probe.timer != nil || p.probe.isClosed {
		return
	}
	before := p.observations
	p.probe.running.Add(1)
	p.probe.timer = time.AfterFunc(max(leastProbePause, probeShare*p.usualLatency()), func() {
		defer p.probe.running.Done()
		p.mu.Lock()
		isNeeded := p.observations == before
		p.mu.Unlock()
		if isNeeded {
			p.runProbe()
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.probe.timer = nil
		p.admit() // which schedules the next one if pieces still wait
	})
}

// runProbe leaves the window as it is if the probe fails. A full or broken disk is reported by the writes that matter.
func (p *pacer) runProbe() {
	if p.probe.open() != nil {
		return
	}
	_, wasBusy := p.state()
	began := time.Now()
	if p.probe.disk.Probe(p.probe.file) == nil {
		p.observe(time.Since(began), wasBusy, growthPerProbe)
	}
}

// open creates the file, unless that was done. Its first write is not timed, since it also waits for the file system's journal.
func (d *diskProbe) open() error {
	if d.file != nil {
		return nil
	}
	f, err := openDirect(filepath.Join(d.dir, trashDir, "probe"))
	if err != nil {
		return err
	}
	d.file = f
	if err := os.Remove(f.Name()); err != nil {
		return err
	}
	return d.disk.Probe(f)
}

// close ends the probes.
func (p *pacer) close() {
	p.mu.Lock()
	p.probe.isClosed = true
	if p.probe.timer != nil && p.probe.timer.Stop() {
		p.probe.running.Done()
	}
	p.mu.Unlock()
	p.probe.running.Wait()
	p.probe.file.Close() // harmless if it is nil
}
