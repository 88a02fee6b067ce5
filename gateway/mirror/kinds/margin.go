package kinds

// Restored records that expire before anybody can use them are as good as lost. So a retention counts as keeping a record only if it does
// so for another day, or for half of the retention if that is less. Otherwise no retention below a day would keep even a new record.

// retentionMargin is in milliseconds, as are all ages and retentions here.
const retentionMargin = 24 * 60 * 60 * 1000

// AgeKeptBy returns the age of the oldest record that a retention keeps with the margin.
func AgeKeptBy(retention int64) int64 { return retention - min(retention/2, retentionMargin) }

// RetentionFor reverses AgeKeptBy.
func RetentionFor(age int64) int64 { return age + min(age, retentionMargin) }
