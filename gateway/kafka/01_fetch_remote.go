package kafka

import "github.com/twmb/franz-go/pkg/kerr"

// A read starts the load of records that are in object storage, for all such partitions of a fetch at once. The others are served
// meanwhile, and loads outlive the fetch. A failed load is KAFKA_STORAGE_ERROR once the fetch has waited, so clients don't spin during an
// outage.

// awaitLoads has the loads wake the fetch.
func (f *fetch) awaitLoads(w *fetchWaiter) {
	for i := range f.parts {
		if miss := f.parts[i].miss; miss != nil {
			miss.Notify(w)
		}
	}
}

// reportFailedLoads adds those errors to a response that other partitions have filled without a wait.
func (f *fetch) reportFailedLoads() {
	for i := range f.parts {
		if p := &f.parts[i]; p.miss != nil && p.miss.Failure != nil {
			p.fail(kerr.KafkaStorageError)
			f.call.Failed(p.code)
		}
	}
}
